package server

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/engine"
	"oncegate/lock"
	"oncegate/lock/statetest"
	"oncegate/lock/store/memstore"
	"oncegate/lock/store/storecheck"
	"oncegate/proxy"
	"oncegate/queue/consume"
	"oncegate/queue/dispatch"
	"oncegate/telemetry"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
	"oncegate/transport/forward"
)

// A siteSetup is the configuration of a simulated site's only route.
type siteSetup struct {
	mode          string
	batch         string // whole or split; empty if a request has one event
	padding       int    // the spaces that follow a body with several events
	onUnknown     string
	storeRequests string
	lock          bool
	localLog      bool // each replica has its own delivery log, as with Redis
	secret        string
}

const (
	siteRoute    = "shop"
	siteAppLimit = 20 * time.Second
	// deliveryHeader numbers the sender's deliveries. A stored request keeps the header.
	deliveryHeader = "Delivery-Number"
)

// A site is two replicas between a sender and an app. It opens no sockets, so it runs in simulated time.
type site struct {
	t        *testing.T
	setup    siteSetup
	dir      string
	store    *memstore.Store
	readOnly atomic.Bool // the store refuses writes
	replicas [2]*replica
	running  sync.WaitGroup

	mu         sync.Mutex // guards the fields below
	behavior   appBehavior
	recovered  chan struct{} // closed when behavior changes
	requests   []appRequest
	deliveries []*sentDelivery
}

// An appBehavior is the status with which the app responds, or one of the constants.
type appBehavior int

const (
	appRefuses appBehavior = -1
	appHangs   appBehavior = 0
)

// An appRequest is an entry in the app's list of requests.
type appRequest struct {
	events   []string
	delivery *sentDelivery // the delivery with which the request arrived at oncegate
	stored   bool          // that delivery had ended, so the request came from the store
	behavior appBehavior
	at       time.Time
}

// A sentDelivery is an entry in the sender's list of responses.
type sentDelivery struct {
	events []string
	ended  bool
	status int // 0 if the replica was killed first
	result outcome.Result
}

func newSite(t *testing.T, setup siteSetup) *site {
	s := &site{t: t, setup: setup, dir: t.TempDir(), store: statetest.NewStore(t), behavior: http.StatusOK, recovered: make(chan struct{})}
	for i := range s.replicas {
		s.start(i)
	}
	t.Cleanup(func() {
		for _, r := range s.replicas {
			s.kill(r)
		}
		s.running.Wait()
	})
	return s
}

