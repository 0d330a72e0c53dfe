package faults

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"oncegate/admin"
)

// at returns the time n milliseconds into a test history.
func at(n int) time.Time { return time.Unix(1000, int64(n)*int64(time.Millisecond)) }

// testSeed is the seed for BehaviorOf in the records that these tests build by hand.
const testSeed = 1

func successfulEvent(t *testing.T) string {
	t.Helper()
	for i := range 100 {
		name := fmt.Sprintf("evt_%d", i)
		if BehaviorOf(testSeed, name, 1).Done() {
			return name
		}
	}
	t.Fatal("found no event whose first attempt succeeds")
	return ""
}

func run(event string, attempt, from int) *Run {
	return &Run{ID: fmt.Sprint(attempt, from), Event: event, Attempt: attempt, Began: at(from), Effect: at(from + 50), Ended: at(from + 60)}
}

func okDelivery(r *Run, result string, when int) *Delivery {
	return &Delivery{Event: r.Event, Sent: at(0), Finished: at(when), Status: 200, Result: result, Body: []byte(receipt(r.ID))}
}

// A checkCase is an input for Check and the violations that Check must report.
type checkCase struct {
	record Record
	want   []Invariant
}

func histories(e string) map[string]checkCase {
	one, two := run(e, 1, 100), run(e, 2, 5000)
	broken := []Fault{{What: "it", Gate: 0, From: at(90), To: at(4000), Excuses: Death}}
	empty := okDelivery(one, "replay", 300)
	empty.Body = nil
	other := okDelivery(two, "replay", 6000)
	answered := []*Delivery{okDelivery(two, "fresh", 5100)}
	account := func(event admin.Event, repeat bool) Record {
		a := Account{Events: map[string]admin.Event{e: event}, Repeats: map[string]bool{e: repeat}}
		return Record{Policy: Retry, Runs: []*Run{one, two}, Faults: broken, Deliveries: answered, Accounts: []Account{a}}
	}
	afterBatch := func(runs int, line LogLine) Record {
		r := account(admin.Event{Runs: runs, RunsAtLeast: true}, true)
		r.Log = []LogLine{announced(e, "expired"), line}
		return r
	}
	lostBatch := LogLine{Event: e, Repeats: 1, Error: "broken"}
	return map[string]checkCase{
		"a lower bound of the runs":  {account(admin.Event{Runs: 1, RunsAtLeast: true}, true), nil},
		"too few runs are reported":  {account(admin.Event{Runs: 1}, true), []Invariant{RunsReported}},
		"too many runs are reported": {account(admin.Event{Runs: 3, RunsAtLeast: true}, true), []Invariant{RunsReported}},
		"a lost batch is one run":    {afterBatch(3, lostBatch), nil},
		"a lost batch is two runs":   {afterBatch(4, lostBatch), []Invariant{RunsReported}},
		"a refused batch is a run":   {afterBatch(3, LogLine{Event: e, Repeats: 1, Error: "refused"}), []Invariant{RunsReported}},
		"a split batch is a run":     {afterBatch(3, LogLine{Event: e, Error: "broken"}), []Invariant{RunsReported}},
		"another batch is a run":     {afterBatch(3, LogLine{Event: "evt_999", Repeats: 1, Error: "broken"}), []Invariant{RunsReported}},
		"a repeat is hidden":         {account(admin.Event{Runs: 2}, false), []Invariant{RepeatsListed}},
		"all is well":                {Record{Runs: []*Run{one}, Deliveries: []*Delivery{okDelivery(one, "fresh", 200), okDelivery(one, "replay", 300)}}, nil},
		"a second run with a reason": {Record{
			Policy: Retry, Runs: []*Run{one, two}, Faults: broken, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100), other},
		}, nil},
		"acknowledged before the effect": {Record{Runs: []*Run{one}, Deliveries: []*Delivery{okDelivery(one, "fresh", 120)}}, []Invariant{NoFalseAck}},
		"never acknowledged":             {Record{Runs: []*Run{one}, Deliveries: []*Delivery{{Event: e, Status: 503}}}, []Invariant{NoneLost}},
		"two effects under hold": {Record{
			Policy: Hold, Runs: []*Run{one, two}, Faults: broken, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100)},
		}, []Invariant{OneEffect}},
		"a forged event runs": {Record{
			Runs: []*Run{one, {ID: "x", Event: "evt_forged", Attempt: 1, Began: at(1)}}, Deliveries: []*Delivery{okDelivery(one, "fresh", 200)},
		}, []Invariant{NoForgery}},
		"a forged request gets a 2xx": {Record{Runs: []*Run{one}, Deliveries: []*Delivery{okDelivery(one, "fresh", 200)}, ForgedOK: 1}, []Invariant{NoForgery}},
		"two runs with one number": {Record{
			Policy: Retry, Runs: []*Run{one, run(e, 1, 5000)}, Faults: broken, Deliveries: []*Delivery{okDelivery(one, "fresh", 200)},
		}, []Invariant{Numbered}},
		"overlapping runs before a clock leap": {Record{
			Policy: Retry, Runs: []*Run{one, run(e, 2, 130)}, Faults: broken, Deliveries: []*Delivery{okDelivery(one, "fresh", 200)},
			Moves: []Move{{From: at(140), To: at(141), By: time.Minute, Leap: true}},
		}, []Invariant{NoOverlap}},
		"two runs at once": {Record{
			Policy: Retry, Runs: []*Run{one, run(e, 2, 130)}, Faults: broken, Deliveries: []*Delivery{okDelivery(one, "fresh", 200)},
		}, []Invariant{NoOverlap}},
		"a run overlaps one that ended when the app died": {Record{
			Policy: Retry, Runs: []*Run{{ID: "x", Event: e, Attempt: 1, Began: at(100)}, run(e, 2, 130)}, AppDied: []time.Time{at(50), at(140)},
			Deliveries: []*Delivery{okDelivery(run(e, 2, 130), "fresh", 200)},
		}, []Invariant{NoOverlap}},
		"a replay without its body": {Record{Policy: Retry, Runs: []*Run{one}, Deliveries: []*Delivery{okDelivery(one, "fresh", 200), empty}}, []Invariant{SameReplays}},
		"two replays that differ": {Record{
			Policy: Retry, Runs: []*Run{one, two}, Faults: broken, Deliveries: []*Delivery{okDelivery(one, "replay", 300), other},
		}, []Invariant{SameReplays}},
		"a second run that nobody counted": {Record{
			Policy: Retry, Runs: []*Run{one, two}, Faults: broken, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100)},
			Incarnations: []*Incarnation{{From: at(0), Counted: []Count{{At: at(6000), N: 0}}}},
		}, []Invariant{Counted}},
		"a second run that its gate counted": {Record{
			Policy: Retry, Runs: []*Run{one, two}, Faults: broken, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100)},
			Incarnations: []*Incarnation{{From: at(0), Counted: []Count{{At: at(4000), N: 0}, {At: at(6000), N: 1}}}},
		}, nil},
	}
}

