package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/csv"
	"io"
	"iter"
	"slices"
	"strconv"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// A LogEntry is one entry in the audit log.
type LogEntry struct {
	At         time.Time   `json:"at"`                   // the time of the action; for bulk-retry, of its end or latest progress
	Action     string      `json:"action"`               // an event action, bulk-retry for a retry of several events, skipped for an event that it left unchanged, or pause, resume or drain for an inbox or queue
	Who        string      `json:"who"`                  // the operator
	Reason     string      `json:"reason"`               // the operator's reason
	Route      string      `json:"route"`                // the affected route, or the events' scope; empty if they have several
	Digest     lock.Digest `json:"digest,omitzero"`      // the SHA-256 of the event key
	Key        string      `json:"key,omitempty"`        // the event key, unless the event was forgotten
	Unreadable bool        `json:"unreadable,omitempty"` // the operator, reason and key are corrupt, or their encryption key is missing

	// How a retry ended: succeeded, failed, unanswered, not_sent, scheduled, allowed or started. For
	// bulk-retry: finished, interrupted, shutdown, app_failed, store_failed, blocked or started. For
	// skipped: changed, already_done, unconfirmed or rejected.
	Result RetryResult              `json:"result,omitempty"`
	Status int                      `json:"status,omitempty"` // for a retry that failed, the response's HTTP status
	Error  string                   `json:"error,omitempty"`  // for skipped, why the event was skipped
	Totals *deliverylog.RetryTotals `json:"totals,omitempty"` // for bulk-retry, what became of the events
}

// BulkRetry is the LogEntry.Action of a retry of several events. Each event also has its own entry,
// unless the retry stopped before its turn, or the store failed.
const BulkRetry = "bulk-retry"

// Skipped is the LogEntry.Action for an event that a BulkRetry has left unchanged for a reason of its own.
const Skipped = "skipped"

// LeftEvents reports whether e is a BulkRetry that may have left events unfinished.
func (e LogEntry) LeftEvents() bool {
	t := e.Totals
	return t != nil && (e.Result == RetryStarted || t.NotSent+t.Unsuccessful() > 0)
}

// A RetryResult is the way in which an operator's retry ended.
type RetryResult string

// The values of LogEntry.Result.
const (
	RetrySucceeded  RetryResult = "succeeded"  // the app handled the stored request successfully
	RetryFailed     RetryResult = "failed"     // the app responded with an error
	RetryUnanswered RetryResult = "unanswered" // the request was sent, but no complete response arrived
	RetryNotSent    RetryResult = "not_sent"   // the stored request did not reach the app
	RetryScheduled  RetryResult = "scheduled"  // the event became due in the inbox
	RetryAllowed    RetryResult = "allowed"    // nothing was sent, but the next delivery may run
	RetryStarted    RetryResult = "started"    // the attempt is running, or its end was not recorded
)

// The ways in which a retry of several events ends. All but the first are reasons to skip the rest.
const (
	RetryFinished    RetryResult = "finished"     // every event had its turn
	RetryInterrupted RetryResult = "interrupted"  // the operator stopped it, or the client disconnected
	RetryShutdown    RetryResult = "shutdown"     // the replica was stopping
	RetryAppFailed   RetryResult = "app_failed"   // MaxFailures requests in a row failed, the last one at the app
	RetryStoreFailed RetryResult = "store_failed" // the same, but the last one at the store
	RetryBlocked     RetryResult = "blocked"      // the same, but the last one had another obstacle, such as a lock
)

// The reasons for which a retry of several events skips one.
const (
	RetryChanged     RetryResult = "changed"      // the event changed after it was selected
	RetryAlreadyDone RetryResult = "already_done" // the same, and it is done
	RetryUnconfirmed RetryResult = "unconfirmed"  // the confirmed preview did not include it as it is now
	RetryRejected    RetryResult = "rejected"     // it cannot be retried, or needs a confirmation
)

// An AuditQuery selects a page of the audit log.
type AuditQuery struct {
	From, To time.Time // inclusive; zero leaves an end open
	After    string    // AuditPage.Next of the previous page
	Limit    int       // 1 to MaxLimit
}

// An AuditPage is one page of the audit log.
type AuditPage struct {
	Decisions []LogEntry `json:"decisions"`      // audit log entries, newest first
	Next      string     `json:"next,omitempty"` // the value to pass as `after`, if there may be older entries
	// Where the audit log is: shared, none, or local if each replica has its own, as with Redis. The
	// page then has only this replica's entries.
	DeliveryLog string `json:"delivery_log"`
	Missing     string `json:"missing,omitempty"` // why there is no audit log
	// The log's retention, if the period begins before it. Only the first page has it.
	BeyondRetention []Retention `json:"beyond_retention,omitempty"`
}

