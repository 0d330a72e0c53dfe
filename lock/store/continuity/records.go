package continuity

import (
	"context"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
)

// records gives access to this package's records in one namespace.
type records struct {
	store     Store
	namespace string
	timeout   time.Duration // for each read or write
}

// slowCall is the timeout for store calls that are not part of a normal delivery, such as an
// operator's commands and the cleanup after a restore.
const slowCall = time.Minute

// read returns one document for each name, in order. The documents are not private, so they
// stay readable when encryption keys are rotated.
func read[T any](ctx context.Context, r records, prefix string, names ...string) ([]*document.Document[T], error) {
	documents := make([]*document.Document[T], len(names))
	for i, name := range names {
		documents[i] = document.New[T](r.namespace, document.Shared, prefix+name)
		documents[i].Drains = true
	}
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	return documents, document.Read(ctx, r.store, documents...)
}

// write calls [document.Write] with a timeout.
func write[T any](ctx context.Context, r records, documents ...*document.Document[T]) error {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	return document.Write(ctx, r.store, documents...)
}

// apply returns an error unless every change is applied.
func (r records) apply(ctx context.Context, batch []lock.Change) error {
	results, err := r.store.Apply(ctx, batch)
	if err != nil {
		return err
	}
	for i := range results {
		if results[i].Err != nil {
			return results[i].Err
		}
		if !results[i].Applied(batch[i]) {
			return document.ErrConflict
		}
	}
	return nil
}
