package claimsapi

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/queue/claimsapi/claimstest"
	"oncegate/queue/claimsapi/wire"
)

func TestAccess(t *testing.T) {
	me := fmt.Sprintf("claims_users: {'%d': jobs/*}", os.Getuid())
	for _, c := range []struct {
		name, config, token, scope string
		tcp, allowed               bool
	}{
		{name: "socket without configured users or tokens", scope: "pay", allowed: true},
		{name: "a user", config: me, scope: "jobs/batches", allowed: true},
		{name: "a user outside its scopes", config: me, scope: "pay"},
		{name: "another user", config: "claims_users: {'54321': '*'}", scope: "jobs"},
		{name: "a token", config: tokens, token: jobsToken, scope: "jobs", tcp: true, allowed: true},
		{name: "a token outside its scopes", config: tokens, token: jobsToken, scope: "pay", tcp: true},
		{name: "a wrong token", config: tokens + me, token: jobsToken + "x", scope: "jobs"},
		{name: "no token", config: tokens, scope: "jobs"},
		{name: "users are not recognized over TCP", config: tokens + me, scope: "jobs", tcp: true},
		{name: "oncegate's own scope", scope: "oncegate:leader"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.config == me && runtime.GOOS != "linux" {
				t.Skip("claims_users recognizes users only on Linux")
			}
			address := "unix:" + testenv.Dir(t) + "/claims.sock"
			if c.tcp {
				address = "127.0.0.1:0"
			}
			l, err := Listen(address)
			if err != nil {
				t.Fatal(err)
			}
			if c.tcp {
				address = l.Addr().String()
			}
			go newFixture(t, scopes+c.config).replica().Serve(l)
			client := claimstest.NewClient(address, c.token)
			defer client.Close()
			if _, err := client.Begin(t.Context(), job(c.scope, "")); errors.Is(err, claimstest.ErrRejected) == c.allowed {
				t.Errorf("want allowed = %v, got error %v", c.allowed, err)
			}
		})
	}
}

func TestUnauthenticatedClientIsDisconnected(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		r := f.replica()
		for _, request := range []string{
			"", "POST /v1/be", "GET //v1/../x HTTP/1.1\r\nHost: x\r\n\r\n", "OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n",
			"POST /v1/begin HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n{",
		} {
			conn, _ := r.dial(t.Context())
			conn.SetDeadline(time.Now().Add(time.Minute))
			io.WriteString(conn, request)
			if _, err := io.ReadAll(conn); err != nil {
				t.Errorf("after %q: got %v, want the server to close the connection", request, err)
			}
		}
	})
}

func TestResponseMemoryIsLimited(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		c, b := f.replica().client(), job("jobs", "")
		large := wire.SettleRequest{Handle: c.begin(b, wire.Run).Handle, Outcome: wire.OutcomeDone, Response: strings.Repeat("x", wire.MaxResponse)}
		expect(t, c.Settle, large, wire.Saved)
		replies, err := c.BeginAll(t.Context(), slices.Repeat([]wire.BeginRequest{b}, wire.MaxItems))
		served := slices.DeleteFunc(replies, func(r wire.Reply) bool { return r.Result == wire.Overload })
		if err != nil || len(served) != largeResponses/wire.MaxResponse {
			t.Errorf("got %d replies other than Overload, which does not match the memory limit (error: %v)", len(served), err)
		}
		c.begin(b, wire.Done)
	})
}

// duplicateSettles begins a claim, takes the store down, and returns MaxItems identical
// settles for the claim.
func (f *fixture) duplicateSettles(r *replica) []wire.SettleRequest {
	run := r.client().begin(job("jobs", ""), wire.Run)
	f.storeDown.Store(true)
	return slices.Repeat([]wire.SettleRequest{{Handle: run.Handle, Outcome: wire.OutcomeReleased}}, wire.MaxItems)
}

