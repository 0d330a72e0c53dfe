package configfile

import (
	"os"
	"testing"

	"oncegate/internal/testenv"
)

func TestMain(m *testing.M) { os.Exit(testenv.Main(m)) }
