//go:build integration

package fleet

import (
	"bytes"
	"database/sql"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
	"oncegate/lock/store/storetest"
)

// startRefused adds a replica that starts while the store's address leads nowhere. It then points the
// address at an unsafe server, and waits until the replica has refused that server.
func (s *site) startRefused(address *storetest.Proxy, unsafe string) {
	address.PointAt("127.0.0.1:1")
	replica := binary.Serve(s.t, harness.Config{Upstream: s.app.URL, Top: s.top(), Routes: routes, StoreDown: true})
	s.replicas = append(s.replicas, replica)
	s.awaitLog(replica, "store is unavailable")
	address.PointAt(unsafe)
	s.awaitLog(replica, "failed its checks")
}

func (s *site) awaitLog(replica *harness.Gate, text string) {
	s.t.Helper()
	testenv.Eventually(s.t, "the replica logs "+text, func() bool { return bytes.Contains(replica.Output().Bytes(), []byte(text)) })
}

// wantRecovery checks that every replica uses the store again without a restart.
func (s *site) wantRecovery() {
	s.t.Helper()
	for _, replica := range s.replicas {
		testenv.Eventually(s.t, "the replica uses the store", func() bool { return replica.Metric(s.t, "oncegate_store_usable") == 1 })
	}
	s.send(10)
	s.wantEachEventOnce()
	s.wantNoLoss()
}

func TestReplicasFollowARedisFailoverBehindOneAddress(t *testing.T) {
	t.Parallel()
	old := testenv.Redis(t, "repl-diskless-sync-delay 0")
	next := testenv.Redis(t, "replicaof "+strings.Replace(old.Addr, ":", " ", 1))
	address := storetest.NewProxy(t, old.Addr)
	s := newSite(t, 3, "store: redis://"+address.Addr)
	s.send(10)

	admin := redis.NewClient(&redis.Options{Addr: old.Addr})
	defer admin.Close()
	testenv.Eventually(t, "the failover starts", func() bool { return admin.Do(t.Context(), "FAILOVER").Err() == nil })
	for _, replica := range s.replicas {
		s.awaitLog(replica, "failed its checks")
	}
	s.startRefused(address, old.Addr)
	address.PointAt(next.Addr)
	s.wantRecovery()
}

func TestReplicasFollowAMariaDBFailoverBehindOneAddress(t *testing.T) {
	t.Parallel()
	old := testenv.MariaDB(t, "--server-id=1", "--log-bin=binlog", "--sync-binlog=1")
	next := testenv.MariaDB(t, "--server-id=2")
	onOld, onNext := connect(t, "mysql", old.DSN("")), connect(t, "mysql", next.DSN(""))
	run := func(db *sql.DB, statements ...string) {
		for _, statement := range statements {
			if _, err := db.ExecContext(t.Context(), statement); err != nil {
				t.Fatalf("%s: %v", statement, err)
			}
		}
	}
	host, port, _ := net.SplitHostPort(old.Addr)
	run(onNext, fmt.Sprintf("CHANGE MASTER TO master_host='%s', master_port=%s, master_user='%s', master_password='%s'",
		host, port, old.User, old.Password), "START SLAVE")
	run(onOld, "CREATE DATABASE shop", "CREATE USER gate IDENTIFIED BY 'gate'", "GRANT ALL ON shop.* TO gate")
	address := storetest.NewProxy(t, old.Addr)
	s := newSite(t, 2, "store: mysql://gate:gate@"+address.Addr+"/shop")
	s.send(10)

	run(onOld, "SET GLOBAL read_only = ON", "CREATE DATABASE last_write")
	testenv.Eventually(t, "the new primary has caught up", func() bool {
		return number(t, onNext, "SELECT count(*) FROM information_schema.schemata WHERE schema_name = 'last_write'") == 1
	})
	run(onNext, "STOP SLAVE")
	s.startRefused(address, old.Addr)
	address.PointAt(next.Addr)
	s.wantRecovery()
}

func TestReplicasFollowAPostgresFailoverBehindOneAddress(t *testing.T) {
	t.Parallel()
	old := testenv.Postgres(t)
	next := old.Standby(t)
	oldAddr, nextAddr := fmt.Sprint("127.0.0.1:", old.Port), fmt.Sprint("127.0.0.1:", next.Port)
	address := storetest.NewProxy(t, oldAddr)
	s := newSite(t, 2, "store: "+strings.Replace(old.URL("postgres"), oldAddr, address.Addr, 1))
	s.send(10)

	old.Stop(t)
	next.Exec(t, "postgres", "SELECT pg_promote()")
	// Both the unsafe setting and its fix apply only to new connections.
	next.Exec(t, "postgres", "ALTER ROLE CURRENT_USER SET synchronous_commit = off")
	s.startRefused(address, nextAddr)
	next.Exec(t, "postgres", "ALTER ROLE CURRENT_USER SET synchronous_commit = on")
	s.wantRecovery()
}
