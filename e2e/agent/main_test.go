package agent

import (
	"flag"
	"fmt"
	"os"
	"sync/atomic"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var (
	whole = flag.Bool("whole", false, "run every combination of database, web server and kill point")

	binary  harness.Binary
	servers testenv.Set

	// phpKills is the number of PHP processes that the tests have killed, including in controls.
	phpKills atomic.Int64
)

func TestMain(m *testing.M) {
	status := binary.Run(m, servers.Run)
	if *whole {
		fmt.Printf("PHP was killed %d times\n", phpKills.Load())
	}
	os.Exit(status)
}
