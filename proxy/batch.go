package proxy

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"oncegate/delivery"
	"oncegate/lock"
	"oncegate/transport/forward"
)

// portion returns what of the delivery goes to the app, and its header, which tells of
// the events in it. Of a batch some of whose events are done it is the whole batch, since a
// signature over it fits nothing else; or, where the route says so, the new
// events alone.
func (f *forwarding) portion(a *lock.Attempt) (*delivery.Delivery, http.Header) {
	v := f.judgement.values
	if v.Items == nil {
		header := forward.EndToEnd(f.delivery.Header)
		header[eventLine] = []string{eventName(f.route.Scope, v.Keys[0])}
		header[attemptLine] = []string{strconv.Itoa(a.Number())}
		return f.delivery, header
	}
	numbers := a.Numbers()
	f.out.Attempts = numbers
	done := len(v.Keys) - len(numbers)
	if f.route.SplitBatches {
		fresh := slices.DeleteFunc(slices.Clone(v.Keys), func(key string) bool { return numbers[key] == 0 })
		left, err := f.route.Rules.Only(f.judgement.doc, fresh)
		if err == nil && left.Cut { // no error: the keys were read in the same way
			f.slot.Hold(int64(len(left.Body)))
			f.out.LeftOut = done
			d := f.delivery.WithBody(left.Body)
			return d, batchHeader(d, f.route.Scope, left.Keys, numbers)
		}
	}
	f.out.Repeats = done
	keys := make([]string, len(v.Items))
	for i, at := range v.Items {
		keys[i] = v.Keys[at]
	}
	return f.delivery, batchHeader(f.delivery, f.route.Scope, keys, numbers)
}

// The headers by which the app is told which events it gets. From outside none
// reaches it.
const (
	eventLine   = "Oncegate-Event"   // the name of each event
	attemptLine = "Oncegate-Attempt" // its attempt's number
	eventsLine  = "Oncegate-Events"  // of a batch, how many of them there are
)

const (
	// maxName bounds the key in an event's name; of a longer one there is a digest.
	maxName = 256
	// maxLists bounds what a batch's names and numbers take of the head, of which most
	// servers take 8 KiB.
	maxLists = 4 << 10
)

// batchHeader returns the header of a batch whose items have these keys, in the order of the
// body. A key without an attempt was done before. What the lists say of an item hangs on its
// event alone, and never on what else came with it.
func batchHeader(d *delivery.Delivery, scope string, keys []string, attempts map[string]int) http.Header {
	var names, numbers []string
	most := 0
	for _, key := range keys {
		most = max(most, attempts[key])
		// No list is made that can't fit, however short its items.
		if len(keys)*2 <= maxLists {
			numbers = append(numbers, strconv.Itoa(attempts[key]))
		}
		if len(keys)*(len(scope)+1) <= maxLists {
			names = append(names, eventName(scope, key))
		}
	}
	header := forward.EndToEnd(d.Header)
	listed := strings.Join(names, " ")
	numbered := strings.Join(numbers, " ")
	if listed != "" && len(listed)+len(numbered) <= maxLists {
		header.Set(eventLine, listed)
	}
	if numbered == "" || len(numbered) > maxLists {
		numbered = strconv.Itoa(most)
	}
	header.Set(attemptLine, numbered)
	header.Set(eventsLine, strconv.Itoa(len(keys)))
	return header
}

// eventName is what the app is told of an event: scope and key, visible ASCII. It is
// the same with every delivery, alone and in whatever batch.
func eventName(scope, key string) string {
	if len(key) <= maxName {
		return scope + ":" + key
	}
	sum := sha256.Sum256([]byte(key))
	return scope + ":sha256-" + hex.EncodeToString(sum[:])
}
