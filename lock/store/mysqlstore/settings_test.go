//go:build integration

package mysqlstore_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

// Unusual session defaults must not leave writes uncommitted or hide rows.
func TestDefaults(t *testing.T) {
	server := testenv.MariaDB(t, unusualSettings...)
	database := server.Database(t)
	admin := raw(t, server.DSN(database))
	// Connect as an ordinary user. The server's init_connect option sets some of the unusual
	// defaults, and it does not apply to users with the SUPER privilege.
	exec(t, admin, "CREATE USER 'shop'@'%' IDENTIFIED BY 'one'", "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, INDEX ON "+database+".* TO 'shop'@'%'")
	url := "mysql://shop:one@" + server.Addr + "/" + database
	s := openWithCleanup(t, mysqlstore.Options{URL: url, Pool: 2})
	var events, done []lock.Change
	var keys []lock.Key
	for i := range 10 {
		c := storetest.Begin(fmt.Sprint(i))
		events, done, keys = append(events, c), append(done, storetest.Settle(c)), append(keys, c.Next.Key)
	}
	storetest.MustApply(t, s, events...)
	storetest.MustApply(t, s, done...)
	storetest.MustApply(t, s, storetest.Begin("one more, by itself"))
	server.Kill(t) // discards uncommitted writes
	server.Start(t)
	got, err := openWithCleanup(t, mysqlstore.Options{URL: url}).Read(t.Context(), keys)
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range got {
		if r.State != lock.StateDone {
			t.Errorf("record %d is %s, want done", i, r.State)
		}
	}
	if n := stored(t, admin); n != 11 {
		t.Errorf("got %d records, want 11", n)
	}
}

// The server ignores the case of a variable's name, and the driver sets the variables in a random
// order on each connection.
func TestURLCannotTurnOffAutocommit(t *testing.T) {
	server := servers.MariaDB(t)
	for _, parameter := range []string{"autocommit=0", "autoCommit=false"} {
		t.Run(parameter, func(t *testing.T) {
			database := server.Database(t)
			s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database) + "?" + parameter})
			const claims = 100
			for i := range claims {
				storetest.MustApply(t, s, storetest.Begin(fmt.Sprint(i)))
				s.Reconnect(t.Context()) // discards uncommitted writes
			}
			if n := stored(t, raw(t, server.DSN(database))); n != claims {
				t.Errorf("got %d records, want %d", n, claims)
			}
		})
	}
}

// After a lock wait timeout (error 1205), Apply retries unless its context has ended.
func TestLockWait(t *testing.T) {
	server := testenv.MariaDB(t, "--innodb-lock-wait-timeout=1")
	database := server.Database(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	one, two := storetest.Begin("one"), storetest.Begin("two")
	storetest.MustApply(t, s, one, two)
	tx, err := raw(t, server.DSN(database)).Begin()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec("SELECT 1 FROM oncegate_claims WHERE digest = ? FOR UPDATE", one.Next.Digest[:]); err != nil {
		t.Fatal(err)
	}
	batch := []lock.Change{storetest.Settle(one), storetest.Settle(two)}
	ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
	defer cancel()
	if _, err := s.Apply(ctx, batch); !errors.Is(err, lock.ErrUnavailable) {
		t.Errorf("Apply on a locked row = %v, want ErrUnavailable", err)
	}
	waits := func() (n int) {
		if err := tx.QueryRow("SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_waits'").Scan(new(string), &n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	before := waits()
	reported := applyAsync(t, s, batch)
	testenv.Eventually(t, "Apply retries after the lock wait timeout", func() bool { return waits() >= before+2 })
	if err := tx.Rollback(); err != nil {
		t.Fatal(err)
	}
	if err := <-reported; err != nil {
		t.Error(err)
	}
}

// If a replica disappears during a transaction, the server must release its row locks.
func TestAbandonedTransactionReleasesLocks(t *testing.T) {
	server := servers.MariaDB(t)
	database := server.Database(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	c := storetest.Begin("e")
	storetest.MustApply(t, s, c)
	tx, err := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)}).Pool().BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback()
	if _, err := tx.Exec("SELECT 1 FROM oncegate_claims FOR UPDATE"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testenv.WaitLimit)
	defer cancel()
	settle := storetest.Settle(c)
	if results, err := s.Apply(ctx, []lock.Change{settle}); err != nil || !results[0].Applied(settle) {
		t.Errorf("another replica's settle: %v", err)
	}
}

// If the server crashes during a batch, none of the batch is applied, and resending it
// succeeds.
func TestKilledInBatch(t *testing.T) {
	server := testenv.MariaDB(t)
	database := server.Database(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(database)})
	one, two := storetest.Begin("one"), storetest.Begin("two")
	storetest.MustApply(t, s, one, two)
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
	batch := []lock.Change{storetest.Settle(one), storetest.Settle(two)}
	reported := make(chan error)
	go func() {
		_, err := s.Apply(t.Context(), batch)
		reported <- err
	}()
	lockWait(t, raw(t, server.DSN(database)))
	server.Kill(t)
	if err := <-reported; !errors.Is(err, lock.ErrUnavailable) {
		t.Errorf("Apply during a crash = %v, want ErrUnavailable", err)
	}
	server.Start(t)
	got, err := s.Read(t.Context(), []lock.Key{one.Next.Key, two.Next.Key})
	if err != nil {
		t.Fatal(err)
	}
	if got[0].State != lock.StateRunning || got[1].State != lock.StateRunning {
		t.Errorf("the records are %s and %s after the restart, want both running", got[0].State, got[1].State)
	}
	storetest.MustApply(t, s, batch...)
}

