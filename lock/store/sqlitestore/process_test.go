package sqlitestore_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/sqlitestore"
	"oncegate/lock/store/storetest"
)

const fileVariable = "SQLITELOCK_TEST_FILE"

// TestMain lets TestProcesses use the test binary as a child process. If the environment
// variable named by fileVariable is set, the binary increments a counter in that database
// instead of running tests.
func TestMain(m *testing.M) {
	if path := os.Getenv(fileVariable); path != "" {
		if err := count(path); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	m.Run()
}

// count increments a record's Deliveries forever, and prints a line after each successful
// increment.
func count(path string) error {
	s := sqlitestore.Open(path, sqlitestore.Options{})
	k := storetest.Begin("counter").Next.Key
	for {
		records, err := s.Read(context.Background(), []lock.Key{k})
		if err != nil {
			return err
		}
		c := lock.Change{Expect: records[0].Version, Next: records[0]}
		c.Next.Version = lock.NewVersion()
		c.Next.Deliveries++
		results, err := s.Apply(context.Background(), []lock.Change{c})
		if err != nil {
			return err
		}
		if results[0].Applied(c) {
			fmt.Println("counted")
		}
	}
}

// Several processes increment a counter in one file and are killed at arbitrary points. No
// reported increment may be lost.
func TestProcesses(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims.db")
	s := open(t, path, sqlitestore.Options{})
	c := storetest.Begin("counter")
	if err := apply(s, c); err != nil {
		t.Fatal(err)
	}
	const processes, enough = 4, 30
	var reported atomic.Int64
	var wg sync.WaitGroup
	for range processes {
		cmd := exec.CommandContext(t.Context(), os.Args[0])
		cmd.Env = append(os.Environ(), fileVariable+"="+path)
		cmd.Stderr = os.Stderr
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		wg.Go(func() {
			n := int64(0)
			for lines := bufio.NewScanner(out); lines.Scan(); n++ {
				if n == enough {
					cmd.Process.Kill()
				}
			}
			if err := cmd.Wait(); n < enough {
				t.Errorf("a process ended after %d counts: %v", n, err)
			}
			reported.Add(n)
		})
	}
	wg.Wait()
	records, err := s.Read(t.Context(), []lock.Key{c.Next.Key})
	if err != nil {
		t.Fatal(err)
	}
	counter, acknowledged := int64(records[0].Deliveries), reported.Load()
	if counter < acknowledged || counter > acknowledged+processes {
		t.Fatalf("the processes reported %d increments, but the counter is %d", acknowledged, counter)
	}
}
