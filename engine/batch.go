package engine

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/transport/forward"
	"oncegate/verify/signing"
)

// These headers tell the app which events a request contains. They are removed from
// incoming requests.
const (
	eventHeader   = "Oncegate-Event"   // the name of each event
	attemptHeader = "Oncegate-Attempt" // the attempt number of each event
	eventsHeader  = "Oncegate-Events"  // the number of events in a batch
)

const (
	// maxKeyInName is the length in bytes of the longest event key that appears in the
	// Oncegate-Event header. A longer key is replaced by its digest.
	maxKeyInName = 256
	// maxListBytes limits the combined size of a batch's Oncegate-Event and Oncegate-Attempt
	// headers. Most servers accept 8 KiB of headers in total.
	maxListBytes = 4 << 10
)

// outgoing returns the delivery and the headers to send to the app.
func (j *job) outgoing(a *lock.Attempt) (*delivery.Delivery, http.Header) {
	v, scope := j.Values, j.Route.Scope
	if v.Items == nil {
		header := forward.EndToEnd(j.Delivery.Header)
		header[eventHeader] = []string{eventName(scope, v.Keys[0])}
		header[attemptHeader] = []string{strconv.Itoa(a.Number())}
		return j.Delivery, header
	}
	attempts := a.Numbers()
	j.Report.Attempts = attempts
	done := len(v.Keys) - len(attempts)
	if d, keys, ok := j.split(attempts); ok {
		j.Slot.ForceGrow(int64(len(d.Body)))
		j.Report.LeftOut = done
		return d, batchHeader(d, scope, keys, attempts)
	}
	j.Report.Repeats = done
	keys := make([]string, len(v.Items))
	for i, at := range v.Items {
		keys[i] = v.Keys[at]
	}
	return j.Delivery, batchHeader(j.Delivery, scope, keys, attempts)
}

// split returns the batch without done events and repeated items, and the keys of its remaining
// items. ok is false if the app must receive the original request.
func (j *job) split(attempts map[string]int) (_ *delivery.Delivery, keys []string, ok bool) {
	r, v := j.Route, j.Values
	hasDone := len(attempts) < len(v.Keys)
	hasCopies := len(v.Items) > len(v.Keys)
	allNew := !hasDone && !hasCopies
	if r.Batch == config.BatchWhole || allNew {
		return nil, nil, false
	}

	original := *j.Delivery
	original.Grow = func(n int64) error { // the events are claimed, so a lack of memory must not repeat any
		j.Slot.ForceGrow(n)
		return nil
	}
	fresh := slices.DeleteFunc(slices.Clone(v.Keys), func(key string) bool { return attempts[key] == 0 })
	// An error is not expected, because the keys were extracted by the same rules.
	rest, err := r.Rules.Only(keyextract.Parse(&original), fresh)
	if err != nil || !rest.Cut {
		return nil, nil, false
	}
	unsigned := original.WithBody(rest.Body)
	if signed, err := signing.Transfer(r.Verifier, &original, unsigned); err == nil {
		return signed, rest.Keys, true
	}
	return unsigned, rest.Keys, r.Batch == config.BatchSplit
}

// batchHeader returns the request headers for a batch, including the lists of its events'
// names and attempt numbers. keys are in the order of the body. An event that is already
// done has the attempt number 0. If the lists exceed maxListBytes, the names are omitted,
// and if necessary only the highest attempt number is sent.
func batchHeader(d *delivery.Delivery, scope string, keys []string, attempts map[string]int) http.Header {
	var names, numbers []string
	highest := 0
	for _, key := range keys {
		highest = max(highest, attempts[key])
		// Do not build a list that cannot fit even with the shortest entries.
		if len(keys)*2 <= maxListBytes {
			numbers = append(numbers, strconv.Itoa(attempts[key]))
		}
		if len(keys)*(len(scope)+1) <= maxListBytes {
			names = append(names, eventName(scope, key))
		}
	}
	header := forward.EndToEnd(d.Header)
	listed := strings.Join(names, " ")
	numbered := strings.Join(numbers, " ")
	if listed != "" && len(listed)+len(numbered) <= maxListBytes {
		header.Set(eventHeader, listed)
	}
	if numbered == "" || len(numbered) > maxListBytes {
		numbered = strconv.Itoa(highest)
	}
	header.Set(attemptHeader, numbered)
	header.Set(eventsHeader, strconv.Itoa(len(keys)))
	return header
}

// eventName returns "scope:key" in visible ASCII. The name is the same in every
// delivery of the event.
func eventName(scope, key string) string {
	if len(key) <= maxKeyInName {
		return scope + ":" + key
	}
	sum := sha256.Sum256([]byte(key))
	return scope + ":sha256-" + hex.EncodeToString(sum[:])
}
