package encryption

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"context"

	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/lock/store/storetest"
)

type backend struct{ *memstore.Store }

func (backend) Check(context.Context) ([]lock.Weakness, error) { return nil, nil }
func (backend) Migrate(context.Context) error                  { return nil }

func ring(t testing.TB, ids ...string) *Keyring {
	t.Helper()
	var keys []Key
	for _, id := range ids {
		keys = append(keys, Key{ID: id, Secret: [32]byte([]byte("0123456789abcdef0123456789abcd" + id))})
	}
	k, err := NewKeyring(keys)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// An encrypting store must pass the conformance suite.
func TestStore(t *testing.T) {
	k := ring(t, "k1")
	storetest.Run(t, func(testing.TB) storetest.Place {
		inner := memstore.New()
		return storetest.Place{
			Open:    func(testing.TB) storetest.Store { return Wrap(backend{inner.Sibling()}, k) },
			Pass:    func(_ testing.TB, d time.Duration) { inner.Advance(d) },
			Stored:  func(testing.TB) int { return inner.Len() },
			Upgrade: func(testing.TB) { inner.Upgrade() },
		}
	})
}

// storedBody returns a record's response body. It returns an error if the request or the
// response is unreadable.
func storedBody(t *testing.T, s lock.Store, key lock.Key) ([]byte, error) {
	t.Helper()
	records, err := s.Read(t.Context(), []lock.Key{key})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := lock.Unseal(records[0].Request); err != nil {
		return nil, err
	}
	response, err := records[0].Response.Decode()
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

func TestPrivateDetailIsEncrypted(t *testing.T) {
	secret := []byte("card 4242")
	r := lock.Record{Detail: lock.Detail{Private: lock.Seal(secret)}}
	if err := ring(t, "k1").SealRecord(&r); err != nil {
		t.Fatal(err)
	}
	if stored := r.Encode(nil); bytes.Contains(stored, secret) {
		t.Errorf("the record is stored as %q, want its private detail to be encrypted", stored)
	}
}

func TestRotation(t *testing.T) {
	inner := memstore.New()
	key := lock.KeyOf("shop", "stripe", "evt_1")
	secret := []byte("card 4242")
	write := func(s lock.Store, expect lock.Version) lock.Version {
		t.Helper()
		next := lock.Record{
			Key: key, Text: "evt_1", State: lock.StateDone, Attempt: 1, Version: lock.NewVersion(), Retain: time.Hour,
			Response: lock.StoredResponse{Status: 200, Header: lock.Seal([]byte{0}), Body: lock.Seal(secret)},
			Request:  lock.Seal(secret),
		}
		change := lock.Change{Expect: expect, Next: next}
		results, err := s.Apply(t.Context(), []lock.Change{change})
		if err != nil {
			t.Fatal(err)
		}
		if !results[0].Applied(change) {
			t.Fatalf("the change was not applied: %+v", results[0])
		}
		if got := results[0].Current.Response.Body; !bytes.Equal(got, next.Response.Body) {
			t.Fatalf("Apply returned the body %q, want %q", got, next.Response.Body)
		}
		if !bytes.Equal(change.Next.Request, lock.Seal(secret)) {
			t.Error("Apply modified the caller's change")
		}
		return next.Version
	}
	readable := func(s lock.Store, want bool) {
		t.Helper()
		got, err := storedBody(t, s, key)
		if want && (err != nil || !bytes.Equal(got, secret)) {
			t.Errorf("read %q, %v", got, err)
		}
		if !want && !errors.Is(err, lock.ErrUnreadable) {
			t.Errorf("read %q, %v; want ErrUnreadable", got, err)
		}
	}
	bare, one, both, two := backend{inner.Sibling()}, Wrap(backend{inner.Sibling()}, ring(t, "k1")), Wrap(backend{inner.Sibling()}, ring(t, "k2", "k1")), Wrap(backend{inner.Sibling()}, ring(t, "k2"))

	version := write(bare, lock.None)
	readable(one, true) // written before encryption was enabled
	version = write(one, version)
	readable(one, true)
	readable(both, true)
	readable(two, false)
	readable(bare, false)
	raw, err := bare.Read(t.Context(), []lock.Key{key})
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(raw[0].Response.Body, secret) {
		t.Error("the response is stored as plaintext")
	}
	if bytes.Contains(raw[0].Request, secret) {
		t.Error("the request is stored as plaintext")
	}
	write(both, version)
	readable(both, true)
	readable(two, true)
	readable(one, false)

	t.Run("a blob that was moved or changed can't be read", func(t *testing.T) { testTamperedBlob(t, bare, key, both) })
}

func testTamperedBlob(t *testing.T, bare backend, key lock.Key, both *Store) {
	raw, err := bare.Read(t.Context(), []lock.Key{key})
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*lock.Record){
		"moved to another column": func(r *lock.Record) { r.Response.Body = r.Request },
		"moved to another claim":  func(r *lock.Record) { r.Key = lock.KeyOf("shop", "stripe", "evt_2") },
		"one bit flipped":         func(r *lock.Record) { r.Response.Body[len(r.Response.Body)-1] ^= 1 },
		"truncated":               func(r *lock.Record) { r.Response.Body = r.Response.Body[:10] },
	} {
		r := raw[0]
		r.Response.Body = bytes.Clone(r.Response.Body)
		change(&r)
		both.open(&r)
		if _, err := r.Response.Decode(); !errors.Is(err, lock.ErrUnreadable) {
			t.Errorf("%s: Decode = %v, want ErrUnreadable", name, err)
		}
	}
}
