//go:build integration

package mysqlstore_test

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/mysqlstore"
	"oncegate/lock/store/storetest"
)

// No suite runs Vitess. These tests check on MariaDB that the store sends what Vitess needs.

func TestSelectLimitFitsASignedInteger(t *testing.T) {
	server := servers.MariaDB(t)
	s := openWithCleanup(t, mysqlstore.Options{URL: server.URL(server.Database(t))})
	if err := s.Pool().QueryRowContext(t.Context(), "SELECT @@sql_select_limit").Scan(new(int64)); err != nil {
		t.Error(err)
	}
}

func TestReadAsksNotToBeConsolidated(t *testing.T) {
	server := servers.MariaDB(t)
	proxy := storetest.NewProxy(t, server.Addr)
	url := strings.Replace(server.URL(server.Database(t)), server.Addr, proxy.Addr, 1)
	s := openWithCleanup(t, mysqlstore.Options{URL: url})
	claim := storetest.Begin("event")
	storetest.MustApply(t, s, claim)

	const want = "SELECT /*vt+ CONSOLIDATOR=disabled */"
	var sent atomic.Bool
	proxy.Watch(func(request []byte) {
		if bytes.Contains(request, []byte(want)) {
			sent.Store(true)
		}
	})
	if _, err := s.Read(t.Context(), []lock.Key{claim.Next.Key}); err != nil {
		t.Fatal(err)
	}
	if !sent.Load() {
		t.Errorf("the read sent no statement that begins with %q", want)
	}
}
