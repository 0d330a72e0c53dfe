//go:build integration

package mysqlstore_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

// galera starts a Galera cluster with n empty nodes.
func galera(t *testing.T, n int) (nodes []*testenv.MariaDBServer) {
	t.Helper()
	const library = "/usr/lib/galera/libgalera_smm.so"
	if _, err := os.Stat(library); err != nil {
		t.Fatalf("Galera is not installed: apt-get install galera-4: %v", err)
	}
	group := "gcomm://"
	for i := range n {
		at, ist := fmt.Sprint("127.0.0.1:", testenv.Port(t)), fmt.Sprint("127.0.0.1:", testenv.Port(t))
		options := []string{
			"--wsrep-on=ON", "--wsrep-provider=" + library, "--wsrep-cluster-address=" + group, "--wsrep-cluster-name=once",
			"--wsrep-node-address=" + at, "--wsrep-sst-method=rsync",
			"--wsrep-sst-receive-address=127.0.0.1:" + strconv.Itoa(testenv.Port(t)), "--binlog-format=ROW", "--innodb-autoinc-lock-mode=2",
			"--wsrep-provider-options=gmcast.listen_addr=tcp://" + at + ";ist.recv_addr=" + ist + ";gcache.size=8M",
		}
		if i == 0 {
			options = append(options, "--wsrep-new-cluster")
			group += at
		}
		nodes = append(nodes, testenv.MariaDB(t, options...))
	}
	return nodes
}

// The conformance suite must pass when stores connect to different nodes, although commits
// reach the other nodes with a delay.
func TestGalera(t *testing.T) {
	nodes := galera(t, 2)
	database := nodes[0].Database(t)
	url := func(i int) string { return nodes[i%len(nodes)].URL(database) }
	if err := openWithCleanup(t, mysqlstore.Options{URL: url(0)}).Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	admin := raw(t, nodes[0].DSN(database)+"?wsrep_sync_wait=7")
	n := 0
	storetest.Run(t, func(t testing.TB) storetest.Place {
		empty(t, admin)
		return storetest.Place{
			Open: func(t testing.TB) storetest.Store {
				n++
				return open(t, mysqlstore.Options{URL: url(n)})
			},
			Pass:    func(t testing.TB, d time.Duration) { advanceTime(t, admin, d) },
			Stored:  func(t testing.TB) int { return stored(t, admin) },
			Upgrade: func(t testing.TB) { upgrade(t, admin) },
		}
	})
	t.Run("lost replies on the second node", func(t *testing.T) {
		empty(t, admin)
		proxy := storetest.NewProxy(t, nodes[1].Addr)
		through := strings.Replace(url(1), nodes[1].Addr, proxy.Addr, 1)
		storetest.LostReplies(t, openWithCleanup(t, mysqlstore.Options{URL: through}), proxy)
	})
	t.Run("node loses quorum", func(t *testing.T) {
		s := openWithCleanup(t, mysqlstore.Options{URL: url(0)})
		c := storetest.Begin("e")
		storetest.MustApply(t, s, c)
		nodes[1].Kill(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := error(nil)
		for err == nil && ctx.Err() == nil { // until the node detects the failure
			time.Sleep(50 * time.Millisecond)
			_, err = s.Read(ctx, []lock.Key{c.Next.Key})
		}
		if !errors.Is(err, lock.ErrUnavailable) || ctx.Err() != nil {
			t.Fatalf("read: %v", err)
		}
		_, err = s.Apply(ctx, []lock.Change{storetest.Begin("new")})
		if !errors.Is(err, lock.ErrUnavailable) || ctx.Err() != nil {
			t.Fatalf("Apply = %v, want ErrUnavailable before the deadline", err)
		}
		exec(t, admin, "SET GLOBAL wsrep_provider_options = 'pc.bootstrap=1'")
		for done := storetest.Settle(c); ctx.Err() == nil; { // until the node accepts writes again
			results, err := s.Apply(ctx, []lock.Change{done})
			if err == nil && results[0].Applied(done) {
				return
			}
		}
		t.Error("the node did not come back")
	})
}

// empty deletes all records. It retries on conflicts with writes that are still being
// replicated.
func empty(t testing.TB, db *sql.DB) {
	t.Helper()
	for {
		_, err := db.Exec("DELETE FROM oncegate_claims")
		if e, ok := errors.AsType[*mysql.MySQLError](err); ok && e.Number == 1213 {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		return
	}
}
