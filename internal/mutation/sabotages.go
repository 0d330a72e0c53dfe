package mutation

// Variable is the environment variable that selects which of the [Sabotages] is active.
const Variable = "ONCEGATE_SABOTAGE"

// switchPackages are the directories to which every overlay adds a file with switchText.
var switchPackages = []string{"engine", "lock", "lock/inbox", "lock/journal", "lock/store/sqlitestore"}

// switchText lets an edit check whether it is active. The verb is the package's name.
const switchText = `package %s

import "os"

var sabotage = os.Getenv("` + Variable + `")

func sabotaged(name string) bool { return sabotage == name }

var _ = sabotaged
`

// These are the names of the [Sabotages].
const (
	// UnknownIsDone marks an unknown outcome as done, so events are acknowledged without an
	// effect.
	UnknownIsDone = "unknown-is-done"
	// NeverAgain holds unknown events even under the retry policy.
	NeverAgain = "never-again"
	// HoldRuns runs held events.
	HoldRuns = "hold-runs"
	// RetryReleases releases a held or done event if an operator's retry has no effect.
	RetryReleases = "retry-releases"
	// ChangingName gives each attempt at an event another Oncegate-Event header.
	ChangingName = "changing-name"
	// LateRenewal keeps renewing a settled claim, which turns it from done back into
	// running.
	LateRenewal = "late-renewal"
	// DoneAgain runs events that are already done.
	DoneAgain = "done-again"
	// SameNumber gives a retry the same number as the previous attempt.
	SameNumber = "same-number"
	// Uncounted omits possible second runs from the metric.
	Uncounted = "uncounted"
	// BlindTakeover takes an unknown claim over although the app may still be
	// working on it.
	BlindTakeover = "blind-takeover"
	// NoGrace removes the grace period and delays pending writes. After a store outage,
	// events then run again before their saved outcomes reach the store.
	NoGrace = "no-grace"
	// EmptyReplay replays the status without the body.
	EmptyReplay = "empty-replay"
	// AcceptUnstored acknowledges an event that was not stored.
	AcceptUnstored = "accept-unstored"
	// NoQueue runs an event before earlier events for the same object.
	NoQueue = "no-queue"
	// NoSync stops SQLite and the journal from syncing each write to the disk.
	NoSync = "no-sync"
)

// Sabotages lists bugs that can all be built into one binary. [Variable] selects one at run
// time.
var Sabotages = []Mutation{
	{UnknownIsDone, []Edit{{"lock/settle.go",
		"\ta.stop()\n", "\tif sabotaged(\"unknown-is-done\") && o.State == StateUnknown {\n\t\to.State, o.Response = StateDone, &Response{Status: 200}\n\t}\n\ta.stop()\n"}}},
	{NeverAgain, []Edit{{"lock/decide.go",
		`if p.Holds(r) {`, `if sabotaged("never-again") || p.Holds(r) {`}}},
	{HoldRuns, []Edit{{"lock/decide.go",
		"case StateUnknown:\n", "case StateUnknown:\n\t\tif p.OnUnknown == HoldUnknown && sabotaged(\"hold-runs\") {\n\t\t\treturn meansBegin, 0\n\t\t}\n"}}},
	{RetryReleases, []Edit{{"lock/settle.go",
		`if a.restores(c, o) {`, `if a.restores(c, o) && !sabotaged("retry-releases") {`}}},
	{ChangingName, []Edit{{"engine/batch.go",
		`eventName(scope, v.Keys[0])}`, `eventName(scope, v.Keys[0]) + map[bool]string{true: strconv.Itoa(a.Number())}[sabotaged("changing-name")]}`}}},
	{LateRenewal, []Edit{{"lock/attempt.go",
		"\ta.stopRenewing()\n", "\tif sabotaged(\"late-renewal\") {\n\t\ta.mu.lock()\n\t\treturn\n\t}\n\ta.stopRenewing()\n"}}},
	{DoneAgain, []Edit{{"lock/decide.go",
		`		return meansReplay, 0`, "\t\tif sabotaged(\"done-again\") {\n\t\t\treturn meansBegin, 0\n\t\t}\n\t\treturn meansReplay, 0"}}},
	{SameNumber, []Edit{{"lock/decide.go",
		"\tif r.State != StateTombstone {\n", "\tif sabotaged(\"same-number\") {\n\t\tnext.Attempt = max(1, r.Attempt)\n\t}\n\tif r.State != StateTombstone {\n"}}},
	{Uncounted, []Edit{{"lock/attempt.go",
		`(*acquiredClaim).mayHaveRun); i >= 0 {`, `(*acquiredClaim).mayHaveRun); i >= 0 && !sabotaged("uncounted") {`}}},
	{BlindTakeover, []Edit{{"lock/decide.go",
		"return meansHeld, 0\n\t\t}\n\t\tif r.MayRunFor > 0 {", "return meansHeld, 0\n\t\t}\n\t\tif r.MayRunFor > 0 && !sabotaged(\"blind-takeover\") {"}}},
	{NoGrace, []Edit{{"lock/contact.go",
		`if !p.holderSilent(r) {`, `if !p.holderSilent(r) || sabotaged("no-grace") {`}, {"lock/decide.go",
		"\tnext.MayRunFor = max(next.MayRunFor, grace)\n", "\tif !sabotaged(\"no-grace\") {\n\t\tnext.MayRunFor = max(next.MayRunFor, grace)\n\t}\n"}, {"lock/pending.go",
		"\t\t\tp.doneFirst()\n\t\tcase <-p.ctx.Done():", "\t\t\tif sabotaged(\"no-grace\") {\n\t\t\t\tcontinue\n\t\t\t}\n\t\t\tp.doneFirst()\n\t\tcase <-p.ctx.Done():"}, {"lock/pending.go",
		"\t\t\tpause = min(pause*2, maxFlushPause)\n", "\t\t\tpause = min(pause*2, maxFlushPause)\n\t\t\tif sabotaged(\"no-grace\") {\n\t\t\t\tpause = time.Minute\n\t\t\t}\n"}}},
	{AcceptUnstored, []Edit{{"lock/inbox/accept.go",
		"\t\t\td = lock.UnavailableDecision(err)\n", "\t\t\tif d = lock.UnavailableDecision(err); sabotaged(\"accept-unstored\") {\n\t\t\t\td = lock.Decision{Verdict: lock.Accepted}\n\t\t\t}\n"}}},
	{NoQueue, []Edit{{"lock/inbox/queue.go",
		`if applied && position > 0 && !delayed && !q.id.Lenient() {`, `if applied && position > 0 && !delayed && !q.id.Lenient() && !sabotaged("no-queue") {`}, {"lock/inbox/due.go",
		`if position <= 0 {`, `if position <= 0 || sabotaged("no-queue") {`}}},
	{NoSync, []Edit{{"lock/store/sqlitestore/connect.go",
		`"synchronous(FULL)"`, `map[bool]string{false: "synchronous(FULL)", true: "synchronous(NORMAL)"}[sabotaged("no-sync")]`}, {"lock/journal/file.go",
		"\terr := file.Sync()\n", "\tif sabotaged(\"no-sync\") {\n\t\treturn nil\n\t}\n\terr := file.Sync()\n"}}},
	{EmptyReplay, []Edit{{"lock/response.go",
		"Body: body}\n", "Body: body}\n\tif sabotaged(\"empty-replay\") {\n\t\tr.Body = nil\n\t}\n"}}},
}
