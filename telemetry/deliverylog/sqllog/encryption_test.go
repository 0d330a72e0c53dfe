package sqllog_test

import (
	"bytes"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/encryption"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/deliverylog/sqllog"
)

func ring(t *testing.T, ids ...string) *encryption.Keyring {
	t.Helper()
	var keys []encryption.Key
	for _, id := range ids {
		keys = append(keys, encryption.Key{ID: id, Secret: [32]byte([]byte("0123456789abcdef0123456789abcd" + id))})
	}
	k, err := encryption.NewKeyring(keys)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// Details are encrypted with the first key of a keyring, and can be read by any keyring that
// contains that key.
func TestKeys(t *testing.T) {
	onStores(t, func(t *testing.T, open opener) {
		bare := open(sqllog.Options{})
		one := open(sqllog.Options{Keyring: ring(t, "k1")})
		both := open(sqllog.Options{Keyring: ring(t, "k2", "k1")})
		two := open(sqllog.Options{Keyring: ring(t, "k2")})
		now := time.Now().UTC().Truncate(time.Microsecond)
		written := map[*sqllog.Store]deliverylog.Entry{}
		for i, s := range []*sqllog.Store{bare, one, both} {
			e := entry(i+1, "evt_canary", now.Add(time.Duration(i)*time.Second))
			e.Remote, e.Who, e.Why = "198.51.100.7", "alice canary", "why canary"
			e.Response = &deliverylog.Response{Header: []deliverylog.HeaderLine{{Name: "Link", Value: "canary"}}, Size: 6, Stored: 6, Body: []byte("canary")}
			if err := s.Write(t.Context(), []deliverylog.Entry{e}); err != nil {
				t.Fatal(err)
			}
			written[s] = e
		}
		read := func(s *sqllog.Store) []deliverylog.Entry {
			t.Helper()
			found, err := s.Find(t.Context(), deliverylog.Query{Namespace: "shop", Scope: "stripe", Digest: written[bare].Key.Digest, Limit: 9})
			if err != nil || len(found) != 3 {
				t.Fatalf("%d entries, %v", len(found), err)
			}
			return found
		}
		sealed := func(e deliverylog.Entry) deliverylog.Entry {
			e.Details = deliverylog.Details{Unreadable: true}
			return e
		}
		before, old, young := written[bare], written[one], written[both]
		for name, c := range map[string]struct {
			by   *sqllog.Store
			want []deliverylog.Entry
		}{
			"without a key":              {bare, []deliverylog.Entry{before, sealed(old), sealed(young)}},
			"before the rotation":        {one, []deliverylog.Entry{before, old, sealed(young)}},
			"while the old key is there": {both, []deliverylog.Entry{before, old, young}},
			"when the old key has gone":  {two, []deliverylog.Entry{before, sealed(old), young}},
		} {
			if got := read(c.by); !reflect.DeepEqual(got, c.want) {
				t.Errorf("%s: found\n%+v, want\n%+v", name, got, c.want)
			}
		}
		t.Run("a rewritten entry uses the new key", func(t *testing.T) {
			old.Count, old.Last = 2, old.Last.Add(time.Minute)
			if err := both.Write(t.Context(), []deliverylog.Entry{old}); err != nil {
				t.Fatal(err)
			}
			if got := read(two)[1]; !reflect.DeepEqual(got, old) {
				t.Errorf("found %+v", got)
			}
		})
		t.Run("counts are readable without a key", func(t *testing.T) {
			logged, err := countDeliveries(t, bare)
			if err != nil || logged != 4 {
				t.Errorf("counted %d deliveries, want 4 (error: %v)", logged, err)
			}
		})
	})
}

// Encrypted details contain no plaintext, and are unreadable if they are modified or copied
// to another entry.
func TestEncryptedDetailsAreAuthenticated(t *testing.T) {
	path := t.TempDir() + "/deliveries.db"
	s := must(t)(sqllog.SQLite(path, sqllog.Options{Keyring: ring(t, "k1")}))
	for i := range 2 {
		e := entry(i, fmt.Sprint("evt_canary", i), time.Now().Add(time.Duration(i)*time.Second))
		e.Remote, e.Why, e.Retry, e.Response = "canary", "canary", "canary", &deliverylog.Response{Size: 6, Stored: 6, Body: []byte("canary")}
		if err := s.Write(t.Context(), []deliverylog.Entry{e}); err != nil {
			t.Fatal(err)
		}
	}
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var id, first, second []byte
	if err := db.QueryRow(`SELECT a.id, a.details, b.details FROM oncegate_delivery_log a, oncegate_delivery_log b WHERE a.id < b.id`).Scan(&id, &first, &second); err != nil {
		t.Fatal(err)
	}
	for _, clear := range []string{"canary", "naïve"} {
		if bytes.Contains(first, []byte(clear)) {
			t.Errorf("the stored details contain plaintext: %q", first)
		}
	}
	cut := bytes.Clone(first)
	cut[len(cut)-1] ^= 1
	for name, details := range map[string][]byte{"from another entry": second, "changed": cut, "cut": first[:20], "nothing": {}} {
		if _, err := db.Exec("UPDATE oncegate_delivery_log SET details = ? WHERE id = ?", details, id); err != nil {
			t.Fatal(err)
		}
		found, err := s.Find(t.Context(), deliverylog.Query{Namespace: "shop", Limit: 9})
		if err != nil {
			t.Fatalf("%s: Find: %v", name, err)
		}
		if len(found) != 2 {
			t.Fatalf("%s: found %d entries, want 2", name, len(found))
		}
		if !found[0].Unreadable {
			t.Errorf("%s: the altered entry is readable", name)
		}
		if found[1].Unreadable {
			t.Errorf("%s: the intact entry is unreadable", name)
		}
	}
}

// Forget and Scrub must remove the data from all SQLite files, even while they are open.
func TestForgetScrubsFiles(t *testing.T) {
	dir := t.TempDir()
	s := must(t)(sqllog.SQLite(dir+"/deliveries.db", sqllog.Options{}))
	for i := range 50 {
		e := entry(i, fmt.Sprint("evt_", i%2), time.Now())
		e.Remote = fmt.Sprint("canary", i%2)
		if err := s.Write(t.Context(), []deliverylog.Entry{e}); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Forget(t.Context(), lock.KeyOf("shop", "stripe", "evt_1")); err != nil {
		t.Fatal(err)
	}
	if err := s.Scrub(t.Context()); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(dir + "/*")
	if err != nil || len(files) < 2 {
		t.Fatalf("Glob = %v, %v; want at least two files", files, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(text, []byte("canary1")) {
			t.Errorf("%s still contains the erased data", file)
		}
	}
}
