//go:build integration

package redisstore_test

import (
	"errors"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/lock/store/redisstore"
)

// While Redis loads its append-only file, INFO reports that the file is disabled. Check must
// report such a server as unavailable, and not as lacking persistence.
func TestLoadingServerIsUnavailable(t *testing.T) {
	dir, port := testenv.Dir(t), strconv.Itoa(testenv.Port(t))
	start := func() (stop func()) {
		// key-load-delay makes each command in the file take a millisecond to load.
		server := exec.Command("redis-server", "--bind", "127.0.0.1", "--port", port, "--dir", dir,
			"--appendonly", "yes", "--appendfsync", "always", "--key-load-delay", "1000")
		if err := server.Start(); err != nil {
			t.Fatal(err)
		}
		stop = func() { _, _ = server.Process.Kill(), server.Wait() }
		t.Cleanup(stop)
		return stop
	}
	stop, client := start(), raw(t, "127.0.0.1:"+port)
	testenv.Eventually(t, "Redis responds", func() bool { return client.Ping(t.Context()).Err() == nil })
	do(t, client, "EVAL", "for i = 1, 120000 do redis.call('INCR', 'n') end return 1", 0)
	stop()
	start()
	testenv.Eventually(t, "Redis is loading", func() bool { return strings.Contains(client.Info(t.Context()).Val(), "\nloading:1") })

	found, err := openWithCleanup(t, redisstore.Options{URL: "redis://127.0.0.1:" + port}).Check(t.Context())
	if !errors.Is(err, lock.ErrUnavailable) {
		t.Errorf("Check() = %v, %v; want ErrUnavailable", found, err)
	}
}