func TestDuplicateItemsDoNotDelayReplyOrShutdown(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		r := f.replica()
		c, items, start := r.client(), f.duplicateSettles(r), time.Now()
		if _, err := c.SettleAll(t.Context(), items); err != nil || time.Since(start) > 15*time.Second {
			t.Errorf("SettleAll returned after %s with error %v", time.Since(start), err)
		}
		go c.SettleAll(t.Context(), items)
		synctest.Wait()
		start = time.Now()
		r.shutDown()
		if time.Since(start) > time.Second+f.config.StoreTimeout {
			t.Errorf("stopped after %s", time.Since(start))
		}
	})
}

func TestSettleOutlivesItsClient(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		r := f.replica()
		items := f.duplicateSettles(r)
		go r.client().Settle(t.Context(), items[0])
		synctest.Wait()
		post(r, "/v1/settle", `{"outcome":"done","handle":"`+items[0].Handle+`"}`)
		f.storeDown.Store(false)
		time.Sleep(time.Second)
		f.wantState("jobs", lock.StateDone, lock.CauseResponded)
	})
}

func TestItemsOfArraysAreBounded(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		r := f.replica()
		items := f.duplicateSettles(r)
		for range (f.config.MaxInFlight + spareItems) / len(items) {
			go r.client().SettleAll(t.Context(), items)
			synctest.Wait()
		}
		array := "[" + strings.Repeat("{},", wire.MaxItems-1) + "{}]"
		for _, want := range []int{http.StatusServiceUnavailable, http.StatusOK} {
			if w := post(r, "/v1/settle", array); w.Code != want {
				t.Errorf("status %d, want %d", w.Code, want)
			}
			time.Sleep(time.Minute)
		}
	})
}

func TestListenReplacesOnlyAnAbandonedSocket(t *testing.T) {
	path := testenv.Dir(t) + "/claims.sock"
	for range 2 {
		l, err := Listen("unix:" + path)
		if err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if got := info.Mode().Perm(); got != 0o660 {
			t.Errorf("the socket's permissions = %o, want 660", got)
		}
		if _, err := Listen("unix:" + path); err == nil {
			t.Error("Listen replaced a socket that is in use")
		}
		l.(*net.UnixListener).SetUnlinkOnClose(false)
		l.Close()
	}
	os.WriteFile(path+".txt", nil, 0o600)
	if _, err := Listen("unix:" + path + ".txt"); err == nil {
		t.Error("Listen replaced a regular file")
	}
}

func TestForgedHandles(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		r := f.replica()
		c := r.client()
		handle := c.begin(job("pay", ""), wire.Run).Handle
		rejected := func(c *claimstest.Client, handle, what string) {
			if _, err := c.Settle(t.Context(), wire.SettleRequest{Handle: handle, Outcome: wire.OutcomeDone}); !errors.Is(err, claimstest.ErrRejected) {
				t.Fatalf("%s: Settle = %v, want ErrRejected", what, err)
			}
		}
		raw, _ := base64.RawURLEncoding.DecodeString(handle)
		for i := range raw {
			changed := slices.Clone(raw)
			changed[i] ^= 1
			rejected(c.Client, base64.RawURLEncoding.EncodeToString(changed), fmt.Sprint("changed at ", i))
			rejected(c.Client, handle[:i], fmt.Sprint("cut at ", i))
		}
		other := claimstest.NewClient("", jobsToken)
		other.Dial = r.dial
		rejected(other, handle, "used by a client without access to the scope")
		f.config = load(t, scopes+tokens+"namespace: other")
		rejected(f.replica().client().Client, handle, "in another namespace")
	})
}

// post serves one call whose context is already canceled, so that the call does not wait.
func post(r *replica, path, body string) *httptest.ResponseRecorder {
	ctx, cancel := context.WithCancel(withPeer(context.Background(), &peer{local: true}))
	cancel()
	w, req := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, path, strings.NewReader(body))
	if len(r.table.Load().tokens) > 0 {
		req.Header.Set("Authorization", "Bearer "+allToken)
	}
	r.http.Handler.ServeHTTP(w, req)
	return w
}

const beginHead = `{"scope":"jobs","key":"k","token":"hunter2-hunter2-hunter2"`

