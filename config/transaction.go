package config

import (
	"path/filepath"
	"slices"
	"strings"

	"oncegate/keyextract"
	"oncegate/transaction"
)

// transactionKey reads the file named by transaction_key_file. It returns nil if that
// setting is absent, or if the file is unusable and no route or queue needs the key.
func (l *loader) transactionKey(c *Config) transaction.Key {
	const field = "transaction_key_file"
	needed := slices.ContainsFunc(c.RoutesAndQueues(), func(r *Route) bool { return r.Transaction })
	if !needed {
		// The key is still useful for events from a time when transactions were on.
		defer func(before int) { l.errs = l.errs[:before] }(len(l.errs))
	}
	if !filepath.IsAbs(c.TransactionKeyFile) {
		l.errorf(field, "is required with transaction: true; set the absolute path of the key file that the PHP agent also reads (docs/guides/transactions.md)")
		return nil
	}
	key, err := transaction.ParseKey([]byte(l.secret(field, "file:"+c.TransactionKeyFile)))
	if err != nil && !l.hasError(field) {
		l.errorf(field, "%s", err)
	}
	return key
}

// transactionOnUnknown returns the default on_unknown for a route, queue or scope with
// transaction: true. The policy then applies only to events that partly took effect, which
// are not safe to retry.
func (l *loader) transactionOnUnknown() *string {
	if l.onUnknownSet {
		return l.top.OnUnknown
	}
	return new(string(UnknownHold))
}

// objectTags are the tags that identify the object of an event, in order of preference.
var objectTags = []string{"object", "order", "payment", "resource", "reference", "transaction"}

// transactionLock returns the lock rules for a route that has transaction: true and no lock
// setting. A transaction hides a handler's writes until it commits, so two events for one
// object could otherwise both find that a row is missing and both insert the row.
func (l *loader) transactionLock(field string, tags map[string]keyextract.Selector) []lockSpec {
	for _, name := range objectTags {
		if selector, ok := tags[name]; ok {
			return []lockSpec{{Key: []keyextract.Selector{selector}}}
		}
	}
	l.warn(field+".transaction", "runs this route's events one at a time, because oncegate cannot tell which object each event concerns; "+
		"to run unrelated events together, add a rule such as lock: {key: {json: /customer}}")
	return []lockSpec{{Key: []keyextract.Selector{{Const: "all"}}}}
}

// checkRouteTransaction rejects the settings of a webhook route that transactions cannot
// support.
func (l *loader) checkRouteTransaction(field string, r *Route) {
	if !r.Transaction {
		return
	}
	l.checkTransactionTimes(field, r)
	retries := value(r.Preset).Retries
	synchronous := r.Mode == ModeEnforce && !r.Inbox.On
	switch at := field + ".transaction"; {
	case r.Batches:
		l.errorf(at, "cannot be used with batches (each), because one transaction records only one event; use on_unknown: hold or witness instead")
	case r.RunsLatest():
		l.errorf(at, "cannot be used with run: latest, because such notifications have no event key and are meant to run again; remove one of the two")
	case r.Public:
		l.errorf(at, "cannot be used for forms or for unsigned routes with a caller, because the client needs a response that a crash would lose; remove it")
	case r.WhenVerified:
		l.errorf(at, "cannot be used with mode: when-verified, which forwards unsigned deliveries without a transaction; use mode: enforce or inbox")
	case synchronous && (r.NeverRetries || slices.Contains(retries.Final, "any response")):
		l.errorf(at, "requires mode: inbox, because this provider does not retry, so an event that is rolled back would be lost")
	case synchronous && retries.OneEventDisables:
		l.errorf(at, "requires mode: inbox, because this provider can disable the webhook while an event is held or keeps being rolled back")
	case r.Mode == ModeEnforce:
		l.checkAlwaysClaimed(field, r)
	}
}

// checkAlwaysClaimed rejects the settings with which a route would forward an event without
// a claim or without its object lock.
func (l *loader) checkAlwaysClaimed(field string, r *Route) {
	check := func(setting string, f Fallback) {
		if f == FallbackForward {
			l.errorf(field+"."+setting, "forward cannot be used with transaction: true, because the event would run without a transaction and could run again; set %s: reject on the route", setting)
		}
	}
	check("on_missing_key", r.OnMissingKey)
	check("on_store_outage", r.OnStoreOutage)
	check("on_overload", r.OnOverload)
	for _, kind := range value(r.Ordering).Kinds {
		if !kind.Reject && !r.Inbox.On {
			l.errorf(field+".transaction", "requires that events for one object never run at the same time; set objects: {%s: {on_timeout: reject}}", kind.Name)
			return
		}
	}
}

// checkQueueTransaction validates a queue with transaction: true. Messages take no object
// lock, so only the broker's ordering keeps the messages for one object apart.
func (l *loader) checkQueueTransaction(field string, q *Queue) {
	if !q.Transaction {
		return
	}
	l.checkTransactionTimes(field, q.Route)
	ordered := q.Kafka != nil && q.Kafka.Order != KafkaOrderNone || q.SQS != nil && strings.HasSuffix(q.SQS.URL, ".fifo")
	if !ordered {
		l.warn(field+".transaction", "keeps concurrent handlers from seeing each other's writes, and this queue can deliver two messages for one object at the same time; "+
			"use unique indexes in the app, or one replica with concurrency: 1")
	}
}

func (l *loader) checkTransactionTimes(field string, r *Route) {
	switch {
	case r.AppLimit == 0:
		l.errorf(field+".app_limit", "must not be 0 with transaction: true, because PHP keeps running after its connection closes; set the longest time that a request can take")
	case r.Retention < r.AppLimit:
		l.errorf(field+".retention", "must be at least app_limit (%s) with transaction: true, or an event's marker could expire while a retry waits for PHP", readable(r.AppLimit))
	}
}
