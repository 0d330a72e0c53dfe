package proxy_test

import (
	"path/filepath"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/lock/store/sqlitestore"
)

type store interface {
	lock.Store
	lock.Catalog
}

type storeKind struct {
	name string
	open func(*testing.T) (store, error)
}

// storeKinds lists the stores to test. The integration build tag adds those that need a server.
var storeKinds = []storeKind{
	{"memstore", func(*testing.T) (store, error) { return memstore.New(), nil }},
	{"sqlitestore", func(t *testing.T) (store, error) {
		return sqlitestore.Open(filepath.Join(t.TempDir(), "claims.db"), sqlitestore.Options{}), nil
	}},
}

// onStores runs a test on each kind of store. Every call to open returns an empty store.
func onStores(t *testing.T, test func(t *testing.T, open func(*testing.T) store)) {
	for _, kind := range storeKinds {
		t.Run(kind.name, func(t *testing.T) {
			test(t, func(t *testing.T) store {
				s, err := kind.open(t)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() {
					if err := s.Close(); err != nil {
						t.Error(err)
					}
				})
				// Create the tables now, so that this does not count against store_timeout.
				if _, err := s.Count(t.Context(), "shop"); err != nil {
					t.Fatal(err)
				}
				return s
			})
		})
	}
}
