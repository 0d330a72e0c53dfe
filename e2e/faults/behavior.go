package faults

import (
	"hash/fnv"
	"math/rand/v2"
	"time"
)

// Time limits for all scenarios. appLimit exceeds the sum of runLimit, maxDelay and
// maxAppPause by more than three seconds, so that the app finishes within app_limit even on
// a busy machine.
const (
	lease        = storeTimeout * 3 / 2 // the minimum that oncegate allows
	appLimit     = 7500 * time.Millisecond
	storeTimeout = time.Second
	// quickErrorWait replaces appLimit after a gateway's 502 or 503, if a sender is waiting.
	quickErrorWait = 2 * time.Second
	// workerTimeout is how long a client of the claims API waits for the app.
	workerTimeout = 2 * time.Second
	// hang is a delay that outlasts every scenario's app_limit.
	hang = appLimit + maxClockStep + 200*time.Millisecond
	// runLimit is the time after which the app abandons a run.
	runLimit = 2900 * time.Millisecond
	// spare is how long a request may take to reach the app.
	spare = appLimit - runLimit
	// maxAppPause is the longest time for which the app is paused.
	maxAppPause = 800 * time.Millisecond
	// maxDelay is the longest delay that a Wire adds.
	maxDelay = 300 * time.Millisecond
	// maxAppCut is the longest network partition between oncegate and the app. Because of
	// TCP's retransmission backoff, a request can be delayed by twice this time.
	maxAppCut = 300 * time.Millisecond
	// maxClockStep is the furthest that the store's clock is moved temporarily. Scenarios
	// that move the clock add it to app_limit. It does not limit the permanent jump
	// described at [Options.Leaps].
	maxClockStep = 2500 * time.Millisecond
)

// A Behavior describes how the app handles one attempt.
type Behavior struct {
	Name string
	// Work is how long the app works before the event takes effect. If Effect is false, the
	// app works just as long but records no effect.
	Work   time.Duration
	Effect bool
	// Linger is a delay between the end of the work and the response.
	Linger time.Duration
	// Status is the response's status code, or 0 for no response.
	Status int
	// Declined adds a Retry-After header to show that the app did no work.
	Declined bool
	// Early responds before doing the work, like a gateway that times out while its backend
	// continues.
	Early bool
	// Break ends the connection: "reset" sends a TCP reset, and "head" or "body" truncates
	// that part of the response. Empty keeps it open.
	Break string
}

// Done reports whether the app sends a complete 2xx.
func (b Behavior) Done() bool { return b.Status == 200 && b.Break == "" }

// OutlivesGatewayError reports whether the app keeps working after a gateway's 502 or 503. In
// every scenario, such an error arrives within ten seconds or not at all.
func (b Behavior) OutlivesGatewayError() bool {
	return b.Early && !b.Declined && (b.Status == 502 || b.Status == 503)
}

const ms = time.Millisecond

func good(rng *rand.Rand) Behavior {
	if rng.IntN(4) == 0 {
		return Behavior{Name: "slow", Work: between(rng, 300*ms, 800*ms), Effect: true, Status: 200}
	}
	return Behavior{Name: "ok", Work: between(rng, 2*ms, 80*ms), Effect: true, Status: 200}
}

func bad(rng *rand.Rand) Behavior {
	w := between(rng, 2*ms, 250*ms)
	all := []Behavior{
		{Name: "200 too late for a worker", Work: workerTimeout + between(rng, 100*ms, 600*ms), Effect: true, Status: 200},
		{Name: "500 before the effect", Work: w, Status: 500},
		{Name: "500 after the effect", Work: w, Effect: true, Status: 500},
		{Name: "503 from the app", Work: w, Status: 503, Declined: true},
		{Name: "429", Work: w, Status: 429, Declined: true},
		{Name: "503 while the work continues", Work: between(rng, 300*ms, 2800*ms), Effect: true, Status: 503, Early: true},
		{Name: "404 before the effect", Work: w, Status: 404},
		{Name: "404 after the effect", Work: w, Effect: true, Status: 404},
		{Name: "504 while the work continues", Work: between(rng, 300*ms, 2800*ms), Effect: true, Status: 504, Early: true},
		{Name: "502 before the effect", Work: w, Status: 502},
		{Name: "reset before the effect", Work: w, Break: "reset"},
		{Name: "reset after the effect", Work: w, Effect: true, Break: "reset"},
		{Name: "reset while the work continues", Work: between(rng, 300*ms, 2800*ms), Effect: true, Early: true, Break: "reset"},
		{Name: "truncated headers", Work: w, Effect: true, Status: 200, Break: "head"},
		{Name: "truncated body", Work: w, Effect: true, Status: 200, Break: "body"},
		{Name: "hang before the effect", Work: w, Linger: hang, Break: "reset"},
		{Name: "hang after the effect", Work: w, Effect: true, Linger: hang, Break: "reset"},
	}
	return all[rng.IntN(len(all))]
}

// BehaviorOf returns the app's behaviour for a given seed, event and attempt. The fourth and
// later attempts always succeed.
func BehaviorOf(seed int64, event string, attempt int) Behavior {
	h := fnv.New64a()
	_, _ = h.Write([]byte(event)) // it never fails
	rng := rand.New(rand.NewPCG(uint64(seed), h.Sum64()+uint64(attempt)))
	if attempt >= 4 || rng.IntN(2) == 0 {
		return good(rng)
	}
	return bad(rng)
}

func between(rng *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(rng.Int64N(int64(high-low)+1))
}
