package encryption

import (
	"bytes"
	"context"
	"encoding/base64"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/journal"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/memstore"
)

// A limitedStore can simulate an outage, and rejects response bodies over 1000 bytes.
type limitedStore struct {
	backend
	out atomic.Bool
}

func (s *limitedStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if s.out.Load() {
		return nil, lock.ErrUnavailable
	}
	if len(batch[0].Next.Response.Body) > 1000 {
		return nil, lock.ErrTooLarge
	}
	return s.backend.Apply(ctx, batch)
}

// A pending write is encrypted in the journal, and can be decrypted after it reaches the
// store.
func TestJournal(t *testing.T) {
	body := []byte("card 4242, in the response")
	t.Run("full response", func(t *testing.T) { synctest.Test(t, func(t *testing.T) { testJournal(t, body, false) }) })
	t.Run("too large for the store", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { testJournal(t, bytes.Repeat(body, 100), true) })
	})
}

func testJournal(t *testing.T, body []byte, stub bool) {
	inner, dir := memstore.New(), t.TempDir()
	req := &lock.Request{
		Policy: &lock.Policy{Lease: 2 * time.Second, Retention: time.Hour, KeepRequest: true, KeepDone: func(b []byte) []byte { return b }},
		Items:  []lock.Item{{Key: lock.KeyOf("shop", "stripe", "evt_1"), Text: "evt_1"}}, Wait: 5 * time.Second,
		Request: func() []byte { return []byte("card 4242, in the request") },
	}
	open := func(ids ...string) (*lock.Gate, *limitedStore, *journal.Journal) {
		k := ring(t, ids...)
		j, err := journal.Open(dir, 0)
		if err != nil {
			t.Fatal(err)
		}
		s := &limitedStore{backend: backend{inner.Sibling()}}
		return lock.NewGate(batcher.New(Wrap(s, k), time.Second), lock.Options{StoreTimeout: time.Second, Journal: j, Seal: k.SealRecord}), s, j
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()

	g, s, j := open("k1")
	a := g.Begin(t.Context(), req).Attempt
	if err := a.Start(); err != nil {
		t.Fatal(err)
	}
	s.out.Store(true)
	response := lock.Response{Status: 200, Header: []lock.HeaderField{{Name: "Location", Value: "/card 4242, in a header"}}, Body: body}
	if got := a.Settle(lock.Outcome{State: lock.StateDone, Cause: lock.CauseResponded, Response: &response}); got != lock.SettlePending {
		t.Fatalf("settle: %d", got)
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	_ = g.Close(canceled) // the store is still down

	wantSealedJournal(t, dir)

	// Reopen the journal after a key rotation: k2 now encrypts, and k1 can still decrypt the
	// pending write.
	g, _, j = open("k2", "k1")
	time.Sleep(time.Minute)
	d := g.Begin(t.Context(), req)
	if d.Verdict != lock.Replay {
		t.Fatalf("verdict = %v, want Replay", d.Verdict)
	}
	if d.Response.Status != 200 {
		t.Fatalf("status = %v, want 200", d.Response.Status)
	}
	if d.Response.Stub != stub {
		t.Fatalf("Stub = %v, want %v", d.Response.Stub, stub)
	}
	if !stub && (!bytes.Equal(d.Response.Body, response.Body) || d.Response.Header[0] != response.Header[0]) {
		t.Errorf("replayed %+v", d.Response)
	}
	records, err := Wrap(backend{inner.Sibling()}, ring(t, "k1")).Read(t.Context(), []lock.Key{req.Items[0].Key})
	if err != nil {
		t.Fatal(err)
	}
	if request, err := lock.Unseal(records[0].Request); err != nil || bytes.Contains(request, []byte("4242")) == stub {
		t.Errorf("stored request = %q, %v", request, err)
	}
	_ = g.Close(canceled)
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
}

func wantSealedJournal(t *testing.T, dir string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "settles-0.journal"))
	if err != nil {
		t.Fatal(err)
	}
	blobs := 0
	for _, coded := range regexp.MustCompile(`"([A-Za-z0-9+/]{16,}=*)"`).FindAllSubmatch(text, -1) {
		blob, err := base64.StdEncoding.DecodeString(string(coded[1]))
		if err != nil {
			continue
		}
		blobs++
		text = append(text, blob...)
	}
	if bytes.Contains(text, []byte("card 4242")) || blobs < 3 {
		t.Errorf("journal has plaintext or too few blobs (%d): %q", blobs, text)
	}
}
