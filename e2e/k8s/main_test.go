package k8s

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"oncegate/internal/testenv"
)

// root is the relative path of the repository root.
const root = "../.."

var whole = flag.Bool("whole", false, "also build the image a second time, and for arm64")

// scratch is a temporary directory shared by all tests.
var scratch string

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "kubectl" {
		os.Exit(kubectl(os.Args[1:]))
	}
	os.Exit(func() int {
		var err error
		if scratch, err = os.MkdirTemp("", "once-k8s-"); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(scratch)
		return testenv.Main(m)
	}())
}

// builtOnce builds oncegate as the Dockerfile does and returns its path.
var builtOnce = sync.OnceValues(func() (string, error) {
	path := filepath.Join(scratch, "oncegate")
	cmd := exec.Command("sh", "scripts/build", path)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("scripts/build: %w\n%s", err, out)
	}
	return path, nil
})
