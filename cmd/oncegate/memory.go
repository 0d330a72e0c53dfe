package main

import (
	"context"
	"log/slog"
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// limitMemory lets the garbage collector work harder before the kernel kills the
// process: at nine tenths of what its control group may use, and reports whether it
// did. GOMEMLIMIT in the environment goes first.
func limitMemory(env []string, log *slog.Logger) bool {
	if isSet(env, "GOMEMLIMIT") {
		return false
	}
	limit, err := memlimit.FromCgroup()
	if err != nil { // there is none, or nobody can tell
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

// availableMemory returns how many bytes the process may use; 0 where nothing limits it.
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

// headroom is how much garbage may gather between two collections, in bytes, where the heap
// is smaller: one of a few megabytes would be collected fifty times a second. A fixed GOGC
// would multiply a large heap too, and with it what strangers can make a process hold.
const headroom = 32 << 20

// smallHeapLimit bounds the heap's objects while GOGC is raised, where memory has no other limit.
// The percentage is set some time after a collection: a heap that has just grown tenfold would
// be multiplied by that of the small one.
const smallHeapLimit = 7 * headroom / 2

// keepHeadroom sets the collector's percentage anew after each collection, until ctx is over.
// Limit is the memory's, which takes precedence; math.MaxInt64: none.
func keepHeadroom(ctx context.Context, limit int64) {
	runtime.AddCleanup(new(*byte), func(ctx context.Context) {
		now := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/gogc:percent"}}
		metrics.Read(now)
		percent := uint64(100)
		if ctx.Err() == nil {
			percent = gcPercent(now[0].Value.Uint64() + now[1].Value.Uint64())
			defer keepHeadroom(ctx, limit)
		}
		if percent != now[2].Value.Uint64() { // setting these stops the world
			debug.SetMemoryLimit(limitAt(percent, limit, overhead()))
			debug.SetGCPercent(int(percent))
		}
	}, ctx)
}

// limitAt returns the memory's limit that goes with a percentage.
func limitAt(percent uint64, limit, overhead int64) int64 {
	if limit == math.MaxInt64 && percent > 100 {
		return smallHeapLimit + overhead
	}
	return limit
}

// overhead is what counts against the memory's limit beside objects, and can't be given back:
// stacks, the runtime's tables, and the holes that a rush has left. In bytes.
func overhead() int64 {
	const class = "/memory/classes/"
	m := []metrics.Sample{{Name: class + "total:bytes"}, {Name: class + "heap/objects:bytes"}, {Name: class + "heap/free:bytes"}, {Name: class + "heap/released:bytes"}}
	metrics.Read(m)
	return int64(m[0].Value.Uint64() - m[1].Value.Uint64() - m[2].Value.Uint64() - m[3].Value.Uint64())
}

// gcPercent returns GOGC for a heap of so many bytes, which Go takes for 4 MiB at least.
func gcPercent(live uint64) uint64 { return max(100, 50*(2*headroom/max(live, 4<<20))) }
