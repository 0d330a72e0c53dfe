package mysqllock_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/batcher"
	"oncegate/lock/locktest"
	"oncegate/lock/mysqllock"
)

// What an administrator has made a user's default must not keep what is committed
// from being so, nor rows from being seen.
func TestDefaults(t *testing.T) {
	server := testenv.MariaDB(t, hostile...)
	database := server.Database(t)
	admin := raw(t, server.DSN(database))
	// init_connect is for those who may not do everything.
	exec(t, admin, "CREATE USER 'shop'@'%' IDENTIFIED BY 'one'", "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, INDEX ON "+database+".* TO 'shop'@'%'")
	url := "mysql://shop:one@" + server.Addr + "/" + database
	s := opened(t, mysqllock.Options{URL: url, Pool: 2})
	var events, done []lock.Change
	var keys []lock.Key
	for i := range 10 {
		e := locktest.Begin(fmt.Sprint(i))
		events, done, keys = append(events, e), append(done, locktest.Settle(e)), append(keys, e.Next.Key)
	}
	locktest.MustApply(t, s, events...)
	locktest.MustApply(t, s, done...)
	locktest.MustApply(t, s, locktest.Begin("one more, by itself"))
	server.Kill(t) // what is not committed is gone
	server.Start(t)
	got, err := opened(t, mysqllock.Options{URL: url}).Read(t.Context(), keys)
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range got {
		if r.State != lock.StateDone {
			t.Errorf("%d is %s", i, r.State)
		}
	}
	if n := stored(t, admin); n != 11 {
		t.Errorf("%d records are stored", n)
	}
}

