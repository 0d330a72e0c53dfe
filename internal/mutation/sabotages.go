package mutation

// Variable names, in the environment of a binary that has the [Sabotages] built in,
// the one mistake that it makes.
const Variable = "ONCEGATE_SABOTAGE"

// What an overlay adds, for edits that make their mistake only when it is asked for.
const (
	switchFile = "lock/sabotaged.go"
	switchText = `package lock

import "os"

var sabotage = os.Getenv("` + Variable + `")

func sabotaged(name string) bool { return sabotage == name }

var _ = sabotaged
`
)

// The names of the Sabotages, and what each makes go wrong.
const (
	// UnknownIsDone settles an attempt without a known outcome as done: events
	// are acknowledged that had no effect.
	UnknownIsDone = "unknown-is-done"
	// NeverAgain holds what is unknown although the policy is retry: events are
	// lost.
	NeverAgain = "never-again"
	// HoldRuns runs what is on hold.
	HoldRuns = "hold-runs"
	// EarlyNo believes a witness's "no" while the app may still be working.
	EarlyNo = "early-no"
	// LateRenewal lets an attempt renew its claim after it was settled, which
	// turns done back into running: what comparing only the token leads to.
	// Events are lost.
	LateRenewal = "late-renewal"
	// DoneAgain runs what is done.
	DoneAgain = "done-again"
	// SameNumber gives a later attempt the number of the one before.
	SameNumber = "same-number"
	// Uncounted counts no possible second run.
	Uncounted = "uncounted"
	// BlindTakeover takes an unknown claim over although the app may still be
	// working on it.
	BlindTakeover = "blind-takeover"
	// NoGrace takes a claim over as soon as it is found lapsed and the app can't be
	// working on it, and lets who has a pending write sleep on when the store is back:
	// after an outage events run again before those who know how they ended have said it.
	NoGrace = "no-grace"
	// EmptyReplay replays the status without the body.
	EmptyReplay = "empty-replay"
	// AcceptUnstored acknowledges an event that the store has not taken.
	AcceptUnstored = "accept-unstored"
	// NoQueue runs an event whatever is before it in its object's queue.
	NoQueue = "no-queue"
)

// Sabotages are mistakes that can all be built into one binary, which makes the one
// that Variable names.
var Sabotages = []Mutation{
	{UnknownIsDone, []Edit{{"lock/attempt_settle.go",
		`	a.stop()
`, `	if sabotaged("unknown-is-done") && e.State == StateUnknown {
		e.State, e.Answer = StateDone, &Answer{Status: 200}
	}
	a.stop()
`}}},
	{NeverAgain, []Edit{{"lock/claim_decide.go",
		`if p.holds(r) {`, `if sabotaged("never-again") || p.holds(r) {`}}},
	{HoldRuns, []Edit{{"lock/claim_decide.go",
		`		if p.OnUnknown == WitnessUnknown {`, `		if p.OnUnknown == HoldUnknown && sabotaged("hold-runs") {
			return meansBegin, 0
		}
		if p.OnUnknown == WitnessUnknown {`}}},
	{EarlyNo, []Edit{{"lock/witness.go",
		`if r.RunsUntil > 0 {`, `if r.RunsUntil > 0 && !sabotaged("early-no") {`}}},
	{LateRenewal, []Edit{{"lock/attempt.go",
		`	a.endRenews()
`, `	if sabotaged("late-renewal") {
		a.mu.lock()
		return
	}
	a.endRenews()
`}}},
	{DoneAgain, []Edit{{"lock/claim_decide.go",
		`		return meansReplay, 0`, `		if sabotaged("done-again") {
			return meansBegin, 0
		}
		return meansReplay, 0`}}},
	{SameNumber, []Edit{{"lock/claim_decide.go",
		`	next.Mark = r.Mark & markDecisions
`, `	if sabotaged("same-number") {
		next.Attempt = max(1, r.Attempt)
	}
	next.Mark = r.Mark & markDecisions
`}}},
	{Uncounted, []Edit{{"lock/attempt.go",
		`	if a.SecondRun() {`, `	if a.SecondRun() && !sabotaged("uncounted") {`}}},
	{BlindTakeover, []Edit{{"lock/claim_decide.go",
		"return meansHeld, 0\n\t\t}\n\t\tif r.RunsUntil > 0 {", "return meansHeld, 0\n\t\t}\n\t\tif r.RunsUntil > 0 && !sabotaged(\"blind-takeover\") {"}}},
	{NoGrace, []Edit{
		{"lock/claim.go", `&& !holderSilent(&c.rec) {`, `&& !holderSilent(&c.rec) || sabotaged("no-grace") {`},
		{"lock/claim_decide.go", `	next.RunsUntil = max(next.RunsUntil, grace)
`, `	if !sabotaged("no-grace") {
		next.RunsUntil = max(next.RunsUntil, grace)
	}
`},
		{"lock/pending_loop.go", `			o.proofsFirst()
		case <-o.ctx.Done():`, `			if sabotaged("no-grace") {
				continue
			}
			o.proofsFirst()
		case <-o.ctx.Done():`},
		{"lock/pending_loop.go", `			pause = min(pause*2, mostFlushPause)
`, `			pause = min(pause*2, mostFlushPause)
			if sabotaged("no-grace") {
				pause = 20 * mostFlushPause
			}
`},
	}},
	{AcceptUnstored, []Edit{{"lock/inbox_accept.go",
		`			d = unavailable(err)
`, `			if d = unavailable(err); sabotaged("accept-unstored") {
				d = Decision{Verdict: Accepted}
			}
`}}},
	{NoQueue, []Edit{
		{"lock/inbox_arrival.go", `if applied && position > 0 {`, `if applied && position > 0 && !sabotaged("no-queue") {`},
		{"lock/inbox_arrival.go", `if position <= 0 {`, `if position <= 0 || sabotaged("no-queue") {`},
	}},
	{EmptyReplay, []Edit{{"lock/record_response.go",
		`Body: body}
`, `Body: body}
	if sabotaged("empty-replay") {
		a.Body = nil
	}
`}}},
}
