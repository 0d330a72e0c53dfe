package api

import (
	"fmt"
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

// A parameter is a query parameter. The server, the client and openapi.json share the same
// parameter lists.
type parameter struct {
	name        string
	value       any // *string, *bool, *int, *time.Duration or timestamp
	description string
}

// A timestamp is the destination of a query parameter that is given as an RFC 3339 time.
// Parsing sets *age to how long ago that time was.
type timestamp struct{ age *time.Duration }

// An input holds a request's parsed parameters. Each endpoint uses some of the fields.
type input struct {
	admin.Query
	audit          admin.AuditQuery
	digest         lock.Digest
	within, bucket time.Duration
	token          admin.Token
}

// defaultLimit is the page size if the request has no limit parameter.
const defaultLimit = 50

func (in *input) limitParameter() parameter {
	return parameter{"limit", &in.Limit, "The page size, from 1 to 10000. The default is 50."}
}

func (in *input) bodyParameter() parameter {
	return parameter{"body", &in.Body, "Include stored response bodies and the messages of exceptions."}
}

func (in *input) withinParameter(otherwise string) parameter {
	return parameter{"within", &in.within, "How far back to look, such as 2h or 7d. The default is " + otherwise + "."}
}

func (in *input) listParameters() []parameter {
	return []parameter{
		{"scope", &in.Scope, "Only this scope."},
		{"route", &in.Route, "Only this route's scope."},
		{"status", &in.Status, "Only these statuses, separated by commas: pending, running, done, failed, " +
			"unknown, held, dead, discarded, forgotten or newer. Also retrying, for events that have failed and are tried again by themselves, " +
			"and unfinished, which adds those that are held, dead or in the inbox."},
		{"needs_attention", &in.NeedsAttention, "Only held and dead events, which wait for an operator."},
		{"cause", (*string)(&in.Cause), "Only events with this cause. See Event.cause."},
		{"group", &in.Group, "Only events with this Event.group. Use 'any' for all events that have one."},
		{"may_have_effect", &in.MayHaveEffect, "Use 'yes' or 'no' to filter by whether an attempt may have taken effect. Use responded for unknown " +
			"outcomes where the app responded to every attempt, and twice for events with an unknown outcome and another attempt."},
		{"key", &in.Key, "Only this event key."},
		{"tag", &in.Tag, "Only events with this tag, given as name=value."},
		{"text", &in.Text, "Only events whose key contains this text or that have a tag with this value."},
		{"result", &in.Result, "Only events that have a delivery with this result in the delivery log."},
		{"seen_within", &in.SeenWithin, "Only events that were modified by a delivery within this period, such as 2h."},
		{"unchanged_for", &in.UnchangedFor, "Only events that nothing has changed within this period, or that are pending or running."},
		{"changed_within", &in.ChangedWithin, "Only events that arrived before this period, but that not_seen_for or unchanged_for would leave out."},
		{"not_seen_for", &in.NotSeenFor, "Only events that no delivery has changed within this period."},
		{"from", timestamp{&in.SeenWithin}, "Like seen_within, but as a timestamp."},
		{"to", timestamp{&in.NotSeenFor}, "Like not_seen_for, but as a timestamp."},
		{"recent", &in.Recent, "Search the delivery log, newest first, instead of the whole store. This is fast, but misses events that " +
			"the log no longer contains. An empty page may still have a next page."},
		{"prefer_log", &in.PreferLog, "Without filters, list the latest events in the delivery log, as a single page. This is fast, but " +
			"can miss events. It is ignored if the log is not shared, empty or unreadable."},
		{"sorted", &in.Sorted, "List the most recently changed events first or, with needs_attention, those whose sender stops retrying " +
			"first. An event that changes between two pages may then be missed. The default order is by scope and key hash."},
		{"after", &in.After, "The cursor that the previous page returned in its 'next' field."},
		in.limitParameter(), in.bodyParameter(),
	}
}

func (in *input) auditParameters() []parameter {
	limit := in.limitParameter()
	limit.value = &in.audit.Limit
	return []parameter{
		{"from", &in.audit.From, "Only decisions made at or after this time."},
		{"to", &in.audit.To, "Only decisions made at or before this time."},
		{"after", &in.audit.After, "The cursor that the previous page returned in its 'next' field."},
		limit,
	}
}

// invalid returns an error that wraps admin.ErrQuery, such as "key is invalid: it is
// required". The arguments must not quote the value that the client sent, which could be a
// secret.
func invalid(what, must string) error {
	return fmt.Errorf("%s is %w: it %s", what, admin.ErrQuery, must)
}

// read parses a request's path and query. It rejects unknown parameters.
func (in *input) read(r *http.Request, parameters []parameter) error {
	in.Limit = defaultLimit
	in.audit.Limit = defaultLimit
	in.Scope = r.PathValue("scope")
	if text := r.PathValue("digest"); text != "" && in.digest.UnmarshalText([]byte(text)) != nil {
		return invalid("the digest", "must be an event's digest, as 64 hexadecimal digits")
	}
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return invalid("the query", "must be percent-encoded")
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		i := slices.IndexFunc(parameters, func(p parameter) bool { return p.name == name })
		switch given := values[name]; {
		case i < 0:
			return invalid("the query", "contains an unknown parameter; see /v1/openapi.json")
		case len(given) > 1:
			return invalid(name, "must be given once")
		case given[0] == "" && name != "after": // an empty filter would select every event
			return invalid(name, "must not be empty; leave it out")
		default:
			if must := parameters[i].set(given[0]); must != "" {
				return invalid(name, must)
			}
		}
	}
	return nil
}

// set parses text into p.value. It returns "" on success, or else a phrase for the error
// message, such as "must be a whole number".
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
	case *time.Time:
		if *to, err = time.Parse(time.RFC3339, text); err != nil {
			return "must be a timestamp such as 2026-01-31T14:05:00Z"
		}
	case timestamp:
		var at time.Time
		if must := (parameter{value: &at}).set(text); must != "" {
			return must
		}
		return setAge(to.age, max(time.Since(at), time.Nanosecond))
	}
	return ""
}

func setAge(to *time.Duration, age time.Duration) (must string) {
	switch {
	case age == 0:
		return "must be greater than zero"
	case *to != 0:
		return "must be given as either a timestamp or a duration, not both"
	}
	*to = age
	return ""
}

// encode converts parameters to query values. It omits those of the type timestamp, and zero
// values other than integers.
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
		case *time.Time:
			if !from.IsZero() {
				values.Set(p.name, from.UTC().Format(time.RFC3339Nano))
			}
		}
	}
	return values
}

func setUnlessZero[T comparable](values url.Values, name string, value T) {
	if value != *new(T) {
		values.Set(name, fmt.Sprint(value))
	}
}