// 1205: another session does not let go of a row. The change is made again as long as
// there is time, and when there is none, nothing of it is there.
func TestLockWait(t *testing.T) {
	server := testenv.MariaDB(t, "--innodb-lock-wait-timeout=1")
	database := server.Database(t)
	s := opened(t, mysqllock.Options{URL: server.URL(database)})
	one, two := locktest.Begin("one"), locktest.Begin("two")
	locktest.MustApply(t, s, one, two)
	tx, err := raw(t, server.DSN(database)).Begin()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec("SELECT 1 FROM oncegate_claims WHERE digest = ? FOR UPDATE", one.Next.Digest[:]); err != nil {
		t.Fatal(err)
	}
	batch := []lock.Change{locktest.Settle(one), locktest.Settle(two)}
	ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
	defer cancel()
	if _, err := s.Apply(ctx, batch); !errors.Is(err, lock.ErrUnavailable) {
		t.Errorf("behind a lock: %v", err)
	}
	waits := func() (n int) {
		if err := tx.QueryRow("SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_waits'").Scan(new(string), &n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	before := waits()
	reported := applying(t, s, batch)
	testenv.Eventually(t, "it waits again, after 1205", func() bool { return waits() >= before+2 })
	if err := tx.Rollback(); err != nil {
		t.Fatal(err)
	}
	if err := <-reported; err != nil {
		t.Error(err)
	}
}

// A replica vanishes while its transaction holds a row, and the server hears nothing of that.
func TestVanishedInTransaction(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	s := opened(t, mysqllock.Options{URL: server.URL(database)})
	e := locktest.Begin("e")
	locktest.MustApply(t, s, e)
	tx, err := opened(t, mysqllock.Options{URL: server.URL(database)}).Pool().BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback()
	if _, err := tx.Exec("SELECT 1 FROM oncegate_claims FOR UPDATE"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testenv.WaitLimit)
	defer cancel()
	settle := locktest.Settle(e)
	if results, err := s.Apply(ctx, []lock.Change{settle}); err != nil || !results[0].Applied(settle) {
		t.Errorf("another replica's settle: %v", err)
	}
}

// The server dies in the middle of a batch's transaction, and comes back: nothing of
// the batch is there, and it is made when it is sent again.
func TestKilledInBatch(t *testing.T) {
	server := testenv.MariaDB(t)
	database := server.Database(t)
	s := opened(t, mysqllock.Options{URL: server.URL(database)})
	one, two := locktest.Begin("one"), locktest.Begin("two")
	locktest.MustApply(t, s, one, two)
	db := raw(t, server.DSN(database))
	tx, err := db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	last := one // the store takes rows in the order of their digests
	if string(two.Next.Digest[:]) > string(one.Next.Digest[:]) {
		last = two
	}
	if _, err := tx.Exec("SELECT 1 FROM oncegate_claims WHERE digest = ? FOR UPDATE", last.Next.Digest[:]); err != nil {
		t.Fatal(err)
	}
	batch := []lock.Change{locktest.Settle(one), locktest.Settle(two)}
	reported := make(chan error)
	go func() {
		_, err := s.Apply(t.Context(), batch)
		reported <- err
	}()
	lockWait(t, raw(t, server.DSN(database)))
	server.Kill(t)
	if err := <-reported; !errors.Is(err, lock.ErrUnavailable) {
		t.Errorf("a server that died: %v", err)
	}
	server.Start(t)
	got, err := s.Read(t.Context(), []lock.Key{one.Next.Key, two.Next.Key})
	if err != nil || got[0].State != lock.StateRunning || got[1].State != lock.StateRunning {
		t.Errorf("afterwards there is %v, %v", got, err)
	}
	locktest.MustApply(t, s, batch...)
}

// What the server takes for too large is refused, and breaks nothing else.
func TestPacket(t *testing.T) {
	server := testenv.MariaDB(t, "--max-allowed-packet=1M")
	s := opened(t, mysqllock.Options{URL: server.URL(server.Database(t))})
	e := locktest.Begin("e")
	locktest.MustApply(t, s, e)
	large := locktest.Settle(e)
	large.Next.AnswerBody = make([]byte, 2<<20)
	if _, err := s.Apply(t.Context(), []lock.Change{large}); !errors.Is(err, lock.ErrTooLarge) || errors.Is(err, lock.ErrUnavailable) {
		t.Errorf("an answer larger than a packet: %v", err)
	}
	t.Run("C10 a statement that the driver would send in parts is refused: its row could not be read", func(t *testing.T) {
		e := locktest.Begin("two columns")
		locktest.MustApply(t, s, e)
		large := locktest.Settle(e)
		large.Next.AnswerBody, large.Next.Request = make([]byte, 400<<10), make([]byte, 400<<10)
		if _, err := s.Apply(t.Context(), []lock.Change{large}); !errors.Is(err, lock.ErrTooLarge) {
			t.Errorf("got %v", err)
		}
		if _, err := s.Read(t.Context(), []lock.Key{e.Next.Key}); err != nil {
			t.Error(err)
		}
	})
	t.Run("C10 a request counts although it is not sent: the next write sends it", func(t *testing.T) {
		e := locktest.Begin("kept")
		e.Next.Request = make([]byte, 400<<10)
		locktest.MustApply(t, s, e)
		large := locktest.Settle(e)
		large.Next.AnswerBody, large.Next.Request, large.SameRequest = make([]byte, 400<<10), e.Next.Request, true
		if _, err := s.Apply(t.Context(), []lock.Change{large}); !errors.Is(err, lock.ErrTooLarge) {
			t.Errorf("got %v", err)
		}
	})
	t.Run("C10 a batch that is too large is cut", func(t *testing.T) {
		var events, endings []lock.Change
		for i := range 20 {
			e := locktest.Begin(fmt.Sprint("of a batch ", i))
			e.Next.Request = make([]byte, 100<<10)
			end := locktest.Settle(e)
			end.Next.AnswerBody, end.Next.Request = make([]byte, 100<<10), nil
			events, endings = append(events, e), append(endings, end)
		}
		locktest.MustApply(t, s, events...)
		locktest.MustApply(t, s, endings...)
	})
	t.Run("C10 an event larger than a packet is settled, and replayed", func(t *testing.T) { testEventLargerThanPacketIsSettled(t, s) })
	t.Run("C10 what the server allows is learned with each connection", func(t *testing.T) {
		exec(t, raw(t, server.DSN("")), "SET GLOBAL max_allowed_packet = 8 * 1024 * 1024")
		s := opened(t, mysqllock.Options{URL: server.URL(server.Database(t)), Largest: 2 << 20})
		e := locktest.Begin("e")
		e.Next.Request = make([]byte, 3<<20)
		locktest.MustApply(t, s, e)
		exec(t, raw(t, server.DSN("")), "SET GLOBAL max_allowed_packet = 1024 * 1024")
	})
	locktest.MustApply(t, s, locktest.Settle(e), locktest.Begin("other"))
	found, err := s.Check(t.Context())
	if err != nil || len(found) != 1 || found[0].Name != "packet" {
		t.Errorf("found %v, %v", found, err)
	}
}

func testEventLargerThanPacketIsSettled(t *testing.T, s *mysqllock.Store) {
	g := lock.NewGate(batcher.New(s, time.Minute), lock.Options{StoreTimeout: time.Minute})
	defer func() {
		if err := g.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	p := &lock.Policy{Lease: time.Minute, Retention: time.Hour, KeepRequest: true}
	ask := func(text string) *lock.Request {
		return &lock.Request{
			Items:   []lock.Item{{Key: lock.KeyOf("shop", "large", text), Text: text}},
			Policy:  p,
			Request: func() []byte { return make([]byte, 2<<20) },
		}
	}
	body := make([]byte, 300<<10)
	for text, end := range map[string]lock.Ending{
		"done":      {State: lock.StateDone, Reason: lock.ReasonAnswered, Answer: &lock.Answer{Status: 201, Body: body}},
		"oversized": {State: lock.StateDone, Reason: lock.ReasonAnswered, Answer: &lock.Answer{Status: 201, Body: make([]byte, 3<<20)}},
		"unknown":   {State: lock.StateUnknown, Reason: lock.ReasonAnswered, Answered: true},
	} {
		began := time.Now()
		d := g.Begin(t.Context(), ask(text))
		if d.Verdict != lock.Run {
			t.Fatalf("%s: verdict %d, %v", text, d.Verdict, d.Err)
		}
		if got := d.Attempt.Settle(end); got != lock.SettleStands {
			t.Errorf("%s: settle %d", text, got)
		}
		got, err := s.Read(t.Context(), []lock.Key{ask(text).Items[0].Key})
		if err != nil || got[0].State != end.State || got[0].Request != nil {
			t.Fatalf("%s: stands as %s, %v", text, got[0].State, err)
		}
		answer, err := got[0].StoredAnswer()
		if err != nil || answer.Stub != (text == "oversized") || text == "done" && len(answer.Body) != len(body) {
			t.Errorf("%s: answer of %d bytes, stub %v, %v", text, len(answer.Body), answer.Stub, err)
		}
		if took := time.Since(began); took > 30*time.Second { // it was tried until the time was over
			t.Errorf("%s took %v", text, took)
		}
	}
}