func (s *site) config(replica int) *config.Config {
	store := "sqlite://" + filepath.Join(s.dir, "claims.db")
	if s.setup.localLog {
		store = "redis://127.0.0.1:1"
	}
	route := []string{
		"path: /hook", "mode: " + s.setup.mode, "on_unknown: " + s.setup.onUnknown, "store_requests: " + s.setup.storeRequests,
		"secrets: [" + s.setup.secret + "]", "app_limit: " + siteAppLimit.String(), "lease: 10s",
	}
	order := "/order"
	if s.setup.batch == "" {
		order = "/events/0/order"
		route = append(route, "verify: {hmac: sha256, header: Webhook-Signature}", "key: {json: /events/0/id}")
	} else {
		route = append(route, "provider: gocardless", "batch: "+s.setup.batch)
	}
	if s.setup.lock {
		route = append(route, "lock: [{object: order, key: {json: "+order+"}}]")
	}
	if s.setup.mode == "inbox" {
		route = append(route, "schedule: [20s]", "give_up_after: {tries: 2}")
	}
	// The store's URL selects only the delivery log.
	yaml := fmt.Sprintf("version: 1\nnamespace: shop\nupstream: http://127.0.0.1:1\nstate_dir: %s\nstore: %s\nroutes: {%s: {%s}}",
		filepath.Join(s.dir, strconv.Itoa(replica)), store, siteRoute, strings.Join(route, ", "))
	c, err := configfile.Load(configfile.Options{Path: "test.yaml", Overlay: map[string]string{"test.yaml": yaml}})
	s.check(err)
	return c
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// A replica is a service without its listeners, journal and health checks. It is also that service's
// connection to the store and the app, which ends when the replica is killed.
type replica struct {
	*service
	site     *site
	operator *admin.Service
	alive    context.Context
	die      context.CancelFunc
}

// start starts replica i, as [service.start] does.
func (s *site) start(i int) {
	c := s.config(i)
	r := &replica{service: &service{log: slog.New(slog.DiscardHandler), queues: &consume.Consumers{}}, site: s}
	r.alive, r.die = context.WithCancel(context.Background())
	r.current.Store(c)
	r.fleet.signals = fleet.NewTracker()
	s.check(r.openDeliveryLog(c))
	var err error
	r.tel, err = telemetry.New(r.alive, telemetry.Options{Log: r.log, OnReport: r.record})
	s.check(err)
	r.store, err = storecheck.Open(r.alive, storeConnection{s.store.Sibling(), r}, storecheck.Options{Log: r.log})
	s.check(err)
	r.startGuard(r.alive, c)
	r.gate, err = r.newGate(c)
	s.check(err)
	r.inbox = dispatch.New(dispatch.Options{Gate: r.gate, Store: r.guard, Namespace: c.Namespace, Log: r.log})
	r.engine, err = engine.New(engine.Options{Config: c, Gate: r.gate, Catalog: r.store, Inbox: r.inbox, Telemetry: r.tel, Log: r.log})
	s.check(err)
	r.engine.Subscribe(func(t *engine.Table) {
		t.Apps[c.Upstream] = appConnection{r}
		t.All[0].App = appConnection{r}
		r.guard.SetScopes(t.Config.GuardedScopes())
	})
	r.inbox.Attach(r.engine)
	r.handler = proxy.New(proxy.Options{Engine: r.engine, Log: r.log})
	r.inbox.Start()
	r.startBackground(c)
	r.joinFleet(c)
	r.operator = r.replicaAdmin(c)
	s.replicas[i] = r
	synctest.Wait()
}

// kill cuts a replica off, and discards what it has not saved.
func (s *site) kill(r *replica) {
	r.die()
	r.recorder.Close(r.alive)
	r.fleet.stop()
	r.inbox.Stop()
	s.running.Go(func() {
		r.stopBackground()
		r.handler.Abort()
		_ = r.gate.Close(r.alive) // fails if writes are unsaved
		r.inbox.Wait()
		r.handler.Close()
		r.fleet.running.Wait()
		r.stopGuard()
		r.fleet.comparer.Stop(r.alive)
		if err := errors.Join(r.engine.Close(), r.deliveryLog.Close(), r.store.Close(), r.export()); err != nil {
			s.t.Error(err)
		}
	})
}

// reload applies a change of the setup to both replicas.
func (s *site) reload() {
	for i, r := range s.replicas {
		c := s.config(i)
		s.check(r.engine.Reload(c))
		r.current.Store(c)
	}
}

type storeConnection struct {
	*memstore.Store
	replica *replica
}

func (c storeConnection) Check(context.Context) ([]lock.Weakness, error) { return nil, nil }

func (c storeConnection) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if c.replica.alive.Err() != nil || c.replica.site.readOnly.Load() {
		return nil, fmt.Errorf("write refused: %w", lock.ErrUnavailable)
	}
	return c.Store.Apply(ctx, batch)
}

type appConnection struct{ replica *replica }

func (appConnection) Close() error { return nil }

