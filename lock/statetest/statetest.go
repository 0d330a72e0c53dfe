// Package statetest checks the records that a test writes against the table of states in
// docs/internals/protocol.md. It reads the table from that page, so the page cannot go out of date.
package statetest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/memstore"
)

// page is the path of the page with the table, relative to the module's root.
const page = "docs/internals/protocol.md"

// NewStore returns an empty memory store. When the test ends, it fails if the store or one of its
// siblings has saved a record that the table does not allow.
func NewStore(t testing.TB) *memstore.Store {
	t.Helper()
	allowed, err := readTable()
	if err != nil {
		t.Fatalf("read the table of states in %s: %v", page, err)
	}

	// A background write may arrive after the test has ended, when t must not be used any more.
	var mu sync.Mutex // guards violations
	var violations []string
	store := memstore.New()
	store.OnWrite(func(r *lock.Record) {
		err := allowed.check(r)
		if err == nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		if !slices.Contains(violations, err.Error()) {
			violations = append(violations, err.Error())
		}
	})
	t.Cleanup(func() {
		mu.Lock()
		defer mu.Unlock()
		for _, violation := range violations {
			t.Errorf("the test wrote a record that the table of states in %s does not allow: %s", page, violation)
		}
	})
	return store
}

// startDir is the directory of the package under test. A test may change the working directory.
var startDir, errStartDir = os.Getwd()

var readTable = sync.OnceValues(func() (table, error) {
	root, err := moduleRoot()
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		return nil, err
	}
	return parseTable(string(text))
})

func moduleRoot() (string, error) {
	if errStartDir != nil {
		return "", errStartDir
	}
	for dir := startDir; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); !errors.Is(err, os.ErrNotExist) {
			return dir, err
		}
	}
	return "", fmt.Errorf("%s is not inside a module", startDir)
}
