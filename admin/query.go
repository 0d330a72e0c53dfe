package admin

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// A Query selects claims; zero fields select all.
type Query struct {
	// Route stands for its scope.
	Scope, Route string
	// State is one state, or several with commas between.
	State string
	// Key is a whole event key, Part a part of one.
	Key, Part string
	// Tag is name=value.
	Tag string
	// Text is a part of an event key, or a tag's whole value, with or without its name.
	Text string
	// Result selects the claims of deliveries that ended with this word, as far as
	// evidence knows.
	Result string
	// Why selects those with this reason for their state.
	Why string
	// Doubt is yes or no: an attempt may have taken effect. Or it is answered: the claim is
	// unknown, and the app has answered each of its attempts. A worker's report of any ending
	// is an answer, also that its job was killed.
	Doubt string
	// Unfinished selects those that are not done and whose sender has given up.
	Unfinished bool
	// Held selects those of which nothing becomes until a person decides.
	Held bool
	// SeenWithin and NotSeenFor bound the age of the last delivery that changed
	// something; of the last one at all, with Result. ChangedWithin bounds the age of
	// the last change, whoever made it.
	SeenWithin, NotSeenFor, ChangedWithin time.Duration
	// Quick looks only where an index leads: at all that is not done, at the last
	// deliveries, and at the events whose key or tag Text is.
	Quick bool
	// ByTime goes back through evidence, a bounded number of deliveries for each page, which
	// may so be empty and have a next one.
	ByTime bool
	// Sort is one of Sorts. Empty: by scope and digest; what is held, by its deadline.
	Sort string
	// Totals wants all that is selected summed up, even if the whole store is read for it.
	Totals bool
	// Body wants the beginning of each claim's last answer.
	Body bool
	// Limit is how many are returned at most; After goes on after a Page.
	Limit int
	After string
}

// MostListed bounds a Query's Limit.
const MostListed = 10_000

// openStates are those that every store lists by an index, and that are few enough to be
// read whole. What is accepted has an index too, and may be millions.
var openStates = []lock.State{lock.StateUnknown, lock.StateReleased, lock.StateDead, lock.StateRunning}

var allStates = []lock.State{
	lock.StateRunning, lock.StateDone, lock.StateReleased, lock.StateUnknown, lock.StateAccepted, lock.StateDead, lock.StateTombstone, lock.StateNewer,
}

// States returns the words that a Query's State is made of.
func States() (words []string) {
	for _, s := range allStates {
		words = append(words, s.String())
	}
	return words
}

func malformed(what, must string, args ...any) error {
	return fmt.Errorf("%s is %w: %s", what, ErrQuery, fmt.Sprintf(must, args...))
}

func (q *Query) check() error {
	switch {
	case q.Limit < 1 || q.Limit > MostListed:
		return malformed("limit", "it must be between 1 and %d", MostListed)
	case q.Tag != "" && !strings.Contains(q.Tag, "="):
		return malformed("tag", "it must be name=value, as in order=4471")
	case q.Key != "" && q.Part != "":
		return malformed("part", "it can't stand beside key")
	case q.Route != "" && q.Scope != "":
		return malformed("route", "it can't stand beside scope")
	case q.Result != "" && !slices.Contains(outcome.Results(), outcome.Result(q.Result)):
		return malformed("result", "it must be one of Oncegate-Result's words, as in fresh")
	case q.Why != "" && !slices.Contains(lock.Reasons(), q.Why):
		return malformed("why", "it must be one of %s", strings.Join(lock.Reasons(), ", "))
	case q.Sort != "" && !slices.Contains(Sorts(), q.Sort):
		return malformed("sort", "it must be one of %s", strings.Join(Sorts(), ", "))
	case q.Doubt != "" && q.Doubt != "yes" && q.Doubt != "no" && q.Doubt != "answered":
		return malformed("doubt", "it must be yes, no or answered")
	case q.Held && q.Unfinished:
		return malformed("held", "it can't be said of unfinished claims, which are part of it")
	case q.Unfinished && q.State != "":
		return malformed("state", "it can't be said of unfinished claims")
	case q.SeenWithin < 0 || q.NotSeenFor < 0 || q.ChangedWithin < 0:
		return malformed("an age", "it can't be negative")
	case !plainText(strings.Join([]string{q.Scope, q.Part, q.Tag, q.Text}, " ")):
		return malformed("a filter", "it must be text")
	}
	return nil
}

// plainText reports whether every database takes a text for one.
func plainText(s string) bool {
	return !strings.ContainsAny(s, "\x00") && strings.ToValidUTF8(s, "") == s
}

