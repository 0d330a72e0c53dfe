package server

import (
	"log/slog"
	"math"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// ballast makes the garbage collector run less often. Go collects whenever the heap has doubled,
// and the usual heap is so small that this happens many times a second under load. A higher
// GOGC would also multiply a large heap, while the ballast adds at most its own size in garbage.
// Its pages are never touched, so they are not resident.
var ballast = make([]byte, 16<<20)

// limitMemory sets Go's soft memory limit to two thirds of the cgroup limit, so that the
// garbage collector reacts before the kernel kills the process. The rest is for memory that Go
// does not count: the kernel's socket buffers and SQLite's caches. GOMEMLIMIT takes precedence.
func limitMemory(env []string, log *slog.Logger) {
	if isSet(env, "GOMEMLIMIT") {
		ballast = nil // it would count towards the user's limit
		return
	}
	limit, err := memlimit.FromCgroup()
	if err != nil { // no limit, or no cgroup support
		log.Debug("no memory limit", "reason", err)
		return
	}
	if limit == 0 || limit > math.MaxInt64 {
		return
	}
	soft := int64(limit/3*2) + int64(len(ballast)) // Go counts the ballast, but the kernel does not
	debug.SetMemoryLimit(soft)
	log.Debug("memory limit", "bytes", soft)
}

func isSet(env []string, name string) bool {
	return slices.ContainsFunc(env, func(line string) bool { return strings.HasPrefix(line, name+"=") })
}
