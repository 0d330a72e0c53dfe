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
	"oncegate/lock/batcher"
	"oncegate/lock/journal"
	"oncegate/lock/memlock"
)

// A cut store is one that can be out of reach, and takes no answer's body of over 1000 bytes.
type cut struct {
	backend
	out atomic.Bool
}

func (c *cut) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if c.out.Load() {
		return nil, lock.ErrUnavailable
	}
	if len(batch[0].Next.AnswerBody) > 1000 {
		return nil, lock.ErrTooLarge
	}
	return c.backend.Apply(ctx, batch)
}

// What waits in the journal is encrypted as it will be in the store, and readable
// there by whoever has the key.
func TestJournal(t *testing.T) {
	body := []byte("card 4242, in the answer")
	t.Run("whole", func(t *testing.T) { synctest.Test(t, func(t *testing.T) { testJournal(t, body, false) }) })
	t.Run("too large for the store", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { testJournal(t, bytes.Repeat(body, 100), true) })
	})
}

func testJournal(t *testing.T, body []byte, stub bool) {
	inner, dir := memlock.New(), t.TempDir()
	ask := &lock.Request{
		Policy: &lock.Policy{Lease: 2 * time.Second, Retention: time.Hour, KeepRequest: true, KeepDone: func(b []byte) []byte { return b }},
		Items:  []lock.Item{{Key: lock.KeyOf("shop", "stripe", "evt_1"), Text: "evt_1"}}, Wait: 5 * time.Second,
		Request: func() []byte { return []byte("card 4242, in the request") },
	}
	open := func(ids ...string) (*lock.Gate, *cut, *journal.Journal) {
		r := ring(t, ids...)
		j, err := journal.Open(dir, 0)
		if err != nil {
			t.Fatal(err)
		}
		s := &cut{backend: backend{inner.Sibling()}}
		return lock.NewGate(batcher.New(Wrap(s, r), time.Second), lock.Options{StoreTimeout: time.Second, Journal: j, Seal: r.SealRecord}), s, j
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()

	g, s, j := open("k1")
	a := g.Begin(t.Context(), ask).Attempt
	if err := a.Start(); err != nil {
		t.Fatal(err)
	}
	s.out.Store(true)
	answer := lock.Answer{Status: 200, Header: []lock.Line{{Name: "Location", Value: "/card 4242, in a header"}}, Body: body}
	if got := a.Settle(lock.Ending{State: lock.StateDone, Reason: lock.ReasonAnswered, Answer: &answer}); got != lock.SettlePending {
		t.Fatalf("settle: %d", got)
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	_ = g.Close(over) // it is cut

	wantSealedJournal(t, dir)

	// The key has been rotated meanwhile.
	g, _, j = open("k2", "k1")
	time.Sleep(time.Minute)
	d := g.Begin(t.Context(), ask)
	if d.Verdict != lock.Replay || d.Answer.Status != 200 || d.Answer.Stub != stub {
		t.Fatalf("verdict %d, %+v", d.Verdict, d.Answer)
	}
	if !stub && (!bytes.Equal(d.Answer.Body, answer.Body) || d.Answer.Header[0] != answer.Header[0]) {
		t.Errorf("replayed %+v", d.Answer)
	}
	records, err := Wrap(backend{inner.Sibling()}, ring(t, "k1")).Read(t.Context(), []lock.Key{ask.Items[0].Key})
	if err != nil {
		t.Fatal(err)
	}
	if request, err := lock.Unseal(records[0].Request); err != nil || bytes.Contains(request, []byte("4242")) == stub {
		t.Errorf("the kept request reads %q, %v", request, err)
	}
	_ = g.Close(over)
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
		t.Errorf("in clear in the journal, of %d blobs: %q", blobs, text)
	}
}