func TestCheck(t *testing.T) {
	e := successfulEvent(t)
	all := histories(e)
	maps.Copy(all, secondRuns(e))
	maps.Copy(all, loggedCauses(e))
	for name, c := range all {
		t.Run(name, func(t *testing.T) {
			c.record.Seed, c.record.Events = testSeed, []string{e}
			if c.record.Log == nil {
				c.record.Log = []LogLine{announced(e, "expired")}
			}
			var got []Invariant
			for _, v := range Check(&c.record) {
				got = append(got, v.Invariant)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("found %q, want %q", got, c.want)
			}
		})
	}
}

// eventWith returns an event whose first attempt has the named behaviour.
func eventWith(t *testing.T, behavior string) string {
	t.Helper()
	for i := range 1000 {
		if name := fmt.Sprintf("evt_%d", i); BehaviorOf(testSeed, name, 1).Name == behavior {
			return name
		}
	}
	t.Fatalf("found no event with the behaviour %q", behavior)
	return ""
}

func TestOnlyAQuickGatewayErrorExcusesAnOverlap(t *testing.T) {
	const gatewayError = "503 while the work continues"
	step := []Move{{From: at(500), To: at(501), By: time.Second}}
	for name, c := range map[string]struct {
		behavior string
		next     int // when the second run begins, in milliseconds
		record   Record
		excused  bool
	}{
		"after two seconds":         {gatewayError, 2100, Record{}, true},
		"too soon":                  {gatewayError, 1900, Record{}, false},
		"after a clock step":        {gatewayError, 1100, Record{Moves: step}, true},
		"too soon despite a step":   {gatewayError, 900, Record{Moves: step}, false},
		"in an inbox":               {gatewayError, 2100, Record{Inbox: Ordered}, false},
		"in a queue worker":         {gatewayError, 2100, Record{Workers: true}, false},
		"after a 504":               {"504 while the work continues", 2100, Record{}, false},
		"after a broken connection": {"reset while the work continues", 2100, Record{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			e := eventWith(t, c.behavior)
			slow := &Run{ID: "slow", Event: e, Attempt: 1, Began: at(0), Effect: at(2700), Ended: at(2710)}
			c.record.Seed = testSeed
			c.record.Events = []string{e}
			c.record.Runs = []*Run{slow, run(e, 2, c.next)}
			found := Check(&c.record)
			overlaps := slices.ContainsFunc(found, func(v Violation) bool { return v.Invariant == NoOverlap })
			if overlaps == c.excused {
				t.Errorf("found %v; want the overlap to be excused: %v", found, c.excused)
			}
		})
	}
}

