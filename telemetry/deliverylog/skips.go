package deliverylog

import (
	"slices"

	"oncegate/telemetry/outcome"
)

// A Skip is a verified copy of an event that the app did not receive, because the event had
// arrived at another address. The copy is either a true duplicate or another tenant's.
type Skip struct {
	Copy Entry
	// Original is the delivery or attempt that ran the event. If the event is still in the inbox, it
	// is the delivery that was stored.
	Original Entry
}

// String returns text such as "ran at a.example (URL 1f…), and was skipped at b.example (URL 9c…)".
func (s *Skip) String() string {
	verb := "ran at "
	if s.Original.storedInInbox() {
		verb = "was stored for "
	}
	return verb + s.Original.Address().String() + ", and was skipped at " + s.Copy.Address().String()
}

// Address returns where the request was sent. It is zero if the entry does not record that.
func (d Details) Address() outcome.Address { return outcome.Address{Host: d.Host, URLID: d.URLID} }

// skipped reports whether the sender was told to stop retrying, although no handler saw this copy.
func (e *Entry) skipped() bool {
	switch outcome.Result(e.Result) {
	case outcome.Replay, outcome.Waited:
		return true
	case outcome.Accepted:
		return e.Duplicate
	}
	return e.LeftOut || e.foundMarker()
}

// foundMarker reports whether the agent skipped the handler, because an earlier attempt had finished.
func (e *Entry) foundMarker() bool {
	return outcome.Result(e.Result) == outcome.Fresh && e.Agent != nil && e.Agent.Earlier
}

func (e *Entry) storedInInbox() bool {
	return outcome.Result(e.Result) == outcome.Accepted && !e.Duplicate
}

// originalsOf returns the entries of the requests in whose favour a copy was skipped. history is the
// event's entries, oldest first. The result is empty if the log does not have those entries yet.
func originalsOf(skipped *Entry, history []Entry) []Entry {
	var succeeded, stored, confirmed []Entry
	for _, e := range history {
		result := outcome.Result(e.Result)
		switch {
		case e.Kind == KindDecision && outcome.Result(skipped.Result) == outcome.Accepted:
			// If an operator has reopened the event, the inbox will run this very copy.
			succeeded, stored, confirmed = nil, nil, nil
		case e.Kind == KindDecision, e.Kind == KindMarker, e.skipped():
		case result == outcome.Fresh, e.Run == outcome.RunSucceeded:
			succeeded = append(succeeded, e)
		case e.storedInInbox():
			stored = append(stored, e)
		case result != outcome.Unknown && result != outcome.Failed:
		case e.Attempt == skipped.Attempt, skipped.foundMarker():
			// An operator or a marker has shown that this attempt took effect.
			confirmed = append(confirmed, e)
		}
	}
	switch {
	case succeeded != nil:
		return succeeded
	case stored != nil:
		return stored
	}
	return confirmed
}

// allElsewhere reports whether each of the originals is known to have had another address than the copy.
func allElsewhere(skipped *Entry, originals []Entry) bool {
	return !slices.ContainsFunc(originals, func(e Entry) bool { return e.URLID == "" || e.URLID == skipped.URLID })
}
