//go:build integration

package proxy_test

import (
	"crypto/rand"
	"os"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock/mysqllock"
	"oncegate/lock/pglock"
	"oncegate/lock/redislock"
)

// servers are shared by all tests and started on first use.
var servers testenv.Set

func TestMain(m *testing.M) { os.Exit(servers.Run(m)) }

func init() {
	storeKinds = append(storeKinds, []storeKind{
		{"pglock", func(t *testing.T) (store, error) {
			return pglock.Open(pglock.Options{URL: servers.Postgres(t).URL("postgres"), Schema: rand.Text()})
		}},
		{"mysqllock", func(t *testing.T) (store, error) {
			maria := servers.MariaDB(t)
			return mysqllock.Open(mysqllock.Options{URL: maria.URL(maria.Database(t))})
		}},
		{"redislock", func(t *testing.T) (store, error) {
			return redislock.Open(redislock.Options{URL: servers.Redis(t).URL, Prefix: rand.Text() + ":"})
		}},
	}...)
}
