package setup

import (
	"os"
	"testing"

	"oncegate/internal/testenv"
)

var (
	hostPath = os.Getenv("PATH")
	// integration reports whether the tests were built with that tag.
	integration bool
)

func TestMain(m *testing.M) {
	if !integration {
		// Each plan would start the machine's PHP, only to find that the app is not a real one.
		os.Unsetenv("PATH")
	}
	os.Exit(testenv.Main(m))
}