// Decisions returns a page of the audit log. It returns ErrQuery or a store error.
func (svc *Service) Decisions(ctx context.Context, q AuditQuery) (AuditPage, error) {
	if err := (&Query{Limit: q.Limit}).check(); err != nil {
		return AuditPage{}, err
	}
	page := AuditPage{Decisions: []LogEntry{}, DeliveryLog: svc.DeliveryLogLocation()}
	if svc.DeliveryLog == nil {
		page.Missing = svc.whyNoAuditLog().Error()
		return page, nil
	}
	query := deliverylog.Query{Namespace: svc.Namespace, Decisions: true, Since: q.From, Until: q.To, Limit: q.Limit}
	if q.After == "" {
		page.BeyondRetention = svc.ExceededLogRetention(ageOrZero(q.From), ageOrZero(q.To))
	} else if !continueAfter(&query, q.After) {
		return AuditPage{}, malformed("after", "it must be the `next` field of the previous page")
	}
	entries, err := svc.DeliveryLog.Find(ctx, query)
	if err != nil {
		return AuditPage{}, err
	}
	query.Decisions, query.Skipped = false, true // one query for both kinds would sort the whole audit log
	skipped, err := svc.DeliveryLog.Find(ctx, query)
	if err != nil {
		return AuditPage{}, err
	}
	entries = append(entries, skipped...)
	slices.SortFunc(entries, func(a, b deliverylog.Entry) int {
		return cmp.Or(b.Last.Compare(a.Last), bytes.Compare(b.ID[:], a.ID[:]))
	})
	entries = entries[:min(len(entries), q.Limit)]
	for i := range entries {
		e := &entries[i]
		if e.Totals != nil {
			e.Totals.Failed -= e.Totals.Unsent
		}
		page.Decisions = append(page.Decisions, LogEntry{
			At: e.Last, Action: e.Result, Who: e.Who, Reason: e.Why, Route: e.Route, Digest: e.Key.Digest, Key: e.Text, Unreadable: e.Unreadable,
			Result: RetryResult(e.Ended), Status: e.EndedWith, Error: e.Detail, Totals: e.Totals,
		})
	}
	if len(entries) == q.Limit {
		page.Next = auditCursor(&entries[len(entries)-1])
	}
	return page, nil
}

func ageOrZero(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Since(t)
}

// auditCursor encodes an entry's time in microseconds, followed by its ID.
func auditCursor(e *deliverylog.Entry) string {
	cursor := binary.BigEndian.AppendUint64(nil, uint64(e.Last.UnixMicro()))
	return base64.RawURLEncoding.EncodeToString(append(cursor, e.ID[:]...))
}

// continueAfter limits q to the entries that are older than the cursor's, and reports whether the
// cursor is valid.
func continueAfter(q *deliverylog.Query, cursor string) bool {
	data, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil || len(data) != 8+len(q.Below) {
		return false
	}
	q.Until = time.UnixMicro(int64(binary.BigEndian.Uint64(data)))
	q.Below = deliverylog.ID(data[8:])
	return true
}

// ExportDecisions writes pages of the audit log as CSV (RFC 4180), with a header. It stops at the
// first error, and writes nothing if the first page fails.
func ExportDecisions(w io.Writer, pages iter.Seq2[[]LogEntry, error]) error {
	out := csv.NewWriter(w)
	rows := [][]string{{"at", "action", "route", "key", "who", "reason", "digest", "result"}}
	rows[0] = append(rows[0], totalsColumns...)
	for page, err := range pages {
		if err != nil {
			return err
		}
		for _, e := range page {
			digest := ""
			if e.Digest != (lock.Digest{}) {
				digest = e.Digest.String()
			}
			row := []string{
				e.At.UTC().Format(time.RFC3339), e.Action, inertCell(e.Route), inertCell(e.Key), inertCell(e.Who), inertCell(e.Reason), digest,
				string(e.Result),
			}
			rows = append(rows, append(row, totalsCells(e.Totals)...))
		}
		if err := out.WriteAll(rows); err != nil {
			return err
		}
		rows = nil
	}
	return nil
}

var totalsColumns = []string{"selected", "succeeded", "scheduled", "not_sent", "failed", "skipped", "already_done", "stopped_by", "unsent"}

// totalsCells returns a cell for each of totalsColumns. They are empty if t is nil.
func totalsCells(t *deliverylog.RetryTotals) (cells []string) {
	if t == nil {
		return make([]string, len(totalsColumns))
	}
	for _, n := range []int{t.Selected, t.Succeeded, t.Scheduled, t.NotSent, t.Failed, t.Skipped, t.AlreadyDone} {
		cells = append(cells, strconv.Itoa(n))
	}
	return append(cells, inertCell(t.StoppedBy), strconv.Itoa(t.Unsent))
}
