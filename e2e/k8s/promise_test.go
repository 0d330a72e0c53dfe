package k8s

import (
	"bufio"
	"bytes"
	"database/sql"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/lock"
)

// promiseConfig replaces the preset's event key with a custom rule.
const promiseConfig = `version: 1
upstream: http://127.0.0.1:8080
namespace: shop
routes:
  stripe:
    path: ` + harness.WebhookPath + `
    provider: stripe
    secrets: file:/run/secrets/oncegate/stripe
    key: {json: /data/object/id}
    wait: 30s
`

// TestPromise tests oncegate's core behaviour from end to end. oncegate verifies a delivery,
// extracts its key, and stores the claim before the app receives anything. The sender and
// every duplicate then get the app's response.
//
// oncegate runs as the sidecar from deploy/k8s with a PostgreSQL store, in front of a
// Laravel app that records a payment for every request.
func TestPromise(t *testing.T) {
	f := newPromiseFixture(t)
	event := harness.NewEvent(1)

	forged := event.Delivery()
	forged.Body = harness.NewEvent(2).Body
	if resp := f.send(t, forged); resp.Result() != "unverified" || f.reached.Load() != 0 || f.claim(t, "pi_2") != lock.StateNone {
		t.Fatalf("a forged delivery: %v; %d requests reached the app", resp, f.reached.Load())
	}

	responses := make([]harness.Response, 10)
	var sending sync.WaitGroup
	for i := range responses {
		sending.Go(func() { responses[i] = f.send(t, event.Delivery()) })
	}
	sending.Wait()
	if state := f.claim(t, "pi_1"); state != lock.StateDone {
		t.Errorf("claim state after the response = %s, want done", state)
	}
	f.sidecar.Kill(t) // the next replay must come from the store
	f.sidecar.Start(t)
	f.awaitReady()
	responses = append(responses, f.send(t, event.Delivery()))

	runs := f.shop.Runs(t)
	if len(runs) != 1 || runs[0].OncegateEvent != "stripe:pi_1" || f.shop.Payments(t) != 1 {
		t.Fatalf("got %d payments and runs %+v, want one of each", f.shop.Payments(t), runs)
	}
	want := []byte(`{"received":true,"receipt":"` + runs[0].Receipt + `"}`)
	for i, resp := range responses {
		if resp.Status != http.StatusOK || !bytes.Equal(resp.Body, want) {
			t.Errorf("delivery %d: %v, want the app's %s", i, resp, want)
		}
	}

	f.blockWrites(t)
	if resp := f.send(t, harness.NewEvent(3).Delivery()); resp.Result() != "unavailable" || f.reached.Load() != 1 {
		t.Errorf("with the store blocked: %v; %d requests reached the app", resp, f.reached.Load())
	}
}

// A promiseFixture is a pod with its store and its shop.
type promiseFixture struct {
	sidecar *container
	shop    *harness.Shop
	store   *sql.DB
	sender  *harness.Sender
	reached atomic.Int32 // number of requests that reached the app's port

	awaitReady func() // waits for the readiness probe
}

func newPromiseFixture(t *testing.T) *promiseFixture {
	t.Helper()
	const login = "postgres://oncegate:PASSWORD@"
	p, database := newPod(t), postgres(t)
	p.relay(t, "127.0.0.1:5432", database)
	store, err := sql.Open("pgx", login+database+"/oncegate")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	f := &promiseFixture{shop: harness.NewShop(t, harness.ShopOptions{}), store: store, sender: harness.NewSenderOver(p.client())}
	f.watchApp(t, appCheckListener{p.listen(t, "127.0.0.1:8080")})

	m := configured(t, "laravel/postgres", promiseConfig)
	secret := map[string]string{"stripe": harness.Secret, "store": login + "127.0.0.1:5432/oncegate"}
	f.sidecar = p.start(t, m, m.Workloads[0].Template, secret)
	f.awaitReady = func() {
		c, _ := Sidecar(&m.Workloads[0].Template.Spec)
		testenv.Eventually(t, "the pod is ready", func() bool { return p.probe(c.ReadinessProbe) == nil })
	}
	f.awaitReady()
	return f
}

// watchApp proxies l to the shop. When a request starts to arrive, it checks that the claim
// is already running.
func (f *promiseFixture) watchApp(t *testing.T, l net.Listener) {
	t.Helper()
	nginx, err := url.Parse(f.shop.URL)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: httputil.NewSingleHostReverseProxy(nginx), ConnState: func(_ net.Conn, s http.ConnState) {
		if s != http.StateActive {
			return
		}
		f.reached.Add(1)
		if state := f.claim(t, "pi_1"); state != lock.StateRunning {
			t.Errorf("a request reached the app while the claim was %s", state)
		}
	}}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) }) // until it is closed
	t.Cleanup(func() {
		server.Close()
		serving.Wait()
	})
}

// An appCheckListener responds to the sidecar's startup check, and passes on every other
// connection.
type appCheckListener struct{ net.Listener }

func (l appCheckListener) Accept() (net.Conn, error) {
	const check = "GET " + appCheckPath + " "
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		in := bufio.NewReader(conn)
		if start, _ := in.Peek(len(check)); string(start) != check {
			return peekedConn{conn, in}, nil
		}
		_, _ = io.WriteString(conn, "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n") // the sidecar retries
		conn.Close()
	}
}

type peekedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c peekedConn) Read(b []byte) (int, error) { return c.in.Read(b) }

func (f *promiseFixture) send(t *testing.T, d harness.Delivery) harness.Response {
	return f.sender.Send(t.Context(), "http://127.0.0.1:9179"+harness.WebhookPath, d)
}

// claim returns the state of a key's committed row.
func (f *promiseFixture) claim(t *testing.T, key string) (state lock.State) {
	digest := lock.KeyOf("shop", "stripe", key).Digest
	err := f.store.QueryRow("SELECT coalesce(max(state), 0) FROM oncegate_claims WHERE digest = $1", digest[:]).Scan(&state)
	if err != nil {
		t.Error(err)
	}
	return state
}

// blockWrites locks the claims table against writes until the test ends.
func (f *promiseFixture) blockWrites(t *testing.T) {
	t.Helper()
	tx, err := f.store.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec("LOCK oncegate_claims IN SHARE MODE"); err != nil {
		t.Fatal(err)
	}
}