// Oversized writes must fail with ErrTooLarge and leave the store usable.
func TestPacket(t *testing.T) {
	server := testenv.MariaDB(t, "--max-allowed-packet=1M")
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(server.Database(t))})
	c := storetest.Begin("e")
	storetest.MustApply(t, s, c)
	large := storetest.Settle(c)
	large.Next.Response.Body = make([]byte, 2<<20)
	if _, err := s.Apply(t.Context(), []lock.Change{large}); !errors.Is(err, lock.ErrTooLarge) || errors.Is(err, lock.ErrUnavailable) {
		t.Errorf("Apply with an oversized response = %v, want ErrTooLarge", err)
	}
	t.Run("columns that fit separately but not together are rejected", func(t *testing.T) {
		c := storetest.Begin("two columns")
		storetest.MustApply(t, s, c)
		large := storetest.Settle(c)
		large.Next.Response.Body, large.Next.Request = make([]byte, 400<<10), make([]byte, 400<<10)
		if _, err := s.Apply(t.Context(), []lock.Change{large}); !errors.Is(err, lock.ErrTooLarge) {
			t.Errorf("unexpected error: %v", err)
		}
		if _, err := s.Read(t.Context(), []lock.Key{c.Next.Key}); err != nil {
			t.Error(err)
		}
	})
	t.Run("an oversized batch is split", func(t *testing.T) {
		var events, settles []lock.Change
		for i := range 20 {
			c := storetest.Begin(fmt.Sprint("of a batch ", i))
			c.Next.Request = make([]byte, 100<<10)
			end := storetest.Settle(c)
			end.Next.Response.Body, end.Next.Request = make([]byte, 100<<10), nil
			events, settles = append(events, c), append(settles, end)
		}
		storetest.MustApply(t, s, events...)
		storetest.MustApply(t, s, settles...)
	})
	t.Run("an oversized event can still be settled", func(t *testing.T) { testEventLargerThanPacketIsSettled(t, s) })
	t.Run("new connections pick up a changed limit", func(t *testing.T) {
		exec(t, raw(t, server.DSN("")), "SET GLOBAL max_allowed_packet = 8 * 1024 * 1024")
		s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(server.Database(t)), MaxRecordSize: 2 << 20})
		c := storetest.Begin("e")
		c.Next.Request = make([]byte, 3<<20)
		storetest.MustApply(t, s, c)
		exec(t, raw(t, server.DSN("")), "SET GLOBAL max_allowed_packet = 1024 * 1024")
	})
	storetest.MustApply(t, s, storetest.Settle(c), storetest.Begin("other"))
	found, err := s.Check(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(found) != 1 || found[0].Name != "packet" {
		t.Errorf("Check = %v, want only the packet weakness", found)
	}
}

func testEventLargerThanPacketIsSettled(t *testing.T, s *mysqlstore.Store) {
	g := lock.NewGate(batcher.New(s, time.Minute), lock.Options{StoreTimeout: time.Minute})
	defer func() {
		if err := g.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	p := &lock.Policy{Lease: time.Minute, Retention: time.Hour, KeepRequest: true}
	request := func(text string) *lock.Request {
		return &lock.Request{
			Items:   []lock.Item{{Key: lock.KeyOf("shop", "large", text), Text: text}},
			Policy:  p,
			Request: func() []byte { return make([]byte, 2<<20) },
		}
	}
	body := make([]byte, 300<<10)
	for text, end := range map[string]lock.Outcome{
		"done":      {State: lock.StateDone, Cause: lock.CauseResponded, Response: &lock.Response{Status: 201, Body: body}},
		"oversized": {State: lock.StateDone, Cause: lock.CauseResponded, Response: &lock.Response{Status: 201, Body: make([]byte, 3<<20)}},
		"unknown":   {State: lock.StateUnknown, Cause: lock.CauseResponded, Responded: true},
	} {
		began := time.Now()
		d := g.Begin(t.Context(), request(text))
		if d.Verdict != lock.Run {
			t.Fatalf("%s: verdict %d, %v", text, d.Verdict, d.Err)
		}
		if got := d.Attempt.Settle(end); got != lock.SettleSaved {
			t.Errorf("%s: settle %d", text, got)
		}
		got, err := s.Read(t.Context(), []lock.Key{request(text).Items[0].Key})
		if err != nil {
			t.Fatalf("%s: Read: %v", text, err)
		}
		if got[0].State != end.State {
			t.Fatalf("%s: state = %v, want %v", text, got[0].State, end.State)
		}
		if got[0].Request != nil {
			t.Fatalf("%s: stored a request of %d bytes, want none", text, len(got[0].Request))
		}
		reply, err := got[0].Response.Decode()
		if err != nil {
			t.Fatalf("%s: Decode: %v", text, err)
		}
		if want := text == "oversized"; reply.Stub != want {
			t.Errorf("%s: Stub = %t, want %t", text, reply.Stub, want)
		}
		if text == "done" && len(reply.Body) != len(body) {
			t.Errorf("%s: the response has %d bytes, want %d", text, len(reply.Body), len(body))
		}
		if took := time.Since(began); took > 30*time.Second { // a long time means that the write was retried until it timed out
			t.Errorf("%s took %v", text, took)
		}
	}
}
