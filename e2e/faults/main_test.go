package faults_test

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"oncegate/e2e/faults"
	"oncegate/e2e/harness"
	"oncegate/internal/mutation"
	"oncegate/internal/testenv"
)

var (
	whole = flag.Bool("whole", false, "look for every deliberate bug, and run TestOutage on every store")

	binary  harness.Binary
	wrong   = harness.Binary{Mutations: mutation.Sabotages}
	servers testenv.Set
)

func TestMain(m *testing.M) {
	if is, err := faults.RunApp(); is {
		fmt.Fprintln(os.Stderr, "app:", err)
		os.Exit(1)
	}
	flag.BoolVar(&binary.Race, "oncegate.race", false, "build oncegate with the race detector")
	os.Exit(binary.Run(m, func(m *testing.M) int { return wrong.Run(m, servers.Run) }))
}
