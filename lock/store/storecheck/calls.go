package storecheck

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"oncegate/lock"
)

// callBackend runs call, and uses its error to track whether the backend is reachable. If
// the backend has never passed a safety check, callBackend returns lock.ErrUnavailable
// without running call.
func callBackend[T any](s *Store, op string, call func() (T, error)) (T, error) {
	if !s.ready() {
		var none T
		return none, s.unready(op)
	}
	result, err := call()
	s.note(err)
	return result, err
}

// Apply implements lock.Store. While the backend is unusable, it rejects changes caused by
// new deliveries (Change.Seen). Running attempts can still renew and settle.
func (s *Store) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if s.needsCheck() && s.ready() && slices.ContainsFunc(batch, func(c lock.Change) bool { return c.Seen }) {
		if err := s.awaitCheck(ctx); err != nil {
			return nil, fmt.Errorf("begin: %w", err)
		}
	}
	if why := s.rejecting.Load(); why != nil {
		return s.applyExisting(ctx, batch, *why)
	}
	return s.write(ctx, batch)
}

func (s *Store) write(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	results, err := callBackend(s, "apply", func() ([]lock.Result, error) { return s.backend.Apply(ctx, batch) })
	if errors.Is(err, lock.ErrUnavailable) || errors.Is(err, lock.ErrUnusable) {
		s.unwritable.Store(new(err))
		s.noteShortage(batch, nil, err)
	} else {
		s.unwritable.Store(nil)
		s.noteShortage(batch, results, nil)
	}
	return results, err
}

// applyExisting applies a batch while the store is failing its safety check. Changes caused
// by new deliveries (Change.Seen) fail with the error why. Other changes, such as renewals
// and settles, are applied.
func (s *Store) applyExisting(ctx context.Context, batch []lock.Change, why error) ([]lock.Result, error) {
	results := make([]lock.Result, len(batch))
	var old []lock.Change
	var at []int
	for i := range batch {
		if batch[i].Seen {
			results[i].Err = fmt.Errorf("begin: %w", why)
			continue
		}
		old, at = append(old, batch[i]), append(at, i)
	}
	if len(old) == 0 {
		return results, nil
	}
	made, err := s.write(ctx, old)
	if err != nil {
		return nil, err
	}
	for i, r := range made {
		results[at[i]] = r
	}
	return results, nil
}

// Read implements lock.Store.
func (s *Store) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	return callBackend(s, "read", func() ([]lock.Record, error) { return s.backend.Read(ctx, keys) })
}

// List implements lock.Catalog.
func (s *Store) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	return callBackend(s, "list", func() ([]lock.Record, error) { return s.backend.List(ctx, f, after, limit) })
}

// Count implements lock.Catalog.
func (s *Store) Count(ctx context.Context, namespace string) (lock.Counts, error) {
	return callBackend(s, "count", func() (lock.Counts, error) { return s.backend.Count(ctx, namespace) })
}

// Purge implements lock.Catalog.
func (s *Store) Purge(ctx context.Context, namespace string, limit int) (lock.PurgeResult, error) {
	return callBackend(s, "purge", func() (lock.PurgeResult, error) { return s.backend.Purge(ctx, namespace, limit) })
}

// Due implements lock.Catalog.
func (s *Store) Due(ctx context.Context, namespace, scope string, limit int) ([]lock.Record, error) {
	return callBackend(s, "due", func() ([]lock.Record, error) { return s.backend.Due(ctx, namespace, scope, limit) })
}

// Backlogs implements lock.Catalog.
func (s *Store) Backlogs(ctx context.Context, namespace string) (lock.Backlogs, error) {
	return callBackend(s, "backlog", func() (lock.Backlogs, error) { return s.backend.Backlogs(ctx, namespace) })
}

// Close implements lock.Store. It ends the background work first.
func (s *Store) Close() error {
	s.stop()
	s.wg.Wait()
	return s.backend.Close()
}

// Unusable returns a Backend that fails every check for the given reason. It stands in for a
// store whose settings are invalid, and is only for use with [Open].
func Unusable(reason error) Backend { return unusable{reason: reason} }

type unusable struct {
	Backend // nil, because a Store makes no other calls until a check has passed
	reason  error
}

func (u unusable) Check(context.Context) ([]lock.Weakness, error) {
	return nil, fmt.Errorf("%w: %w", lock.ErrUnusable, u.reason)
}

func (unusable) Close() error { return nil }

var _ interface {
	lock.Store
	lock.Catalog
} = (*Store)(nil)
