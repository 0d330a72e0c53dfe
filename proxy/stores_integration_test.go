//go:build integration

package proxy_test

import (
	"crypto/rand"
	"testing"

	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/pgstore"
	"oncegate/lock/store/redisstore"
)

func init() {
	storeKinds = append(storeKinds, []storeKind{
		{"pgstore", func(t *testing.T) (store, error) {
			return pgstore.Open(pgstore.Options{URL: servers.Postgres(t).URL("postgres"), Schema: rand.Text()})
		}},
		{"mysqlstore", func(t *testing.T) (store, error) {
			maria := servers.MariaDB(t)
			return mysqlstore.Open(mysqlstore.Options{URL: maria.URL(maria.Database(t))})
		}},
		{"redisstore", func(t *testing.T) (store, error) {
			return redisstore.Open(redisstore.Options{URL: servers.Redis(t).URL, Prefix: rand.Text() + ":"})
		}},
	}...)
}
