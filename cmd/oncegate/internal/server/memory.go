package server

import (
	"log/slog"
	"math"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// limitMemory sets Go's soft memory limit to 90% of the cgroup limit, so that the garbage
// collector reacts before the kernel kills the process. It reports whether it set a limit.
// GOMEMLIMIT takes precedence.
func limitMemory(env []string, log *slog.Logger) bool {
	if isSet(env, "GOMEMLIMIT") {
		return false
	}
	limit, err := memlimit.FromCgroup()
	if err != nil { // no limit, or no cgroup support
		log.Debug("no memory limit", "reason", err)
		return false
	}
	if limit == 0 || limit > math.MaxInt64 {
		return false
	}
	nineTenths := int64(limit / 10 * 9)
	debug.SetMemoryLimit(nineTenths)
	log.Debug("memory limit", "bytes", nineTenths)
	return true
}

// availableMemory returns how many bytes the process may use, or 0 if there is no limit.
func availableMemory(env []string) int64 {
	if limit := debug.SetMemoryLimit(-1); isSet(env, "GOMEMLIMIT") && limit < math.MaxInt64/2 {
		return limit + limit/9
	}
	limit, err := memlimit.FromCgroup()
	if err != nil || limit > math.MaxInt64 { // limitMemory logs why
		return 0
	}
	return int64(limit)
}

func isSet(env []string, name string) bool {
	return slices.ContainsFunc(env, func(line string) bool { return strings.HasPrefix(line, name+"=") })
}
