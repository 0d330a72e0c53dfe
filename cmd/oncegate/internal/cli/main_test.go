package cli

import (
	"os"
	"testing"

	"oncegate/internal/testenv"
)

var testServers testenv.Set

func TestMain(m *testing.M) { os.Exit(testServers.Run(m)) }
