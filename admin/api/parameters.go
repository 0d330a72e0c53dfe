package api

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"oncegate/admin"
	"oncegate/internal/strictyaml"
	"oncegate/lock"
)

// A parameter is one field of a query string. Server, client and openapi.json go by the
// same lists of them.
type parameter struct {
	name  string
	value any // *string, *bool, *int, *time.Duration or moment
	about string
}

// A moment is given in RFC 3339, and kept as how long ago that was.
type moment struct{ age *time.Duration }

// An input is what a request says; each endpoint uses a part of it.
type input struct {
	admin.Query
	digest         lock.Digest
	route          string
	within, bucket time.Duration
	token          Token
}

// defaultLimit is how many things a listing has where nothing is said.
const defaultLimit = 50

func (in *input) limitParameter() parameter {
	return parameter{"limit", &in.Limit, "How many at most: 1 to 10000, and 50 without it."}
}

func (in *input) bodyParameter() parameter {
	return parameter{"body", &in.Body, "With the bodies of answers, as far as they are kept."}
}

func (in *input) withinParameter(otherwise string) parameter {
	return parameter{"within", &in.within, "Only of this last while, as in 2h or 7d. Without it, " + otherwise + "."}
}

func (in *input) claimParameters() []parameter {
	return []parameter{
		{"scope", &in.Scope, "Only this scope."},
		{"route", &in.Route, "Only this route's scope."},
		{"state", &in.State, "Only these states, with commas between: running, done, released, unknown, accepted, dead, tombstone, newer. All but done, tombstone and newer are found by an index."},
		{"held", &in.Held, "Only what waits for a person. It is found by an index."},
		{"unfinished", &in.Unfinished, "Only what is not done, and had no delivery for as long as its sender retries."},
		{"why", &in.Why, "Only this reason for the state; see Claim.why."},
		{"doubt", &in.Doubt, "yes or no; see Claim.may_have_effect. Or answered: unknown, and the app answered every attempt."},
		{"key", &in.Key, "Only this event key."},
		{"part", &in.Part, "Only keys that hold this text."},
		{"tag", &in.Tag, "Only claims with this tag, as name=value."},
		{"text", &in.Text, "Only keys that hold this text, and tags whose whole value it is."},
		{"result", &in.Result, "Only events of which a delivery ended with this result word, as far as evidence knows."},
		{"seen_within", &in.SeenWithin, "Only what a delivery changed within this time, as in 2h."},
		{"not_seen_for", &in.NotSeenFor, "Only what no delivery changed for this time."},
		{"changed_within", &in.ChangedWithin, "Only what anybody changed within this time."},
		{"from", moment{&in.SeenWithin}, "seen_within, as a moment."},
		{"to", moment{&in.NotSeenFor}, "not_seen_for, as a moment."},
		{"changed_since", moment{&in.ChangedWithin}, "changed_within, as a moment. To follow changes, overlap by as long as a request may take, and tell them apart by version."},
		{"quick", &in.Quick, "Look only where an index leads: at all that is running, released, unknown or dead, the last 300 entries of evidence, and the events whose key or tag text is."},
		{"by_time", &in.ByTime, "Go back through evidence, the newest first, by up to 20,000 entries a page. A page may be empty and have a next one."},
		{"sort", &in.Sort, "deadline, newest or oldest. Without it by scope and digest; what is held, by deadline."},
		{"totals", &in.Totals, "Sum up all that is selected, even if the whole store is read for it."},
		{"after", &in.After, "The next of the page before."},
		in.limitParameter(), in.bodyParameter(),
	}
}

// wrong never says what was given.
func wrong(what, must string) error {
	return fmt.Errorf("%s is %w: it %s", what, admin.ErrQuery, must)
}

// read takes in a request's path and query, and refuses parameters that there are not.
func (in *input) read(r *http.Request, parameters []parameter) error {
	in.Limit, in.Scope, in.route = defaultLimit, r.PathValue("scope"), r.PathValue("route")
	if text := r.PathValue("digest"); text != "" && in.digest.UnmarshalText([]byte(text)) != nil {
		return wrong("the digest", "must be a claim's digest, as a listing shows it")
	}
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return wrong("the query", "must be percent-encoded")
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		i := slices.IndexFunc(parameters, func(p parameter) bool { return p.name == name })
		switch given := values[name]; {
		case i < 0:
			return wrong("the query", "holds a parameter that is not known; /v1/openapi.json says which there are")
		case len(given) > 1:
			return wrong(name, "must be given once")
		case given[0] == "" && name != "after": // as a filter it would select everything
			return wrong(name, "must not be empty; leave it out")
		default:
			if must := parameters[i].set(given[0]); must != "" {
				return wrong(name, must)
			}
		}
	}
	return nil
}

// set takes in a value, or says what it must be.
func (p parameter) set(text string) (must string) {
	var err error
	switch to := p.value.(type) {
	case *string:
		*to = text
	case *bool:
		*to = text == "true"
		if !*to && text != "false" {
			return "must be true or false"
		}
	case *int:
		if *to, err = strconv.Atoi(text); err != nil {
			return "must be a whole number"
		}
	case *time.Duration:
		age, err := strictyaml.ParseDuration(text)
		if err != nil {
			return err.Error()
		}
		return setAge(to, age)
	case moment:
		at, err := time.Parse(time.RFC3339, text)
		if err != nil {
			return "must be a moment such as 2026-01-31T14:05:00Z"
		}
		return setAge(to.age, max(time.Since(at), time.Nanosecond))
	}
	return ""
}

func setAge(to *time.Duration, age time.Duration) (must string) {
	switch {
	case age == 0:
		return "must be longer than that; leave it out"
	case *to != 0:
		return "must be said once: as a moment or as an age"
	}
	*to = age
	return ""
}

// encode is read's opposite, for the parameters that are not zero.
func encode(parameters ...parameter) url.Values {
	values := url.Values{}
	for _, p := range parameters {
		switch from := p.value.(type) {
		case *string:
			setUnlessZero(values, p.name, *from)
		case *bool:
			setUnlessZero(values, p.name, *from)
		case *int:
			values.Set(p.name, strconv.Itoa(*from))
		case *time.Duration:
			setUnlessZero(values, p.name, *from)
		}
	}
	return values
}

func setUnlessZero[T comparable](values url.Values, name string, value T) {
	if value != *new(T) {
		values.Set(name, fmt.Sprint(value))
	}
}

func readBody(r *http.Request, into any) error {
	decoder := json.NewDecoder(io.LimitReader(r.Body, mostBody))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil || decoder.More() {
		return wrong("the body", "must be one JSON object as /v1/openapi.json has it; a claim with scope, digest and version as a listing shows them")
	}
	return nil
}