// secondRuns returns test cases in which a successful event runs again. They test which
// faults Check accepts as a reason.
func secondRuns(e string) map[string]checkCase {
	one, two := run(e, 1, 100), run(e, 2, 5000)
	return map[string]checkCase{
		"the other gate died": {Record{
			Policy: Retry, Runs: []*Run{one, two}, Faults: []Fault{{Gate: 1, From: at(90), To: at(4000), Excuses: Death}}, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100)},
		}, []Invariant{Justified}},
		"the store was down for all gates": {Record{
			Policy: Retry, Runs: []*Run{one, two}, Faults: []Fault{{What: pauseStore, Gate: -1, From: at(120), To: at(4990)}}, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100)},
		}, []Invariant{Justified}},
		"the lease holder reconnected in time": {Record{
			Policy: Retry, Runs: []*Run{one, two}, Faults: []Fault{{Gate: 0, From: at(120), To: at(1400), Excuses: CutOff}}, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100)},
		}, []Invariant{Justified}},
		"the lease holder was cut off until the takeover": {Record{
			Policy: Retry, Runs: []*Run{one, two}, Faults: []Fault{{Gate: 0, From: at(120), To: at(4900), Excuses: CutOff}}, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100)},
		}, nil},
		"the other gate was cut off": {Record{
			Policy: Retry, Runs: []*Run{one, two}, Faults: []Fault{{Gate: 1, From: at(120), To: at(4900), Excuses: CutOff}}, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100)},
		}, []Invariant{Justified}},
		"the store's clock was off": {Record{
			Policy: Retry, Runs: []*Run{one, two}, Faults: []Fault{{Gate: -1, From: at(90), To: at(4000)}},
			Moves: []Move{{From: at(120), To: at(121), By: time.Second}}, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100)},
		}, []Invariant{Justified}},
		"the store's clock leapt during the run": {Record{
			Policy: Retry, Runs: []*Run{one, run(e, 2, 130)}, Deliveries: []*Delivery{okDelivery(one, "fresh", 200)},
			Moves: []Move{{From: at(120), To: at(121), By: time.Minute, Leap: true}},
		}, nil},
		"the store's clock leapt after the run": {Record{
			Policy: Retry, Runs: []*Run{one, two}, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100)},
			Moves: []Move{{From: at(3000), To: at(3001), By: time.Minute, Leap: true}},
		}, []Invariant{Justified}},
	}
}

func announced(event, cause string) LogLine {
	return LogLine{Time: at(4995), Msg: secondRunMessage, Event: event, Attempt: 2, Cause: cause}
}

// loggedCauses returns test cases for how Check compares the cause that oncegate logged for
// a second run with the injected faults.
func loggedCauses(e string) map[string]checkCase {
	one, two := run(e, 1, 100), run(e, 2, 5000)
	history := func(log []LogLine, faults ...Fault) Record {
		return Record{
			Policy: Retry, Runs: []*Run{one, two}, Deliveries: []*Delivery{okDelivery(two, "fresh", 5100)}, Log: log, Faults: faults,
			Exchanges: []*Exchange{{Event: e, Attempt: 1, Requested: at(100), Replied: at(1500)}},
		}
	}
	failed := func(class string, after int) []LogLine {
		return []LogLine{{Time: at(100 + after), Event: e, Attempt: 1, Error: class, Micros: int64(after) * 1000}, announced(e, class)}
	}
	died, lost := Fault{From: at(120), To: at(300), Excuses: Death}, Fault{From: at(150), To: at(300), Excuses: ResponseLost}
	unjustified := []Invariant{Justified}
	return map[string]checkCase{
		"a logged timeout":                         {history(failed("timeout", 7500)), nil},
		"a timeout that fired early":               {history(failed("timeout", 500)), unjustified},
		"a slow response without a logged timeout": {history([]LogLine{announced(e, "expired")}), unjustified},
		"a connection broke during a fault":        {history(failed("broken", 100), lost), nil},
		"a connection broke before the fault":      {history(failed("broken", 10), lost), unjustified},
		"a fault that broke no connection":         {history([]LogLine{announced(e, "expired")}, lost), unjustified},
		"a second run that was not logged":         {history([]LogLine{}, died), unjustified},
		"a success was logged as the cause":        {history([]LogLine{announced(e, "responded")}, died), unjustified},
	}
}
