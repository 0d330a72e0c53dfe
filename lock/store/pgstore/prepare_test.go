//go:build integration

package pgstore_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/storetest"
)

// deliver claims and settles an event, and checks that a duplicate and a read find it done.
func deliver(t *testing.T, s *pgstore.Store, event string) {
	t.Helper()
	begun := storetest.Begin(event)
	storetest.MustApply(t, s, begun)
	storetest.MustApply(t, s, storetest.Settle(begun))
	results, err := s.Apply(t.Context(), []lock.Change{storetest.Begin(event)})
	if err != nil || results[0].Current.State != lock.StateDone {
		t.Fatalf("a duplicate of %s got %+v, %v; want the done claim", event, results, err)
	}
	records, err := s.Read(t.Context(), []lock.Key{begun.Next.Key})
	if err != nil || records[0].State != lock.StateDone {
		t.Fatalf("Read of %s = %+v, %v; want the done claim", event, records, err)
	}
}

func TestStatementsAreParsedOnceOnADirectConnection(t *testing.T) {
	p := servers.Postgres(t)
	addr := fmt.Sprint("127.0.0.1:", p.Port)
	proxy := storetest.NewProxy(t, addr)
	s := openWithCleanup(t, pgstore.Options{URL: strings.Replace(p.URL(p.Database(t)), addr, proxy.Addr, 1)})
	deliver(t, s, "first")
	var parsed atomic.Int64
	proxy.Watch(func(request []byte) { parsed.Add(int64(strings.Count(string(request), "oncegate_claims"))) })
	deliver(t, s, "second")
	if n := parsed.Load(); n != 0 {
		t.Errorf("the second event sent the text of %d statements, want none", n)
	}
}

// Pgpool-II passes on the server's process ID, and takes a DISCARD statement to delete prepared statements.
func TestPlansAreNotDiscardedByAPlainStatement(t *testing.T) {
	p := servers.Postgres(t)
	addr := fmt.Sprint("127.0.0.1:", p.Port)
	proxy := storetest.NewProxy(t, addr)
	s := openWithCleanup(t, pgstore.Options{URL: strings.Replace(p.URL(p.Database(t)), addr, proxy.Addr, 1)})
	var all, plain atomic.Int64
	proxy.Watch(func(request []byte) {
		all.Add(int64(strings.Count(string(request), "DISCARD PLANS")))
		plain.Add(int64(strings.Count(string(request), "\x00DISCARD PLANS")))
	})
	for i := 0; all.Load() == 0; i++ {
		deliver(t, s, fmt.Sprint(i))
	}
	if n := plain.Load(); n != 0 {
		t.Errorf("the store sent %d DISCARD statements, want none", n)
	}
}

func TestUserWhoMayNotRunADoBlockCanWrite(t *testing.T) {
	p := servers.Postgres(t)
	database := p.Database(t)
	p.Exec(t, database, fmt.Sprintf(`REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC;
		CREATE ROLE %[1]s LOGIN PASSWORD 'one';
		GRANT ALL ON SCHEMA public TO %[1]s`, database))
	u, err := url.Parse(p.URL(database))
	if err != nil {
		t.Fatal(err)
	}
	u.User = url.UserPassword(database, "one")
	s := openWithCleanup(t, pgstore.Options{URL: u.String()})
	deliver(t, s, "first")
	time.Sleep(pgstore.PlanLifetime)
	deliver(t, s, "second")
}

func TestNothingIsPreparedBehindPgBouncer(t *testing.T) {
	p := servers.Postgres(t)
	pooled := testenv.PgBouncer(t, p, "default_pool_size = 1").URL(p.Database(t))
	deliver(t, openWithCleanup(t, pgstore.Options{URL: pooled}), "first")
	var prepared int
	err := session(t, pooled+"&default_query_exec_mode=exec").QueryRow(t.Context(), "SELECT count(*) FROM pg_prepared_statements").Scan(&prepared)
	if err != nil || prepared != 0 {
		t.Errorf("the shared session has %d prepared statements (error: %v), want none", prepared, err)
	}
}

func TestPoolerThatPassesOnTheProcessID(t *testing.T) {
	p := servers.Postgres(t)
	for name, setting := range map[string]string{
		"statement is taken":   "server_reset_query_always = 0",
		"statement is missing": "server_reset_query_always = 1",
	} {
		t.Run(name, func(t *testing.T) {
			pooled := testenv.PgBouncer(t, p, "default_pool_size = 1", setting).URL(p.Database(t))
			o := pgstore.Options{URL: disguise(t, pooled)}
			replicas := []*pgstore.Store{openWithCleanup(t, o), openWithCleanup(t, o)}
			for i := range 4 {
				deliver(t, replicas[i%2], fmt.Sprint(i))
			}
			if !replicas[1].Pooled() {
				t.Error("the second replica did not notice the pooler")
			}
		})
	}
}

// disguise returns a URL for a pooler with one server connection, through which clients receive the
// process ID of that connection instead of the one that the pooler invents.
func disguise(t *testing.T, pooled string) string {
	var pid uint32
	if err := session(t, pooled+"&default_query_exec_mode=exec").QueryRow(t.Context(), "SELECT pg_backend_pid()").Scan(&pid); err != nil {
		t.Fatal(err)
	}
	u, err := url.Parse(pooled)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		running.Wait()
	})
	running.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			pooler, err := net.Dial("tcp", u.Host)
			if err != nil {
				t.Error(err)
				return
			}
			running.Go(func() {
				defer pooler.Close()
				io.Copy(pooler, client)
			})
			running.Go(func() {
				defer client.Close()
				copyWithProcessID(client, pooler, pid)
			})
		}
	})
	return strings.Replace(pooled, u.Host, l.Addr().String(), 1)
}

// copyWithProcessID copies a server's messages, and replaces the process ID in BackendKeyData.
func copyWithProcessID(client io.Writer, server io.Reader, pid uint32) {
	for header := make([]byte, 5); ; {
		if _, err := io.ReadFull(server, header); err != nil {
			return
		}
		body := make([]byte, binary.BigEndian.Uint32(header[1:])-4)
		if _, err := io.ReadFull(server, body); err != nil {
			return
		}
		if header[0] == 'K' {
			binary.BigEndian.PutUint32(body, pid)
		}
		if _, err := client.Write(append(header, body...)); err != nil {
			return
		}
	}
}

func TestTableChangesUnderALiveConnection(t *testing.T) {
	p := servers.Postgres(t)
	for name, statements := range map[string]string{
		"new column": `ALTER TABLE oncegate_claims ADD COLUMN later integer NOT NULL DEFAULT 0`,
		"new type":   `ALTER TABLE oncegate_claims ALTER COLUMN state TYPE bigint`,
		"restore": `ALTER TABLE oncegate_claims RENAME TO backup;
			CREATE TABLE oncegate_claims (LIKE backup INCLUDING ALL);
			INSERT INTO oncegate_claims SELECT * FROM backup;
			DROP TABLE backup`,
	} {
		t.Run(name, func(t *testing.T) {
			database := p.Database(t)
			s := openWithCleanup(t, pgstore.Options{URL: p.URL(database)})
			deliver(t, s, "before")
			p.Exec(t, database, statements)
			deliver(t, s, "after")
			if s.Pooled() {
				t.Error("the store has stopped preparing statements")
			}
		})
	}
}
