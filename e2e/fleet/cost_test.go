//go:build integration

package fleet

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A server is a database server with queries that count what oncegate uses.
type server struct {
	url                     string
	db                      *sql.DB
	connections, statements string
}

func postgres(t *testing.T) (*testenv.PostgresServer, server) {
	p := testenv.Postgres(t, "shared_preload_libraries=pg_stat_statements")
	p.Exec(t, "postgres", "CREATE EXTENSION pg_stat_statements")
	p.Exec(t, "postgres", "CREATE DATABASE shop")
	return p, server{
		url:         p.URL("shop"),
		db:          connect(t, "pgx", p.URL("postgres")),
		connections: "SELECT count(*) FROM pg_stat_activity WHERE datname = 'shop' AND backend_type = 'client backend'",
		statements:  "SELECT sum(calls) FROM pg_stat_statements",
	}
}

var servers = map[string]func(*testing.T) server{
	"PostgreSQL": func(t *testing.T) server {
		_, s := postgres(t)
		return s
	},
	"MariaDB": func(t *testing.T) server {
		m := testenv.MariaDB(t)
		return server{
			url:         m.URL(m.Database(t)),
			db:          connect(t, "mysql", m.DSN("")),
			connections: "SELECT count(*) FROM information_schema.processlist WHERE db IS NOT NULL",
			statements:  "SELECT variable_value FROM information_schema.global_status WHERE variable_name = 'QUESTIONS'",
		}
	},
}

// A cost is the average use of a server.
type cost struct {
	connections float64
	statements  float64 // per second
}

func (c cost) String() string {
	return fmt.Sprintf("%.1f connections, %.1f statements a second", c.connections, c.statements)
}

// measureIdle waits for the connections of earlier traffic to close. It then watches all servers for
// the same minute, so that a busy machine affects them alike.
func measureIdle(t *testing.T, servers ...server) []cost {
	time.Sleep(20 * time.Second)
	const samples = 200
	costs := make([]cost, len(servers))
	before := make([]float64, len(servers))
	start := time.Now()
	for i, s := range servers {
		before[i] = number(t, s.db, s.statements)
	}
	tick := time.Tick(time.Minute / samples)
	for range samples {
		<-tick
		for i, s := range servers {
			costs[i].connections += number(t, s.db, s.connections)
		}
	}
	for i, s := range servers {
		costs[i].connections /= samples // dividing each sample would round an average of 2 up
		statements := number(t, s.db, s.statements) - before[i] - samples
		costs[i].statements = statements / time.Since(start).Seconds()
	}
	return costs
}

// This test and the next run alone, because their many processes would starve the failovers.
func TestIdleCostDoesNotGrowWithOtherReplicas(t *testing.T) {
	for name, newServer := range servers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fleets := []struct{ running, stopped int }{{1, 0}, {10, 0}, {1, 30}}
			var all []server
			var sites []*site
			for _, f := range fleets {
				server := newServer(t)
				s := newSite(t, 0, "store: "+server.url)
				for range f.stopped / 10 {
					s.rollOut(10)
					s.send(5)
				}
				s.rollOut(f.running)
				all = append(all, server)
				sites = append(sites, s)
			}
			for _, s := range sites {
				s.send(40) // fills the pools
			}
			costs := measureIdle(t, all...)
			for i, f := range fleets {
				fleet := fmt.Sprintf("%d running and %d stopped", f.running, f.stopped)
				t.Logf("%s: %v", fleet, costs[i])
				if each := costs[i].connections / float64(f.running); each < 0.9 || each > 2 {
					t.Errorf("%s: a replica has %.2f connections, want one or two", fleet, each)
				}
				if ratio := costs[i].statements / float64(f.running) / costs[0].statements; ratio > 1.3 {
					t.Errorf("%s: a replica makes %.2f times the statements of a lone one, want at most 1.3", fleet, ratio)
				}
			}
		})
	}
}

func TestFiftyReplicasBehindPgBouncerRunEachEventOnce(t *testing.T) {
	p, server := postgres(t)
	bouncer := testenv.PgBouncer(t, p, "max_client_conn = 400", "default_pool_size = 20")
	s := newSite(t, 50, "store: "+bouncer.URL("shop"))
	s.send(250)
	t.Logf("50 running: %v", measureIdle(t, server)[0])
	s.wantEachEventOnce()
}

func TestIdleReplicaAcceptsWebhooksAfterTheServerHasFilledUp(t *testing.T) {
	t.Parallel()
	p, server := postgres(t)
	p.Exec(t, "postgres", "CREATE ROLE oncegate LOGIN PASSWORD 'secret'; ALTER DATABASE shop OWNER TO oncegate")
	s := newSite(t, 1, "store: "+strings.Replace(server.url, p.User+":"+p.Password, "oncegate:secret", 1))
	s.send(1)
	p.Exec(t, "postgres", "ALTER ROLE oncegate CONNECTION LIMIT 0") // a closed connection cannot be replaced
	time.Sleep(30 * time.Second)
	for path, result := range map[string]string{"/direct": "fresh", "/inbox": "accepted"} {
		for _, response := range s.sender.SendAll(t.Context(), s.replicas[0].URL+path, s.newEvents(path, 100), 16) {
			harness.WantSuccess(t, response, result)
		}
	}
	p.Exec(t, "postgres", "ALTER ROLE oncegate CONNECTION LIMIT -1")
	s.wantEachEventOnce()
}
