package traffic

import (
	"os"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var binary harness.Binary

func TestMain(m *testing.M) { os.Exit(binary.Run(m, testenv.Main)) }
