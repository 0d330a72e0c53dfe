package continuity

import (
	"context"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
)

// A Loss is a period in which the store has lost committed writes. Its times are in UTC, by the clock
// of the replica that detected it. The zero value means that no loss is known.
type Loss struct {
	// From is when the surviving checkpoint was written, or zero if that is not known.
	From time.Time `json:"from,omitzero"`
	// Detected is when a replica noticed the loss.
	Detected time.Time `json:"detected"`
}

const (
	// lossRetention is how long a loss is reported.
	lossRetention = 24 * time.Hour
	// aftermath is how long missing records are attributed to the loss that was last detected.
	aftermath = 10 * time.Minute
)

// RecentLoss returns the loss that a [Guard] has detected in the last day, or the zero Loss. If there
// were several, its period covers them all. All errors come from the store.
func RecentLoss(ctx context.Context, store lock.Store, namespace string) (Loss, error) {
	d := document.New[checkpoint](namespace, document.Shared, checkpointName)
	if err := document.Read(ctx, store, d); err != nil || !d.Value.Loss.within(lossRetention) {
		return Loss{}, err
	}
	return d.Value.Loss, nil
}

func (l Loss) within(period time.Duration) bool { return time.Since(l.Detected) < period }

// followedBy returns the Loss to record when another is detected now. from may be zero.
func (l Loss) followedBy(from time.Time) Loss {
	if l.within(lossRetention) && (from.IsZero() || l.From.Before(from)) {
		from = l.From
	}
	return Loss{From: from.UTC(), Detected: time.Now().UTC()}
}

// RecordMissing makes the Guard record a [Loss] in the background, because the caller has found that
// a record has disappeared. It holds no events, and does not block.
func (g *Guard) RecordMissing() {
	g.missing.Store(true)
	g.written.Store(true)
}
