package document_test

import (
	"errors"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/document"
	"oncegate/lock/store/memstore"
)

func counter() *document.Document[int] { return document.New[int]("shop", document.Shared, "counter") }

func mustWrite[T any](t *testing.T, s document.Store, d *document.Document[T], value T) {
	t.Helper()
	d.Value = value
	if err := document.Write(t.Context(), s, d); err != nil {
		t.Fatal(err)
	}
}

func TestConflictLoadsCurrentValue(t *testing.T) {
	store, first, second := memstore.New(), counter(), counter()
	mustWrite(t, store, first, 1)
	second.Value = 7
	if err := document.Write(t.Context(), store, second); !errors.Is(err, document.ErrConflict) || second.Value != 1 {
		t.Fatalf("got %d and %v, want 1 and ErrConflict", second.Value, err)
	}
	mustWrite(t, store, second, 2)
	if err := document.Read(t.Context(), store, first); err != nil || first.Value != 2 {
		t.Errorf("read %d and %v, want 2", first.Value, err)
	}
}

func TestExpiredDocumentIsZero(t *testing.T) {
	store, d := memstore.New(), counter()
	d.Retain = time.Hour
	mustWrite(t, store, d, 1)
	store.Advance(2 * time.Hour)
	if err := document.Read(t.Context(), store, d); err != nil {
		t.Fatalf("Read: %v", err)
	}
	if d.Exists() {
		t.Error("the expired document still exists")
	}
	if d.Value != 0 {
		t.Errorf("value = %v, want 0", d.Value)
	}
}

func TestOnlyPrivateValuesAreSealed(t *testing.T) {
	for _, private := range []bool{false, true} {
		store, d, read := memstore.New(), counter(), counter()
		d.Private = private
		mustWrite(t, store, d, 1)
		records, err := store.Read(t.Context(), []lock.Key{d.Key})
		if err != nil || lock.IsSealed(records[0].Value) != private {
			t.Errorf("private %t: stored %q, %v", private, records[0].Value, err)
		}
		if err := document.Read(t.Context(), store, read); err != nil || read.Value != 1 {
			t.Errorf("private %t: read %d, %v", private, read.Value, err)
		}
	}
}

func TestUndecodableValue(t *testing.T) {
	for name, c := range map[string]struct {
		record lock.Record
		want   error
	}{
		"damaged":   {lock.Record{Value: []byte("{")}, lock.ErrUnusable},
		"encrypted": {lock.Record{Value: []byte("\x01\x01kciphertext")}, lock.ErrUnreadable},
		"newer":     {lock.Record{State: lock.StateNewer}, lock.ErrNewer},
	} {
		d := counter()
		d.Value = 1
		c.record.Version = lock.NewVersion()
		if err := d.Decode(&c.record); !errors.Is(err, document.ErrValue) || !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want ErrValue and %v", name, err, c.want)
		}
		if d.Value != 0 || d.Version != c.record.Version {
			t.Errorf("%s: got %+v, want the record's version and no value", name, d)
		}
	}
}

func TestFirstSecretWins(t *testing.T) {
	store, first := memstore.New(), lock.NewToken()
	for _, proposed := range []lock.Token{first, lock.NewToken()} {
		if got, err := document.Secret(t.Context(), store, "shop", "tickets", proposed); err != nil || got != first {
			t.Errorf("got %x and %v, want %x", got, err, first)
		}
		store.Advance(10 * 365 * 24 * time.Hour)
	}
}
