package queue

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// java returns a command that runs Java with the libraries of a server that scripts/download-jars
// knows. The options favour a quick start and little memory.
func java(t *testing.T, server string, args ...string) testenv.Command {
	download := exec.Command("../../scripts/download-jars", server)
	download.Stderr = os.Stderr
	classPath, err := download.Output()
	check(t, err)
	options := []string{
		"-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", strings.TrimSpace(string(classPath)),
	}
	return testenv.Command{Name: server, Path: "java", Args: slices.Concat(options, args), StopSignal: syscall.SIGKILL, StartTimeout: 5 * time.Minute}
}

// runJava runs a program with Kafka's libraries and waits for it to succeed.
func runJava(t *testing.T, args ...string) {
	t.Helper()
	if status := testenv.Run(t, java(t, "kafka", args...)).Wait(t, 5*time.Minute); status != 0 {
		t.Fatalf("%s exited with status %d", args[0], status)
	}
}
