//go:build integration

package testenv_test

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"oncegate/internal/testenv"
)

var servers testenv.Set

func TestMain(m *testing.M) { os.Exit(servers.Run(m)) }

func TestMariaDB(t *testing.T) {
	m := servers.MariaDB(t)
	if again := servers.MariaDB(t); again != m {
		t.Fatal("Set.MariaDB returned two different servers")
	}
	db, err := sql.Open("mysql", m.DSN(m.Database(t)))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.Exec("CREATE TABLE t (id INT PRIMARY KEY) ENGINE=InnoDB"); err != nil {
		t.Fatal(err)
	}
}

func TestRedisPauseKillStart(t *testing.T) {
	r := testenv.Redis(t)
	ctx := context.Background()
	client := redis.NewClient(&redis.Options{Addr: r.Addr, MaxRetries: -1, ReadTimeout: testenv.WaitLimit, ContextTimeoutEnabled: true})
	defer client.Close()
	if err := client.Set(ctx, "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}

	r.Pause(t)
	soon, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	if err := client.Get(soon, "k").Err(); err == nil {
		t.Error("a paused server replied")
	}
	r.Resume(t)
	if err := client.Get(ctx, "k").Err(); err != nil {
		t.Errorf("after Resume: %v", err)
	}

	r.Kill(t)
	if err := client.Get(ctx, "k").Err(); err == nil {
		t.Error("a killed server replied")
	}
	r.Start(t)
	if got, err := client.Get(ctx, "k").Result(); err != nil || got != "v" {
		t.Errorf("after Kill and Start: %q, %v", got, err)
	}
}

// A replica is in this state for a moment after each full sync, so a test can end in it.
func TestRedisStopsWhileItWritesItsFirstAOF(t *testing.T) {
	for name, start := range map[string]func(testing.TB, ...string) *testenv.RedisServer{"Redis": testenv.Redis, "Valkey": testenv.Valkey} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Saving one key takes ten minutes.
			r := start(t, "appendonly no", "rdb-key-save-delay 600000000")
			client := redis.NewClient(&redis.Options{Addr: r.Addr, ReadTimeout: testenv.WaitLimit})
			defer client.Close()
			if err := client.Set(t.Context(), "k", "v", 0).Err(); err != nil {
				t.Fatal(err)
			}
			if err := client.ConfigSet(t.Context(), "appendonly", "yes").Err(); err != nil {
				t.Fatal(err)
			}
			if got := client.InfoMap(t.Context(), "persistence").Item("Persistence", "aof_rewrite_in_progress"); got != "1" {
				t.Fatalf("aof_rewrite_in_progress = %q, want 1", got)
			}
			r.Stop(t)
		})
	}
}

// Port and Listen must work even though a forked child briefly inherits every socket.
func TestPortsWhileProgramsStart(t *testing.T) {
	var starting sync.WaitGroup
	defer starting.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for range 4 {
		starting.Go(func() {
			for ctx.Err() == nil {
				if err := exec.Command("/bin/true").Run(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for range 500 {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", testenv.Port(t)))
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
		testenv.Listen(t, l.Addr().String()).Close()
		if conn, err := net.Dial("tcp", l.Addr().String()); err == nil {
			conn.Close()
			t.Fatal("a closed listener accepted a connection")
		}
	}
}