// states are those that a query can select; none: any.
func (q *Query) states() (states []lock.State, err error) {
	if q.State == "" {
		switch {
		case q.Held:
			return []lock.State{lock.StateUnknown, lock.StateReleased, lock.StateDead}, nil
		case q.Unfinished:
			return openStates, nil
		}
		return nil, nil
	}
	for word := range strings.SplitSeq(q.State, ",") {
		i := slices.Index(States(), word)
		if i < 0 {
			return nil, malformed("state", "it must be one or several of %s", strings.Join(States(), ", "))
		}
		states = append(states, allStates[i])
	}
	slices.Sort(states)
	return slices.Compact(states), nil
}

// matches says of a record all that a query asks, but for its state and Text.
func (q *Query) matches(r *lock.Record, s *Scope) bool {
	switch {
	case lock.Internal(r.Scope),
		q.Scope != "" && r.Scope != q.Scope,
		q.Why != "" && r.Why() != q.Why,
		q.Doubt != "" && !hasDoubt(r, q.Doubt),
		q.Key != "" && !has(r, q.Key),
		!strings.Contains(r.Text, q.Part),
		q.Tag != "" && !slices.Contains(r.Tags, q.Tag),
		q.SeenWithin > 0 && q.Result == "" && r.LastSeen > q.SeenWithin,
		q.NotSeenFor > 0 && r.LastSeen < q.NotSeenFor,
		q.ChangedWithin > 0 && r.Written > q.ChangedWithin,
		(q.Held || q.Unfinished && r.Acknowledged()) && s.waitingFor(r) != WaitsForOperator,
		q.Unfinished && !r.Acknowledged() && (s.RetryWindow == 0 || r.LastSeen < s.RetryWindow):
		return false
	}
	return true
}

func hasDoubt(r *lock.Record, doubt string) bool {
	if doubt == "answered" {
		return r.State == lock.StateUnknown && r.Why() == lock.ReasonAnswered && r.Unanswered == 0
	}
	return doubtOf(r) == doubt
}

// has reports whether a record is a key's, by its digest: what was forgotten has no
// text.
func has(r *lock.Record, key string) bool {
	alone, _ := strings.CutPrefix(key, r.Scope+":")
	for _, text := range []string{key, alone, numbered(key), numbered(alone)} {
		if r.Digest == lock.KeyOf(r.Namespace, r.Scope, text).Digest {
			return true
		}
	}
	return false
}

// tagNames are those that the routes of a scope make, or of all.
func (svc *Service) tagNames(scope string) (names []string) {
	for _, s := range svc.Scopes() {
		if scope == "" || scope == s.Name {
			names = append(names, s.Tags...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// textTags are the tags that a query's Text may stand for.
func (svc *Service) textTags(q *Query) (tags []string) {
	if strings.Contains(q.Text, "=") {
		return []string{q.Text, respelled(q.Text)}
	}
	for _, name := range svc.tagNames(q.Scope) {
		tags = append(tags, name+"="+q.Text)
		if name == outcome.TagOrder {
			tags = append(tags, respelled(name+"="+q.Text))
		}
	}
	return tags
}

// respelled returns a tag with its value spelled the other way: a number sign before it,
// or none. Shops write orders in both.
func respelled(tag string) string {
	name, value, _ := strings.Cut(tag, "=")
	if bare, marked := strings.CutPrefix(value, "#"); marked {
		return name + "=" + bare
	}
	return name + "=#" + value
}

// nothing says why a query that selects nothing can't select anything: it names
// a scope or a tag that no route has. What an earlier configuration had is found
// all the same, where it is still there.
func (svc *Service) nothing(q *Query) error {
	var names []string
	for _, s := range svc.Scopes() {
		names = append(names, s.Name)
	}
	if q.Scope != "" && !slices.Contains(names, q.Scope) {
		return malformed("scope", "no route has that one, and no claim is kept under it; there %s", are(names))
	}
	tags := svc.tagNames(q.Scope)
	if name, _, _ := strings.Cut(q.Tag, "="); q.Tag != "" && !slices.Contains(tags, name) {
		return malformed("tag", "no route makes one of that name, and no claim has it; there %s; the setting tags of a route adds one", are(tags))
	}
	return nil
}

// are says which names there are.
func are(names []string) string {
	switch len(names) {
	case 0:
		return "are none"
	case 1:
		return "is " + names[0]
	}
	return "are " + strings.Join(names, ", ")
}