var malformed = []string{
	``, `[`, `[]]`, `"hunter2"`, `[[]]`, beginHead + `}{}`, beginHead + `,"key":"again"}`, beginHead + `,"wiat":1}`,
	beginHead + `,"wait":"hunter2"}`, beginHead + `,"wait":-1}`, beginHead + `,"wait":1e300}`, beginHead + `,"app_limit":301}`,
	beginHead + `,"renew":"never"}`, beginHead + `,"payload":"hunter2"}`, beginHead + `,"holder":"a\nb"}`,
	beginHead + `,"tags":{"holder":"x"}}`, beginHead + `,"tags":{"a":"\u0000"}}`, beginHead + ",\"holder\":\"\xff\"}",
	`{"scope":"jobs","key":"k","token":"hunter2"}`, `{"scope":"jobs","key":" guard k","token":"hunter2-hunter2-hunter2"}`,
	`[` + strings.Repeat(`{},`, wire.MaxItems) + `{}]`,
}

func TestMalformedCallsChangeNothing(t *testing.T) {
	f := newFixture(t, scopes)
	r := f.replica()
	for _, body := range append(malformed, beginHead+strings.Repeat(" ", wire.MaxBody)+"}", beginHead+`,"tags":`+strings.Repeat("[", 20_000)) {
		w := post(r, "/v1/begin", body)
		if w.Code != http.StatusBadRequest {
			t.Errorf("%.100s: status = %d, want 400", body, w.Code)
		}
		if strings.Contains(w.Body.String(), "hunter2") {
			t.Errorf("%.100s: the reply quotes the request: %s", body, w.Body)
		}
		if got := f.store.Len(); got != 0 {
			t.Errorf("%.100s: the store has %d records, want 0", body, got)
		}
	}
}

// Any request body must produce a response that matches openapi.json.
func FuzzCall(f *testing.F) {
	for _, body := range append(malformed, beginHead+`}`, `[`+beginHead+`},null]`, `{"handle":"AAAA","outcome":"done"}`, `{"scope":"jobs","key":"k"}`) {
		f.Add(body)
	}
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(openAPI))
	compiler := jsonschema.NewCompiler()
	if err := errors.Join(err, compiler.AddResource("openapi.json", doc)); err != nil {
		f.Fatal(err)
	}
	replies := compiler.MustCompile("openapi.json#/components/responses/Replies/content/application~1json/schema")
	r := newFixture(f, scopes).replica()
	f.Fuzz(func(t *testing.T, body string) {
		for path, methods := range doc.(map[string]any)["paths"].(map[string]any) {
			w := post(r, path, body)
			reply, err := jsonschema.UnmarshalJSON(w.Body)
			_, documented := methods.(map[string]any)["post"]
			if err := errors.Join(err, replies.Validate(reply)); err != nil {
				t.Errorf("%s: the reply does not match the schema: %v", path, err)
			}
			if served := w.Code != http.StatusNotFound; served != documented {
				t.Errorf("%s: served = %t (status %d), but documented = %t", path, served, w.Code, documented)
			}
		}
	})
}

func TestOpenAPINamesEveryField(t *testing.T) {
	var doc struct {
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	if err := json.Unmarshal(openAPI, &doc, json.MatchCaseInsensitiveNames(true)); err != nil {
		t.Fatal(err)
	}
	for _, message := range []any{wire.BeginRequest{}, wire.RenewRequest{}, wire.SettleRequest{}, wire.PeekRequest{}, wire.UnclaimedRequest{}, wire.Reply{}, wire.Status{}, wire.Scope{}} {
		kind := reflect.TypeOf(message)
		var fields []string
		for f := range kind.Fields() {
			fields = append(fields, strings.TrimSuffix(f.Tag.Get("json"), ",omitzero"))
		}
		slices.Sort(fields)
		if documented := slices.Sorted(maps.Keys(doc.Components.Schemas[kind.Name()].Properties)); !slices.Equal(fields, documented) {
			t.Errorf("%s has the fields %v, but openapi.json lists %v", kind, fields, documented)
		}
	}
}
