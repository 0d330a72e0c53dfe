package proxy_test

import (
	"os"
	"testing"

	"oncegate/internal/testenv"
)

// servers are shared by all tests and started on first use.
var servers testenv.Set

func TestMain(m *testing.M) { os.Exit(servers.Run(m)) }