func (c appConnection) Forward(ctx context.Context, req *forward.Request) (*forward.Response, error) {
	s := c.replica.site
	if err := errors.Join(ctx.Err(), c.replica.alive.Err()); err != nil {
		return nil, &forward.Error{Kind: forward.Unreached, Err: err}
	}
	s.mu.Lock()
	behavior, recovered := s.behavior, s.recovered
	s.mu.Unlock()
	if behavior == appRefuses {
		s.receive(req, behavior)
		return nil, &forward.Error{Kind: forward.Unreached, Err: errors.New("connection refused")}
	}
	if req.BeforeFirstByte != nil {
		if err := req.BeforeFirstByte(); err != nil {
			return nil, err
		}
	}
	s.receive(req, behavior)
	if behavior == appHangs {
		select {
		case <-recovered:
			behavior = http.StatusOK
		case <-ctx.Done():
			return nil, forward.SentError(forward.Timeout, ctx.Err())
		case <-c.replica.alive.Done():
			return nil, forward.SentError(forward.Broken, io.ErrUnexpectedEOF)
		}
	}
	return &forward.Response{Status: int(behavior), Header: http.Header{}, Body: http.NoBody}, nil
}

func (c appConnection) Stream(ctx context.Context, req *forward.StreamRequest) (*http.Response, error) {
	whole := req.Request
	var err error
	if whole.Body, err = io.ReadAll(req.Upload); err != nil {
		return nil, err
	}
	resp, err := c.Forward(ctx, &whole)
	if err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: resp.Status, Header: resp.Header, Body: resp.Body}, nil
}

type siteEvent struct {
	ID    string `json:"id"`
	Order int    `json:"order"`
}

// orderOf returns the order that an event is about.
func orderOf(event string) int { return int(event[len(event)-1]) % 3 }

type siteBody struct {
	Events []siteEvent `json:"events"`
}

// receive adds a request to the app's list.
func (s *site) receive(req *forward.Request, behavior appBehavior) {
	var body siteBody
	number, err := strconv.Atoi(req.Header.Get(deliveryHeader))
	if err := errors.Join(err, json.Unmarshal(req.Body, &body)); err != nil {
		s.t.Errorf("the app cannot read a request: %v", err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	received := appRequest{delivery: s.deliveries[number], stored: s.deliveries[number].ended, behavior: behavior, at: time.Now()}
	for _, e := range body.Events {
		received.events = append(received.events, e.ID)
	}
	s.requests = append(s.requests, received)
}

// setApp changes how the app responds. The requests that hang then succeed.
func (s *site) setApp(b appBehavior) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.behavior = b
	close(s.recovered)
	s.recovered = make(chan struct{})
}

// deliver sends a signed request, and returns when it has its response or has to wait.
func (s *site) deliver(r *replica, events ...string) *sentDelivery {
	var content siteBody
	for _, id := range events {
		content.Events = append(content.Events, siteEvent{ID: id, Order: orderOf(id)})
	}
	body, err := json.Marshal(content)
	s.check(err)
	if len(events) > 1 {
		body = append(body, bytes.Repeat([]byte{' '}, s.setup.padding)...)
	}
	signature := hmac.New(sha256.New, []byte(s.setup.secret))
	signature.Write(body)
	req := httptest.NewRequest(http.MethodPost, "/hook", bytes.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Webhook-Signature", hex.EncodeToString(signature.Sum(nil)))

	d := &sentDelivery{events: events}
	s.mu.Lock()
	req.Header.Set(deliveryHeader, strconv.Itoa(len(s.deliveries)))
	s.deliveries = append(s.deliveries, d)
	s.mu.Unlock()
	s.running.Go(func() {
		w := httptest.NewRecorder()
		r.handler.ServeHTTP(w, req)
		s.mu.Lock()
		defer s.mu.Unlock()
		d.ended = true
		if r.alive.Err() == nil {
			d.status = w.Code
			d.result = outcome.Result(w.Header().Get("Oncegate-Result"))
		}
	})
	synctest.Wait()
	return d
}

// wait lets time pass, and returns when every goroutine is waiting again.
func (s *site) wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// received returns the app's list of requests, from the given index on.
func (s *site) received(from int) []appRequest {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests[from:])
}

// responses returns the sender's list of responses.
func (s *site) responses() (list []sentDelivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.deliveries {
		list = append(list, *d)
	}
	return list
}

// response returns what the sender knows about d by now.
func (s *site) response(d *sentDelivery) sentDelivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	return *d
}
