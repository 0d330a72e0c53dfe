//go:build integration

package proxy_test

import (
	"crypto/rand"
	"testing"

	"oncegate/lock/mysqllock"
	"oncegate/lock/pglock"
	"oncegate/lock/redislock"
)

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
