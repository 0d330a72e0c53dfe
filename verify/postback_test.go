package verify

import (
	"errors"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/delivery"
)

// A postbackFixture is a fake provider that responds with the value of the form field "say".
// If the value is "hang", it never responds.
type postbackFixture struct {
	*Verifier
	requests atomic.Int32
}

func newPostbackFixture(t *testing.T) *postbackFixture {
	r := &postbackFixture{}
	spec := Spec{Postback: &Postback{URL: "https://ipn.example/"}, Equals: map[string]string{"form:to": "me"}}
	var err error
	if r.Verifier, err = Compile([]Spec{spec}, Options{Transport: r}); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *postbackFixture) RoundTrip(req *http.Request) (*http.Response, error) {
	r.requests.Add(1)
	say := req.PostFormValue("say")
	if say == "hang" {
		<-req.Context().Done()
		return nil, req.Context().Err()
	}
	return &http.Response{StatusCode: 200, Body: io.NopCloser(strings.NewReader(say))}, nil
}

func notification(from, body string) *delivery.Delivery {
	return &delivery.Delivery{Header: http.Header{"Content-Type": {formMediaType}}, Body: []byte(body), Remote: netip.MustParseAddr(from)}
}

// expect checks that verifying d fails with the given Kind, or succeeds if want is 0.
func (r *postbackFixture) expect(t *testing.T, d *delivery.Delivery, want Kind) {
	t.Helper()
	if err := r.Verify(t.Context(), d); (err == nil) != (want == 0) || err != nil && errorKind(err) != want {
		t.Errorf("%.40s: %v, want %s", d.Body, err, want)
	}
}

func TestPostbackIsBounded(t *testing.T) {
	const provider, attacker = "192.0.2.1", "198.51.100.1"
	synctest.Test(t, func(t *testing.T) {
		r := newPostbackFixture(t)
		var senders sync.WaitGroup
		flood := func(want int32) {
			r.requests.Store(0)
			for range 100 {
				senders.Go(func() { r.expect(t, notification(attacker, "to=me&say=hang"), Unavailable) })
			}
			synctest.Wait()
			if n := r.requests.Load(); n != want {
				t.Errorf("%d postbacks at a time, want %d", n, want)
			}
		}
		start := time.Now()
		flood(postbackSlots)
		senders.Wait()
		r.expect(t, notification(attacker, "to=me&say=INVALID"), Mismatch)
		flood(suspectSlots)
		r.expect(t, notification(provider, "to=me&say=VERIFIED"), 0)
		if took := time.Since(start); took != postbackTimeout {
			t.Errorf("took %s, want one timeout; suspects must not delay the provider", took)
		}
		senders.Wait()
	})
}

func TestPostbackIsNotMade(t *testing.T) {
	const from, genuine = "192.0.2.1", "to=me&say=VERIFIED"
	r := newPostbackFixture(t)
	r.expect(t, notification(from, "to=another&say=VERIFIED"), Mismatch)
	r.expect(t, notification(from, genuine+"&to=another"), Malformed)
	r.expect(t, notification(from, genuine+"&x="+strings.Repeat("x", maxPostback)), Malformed)
	for name, value := range map[string]string{"Content-Type": "multipart/form-data; boundary=x", "Content-Encoding": "gzip"} {
		d := notification(from, genuine)
		d.Header.Set(name, value)
		r.expect(t, d, Malformed)
	}
	if offline, _ := r.Offline(); !errors.Is(offline.Verify(t.Context(), notification(from, genuine)), ErrOffline) {
		t.Error("offline verification did not return ErrOffline")
	}
	if n := r.requests.Load(); n != 0 {
		t.Errorf("made %d postbacks, want none", n)
	}
	if _, err := Compile([]Spec{{Postback: &Postback{URL: "http://ipn.example/"}}}, Options{}); err == nil {
		t.Error("Compile accepted a plain HTTP URL on a remote host")
	}
}
