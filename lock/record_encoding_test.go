package lock_test

import (
	"errors"
	"math/rand"
	"reflect"
	"testing"
	"testing/quick"

	"oncegate/lock"
)

// fullRecord sets every encoded field. It uses reflection, so that future fields are covered
// too.
func fullRecord() (r lock.Record) {
	random := rand.New(rand.NewSource(1))
	for _, field := range reflect.ValueOf(&r).Elem().Fields() {
		for field.IsZero() || field.Kind() == reflect.Slice && field.Len() == 0 {
			value, _ := quick.Value(field.Type(), random)
			field.Set(value)
		}
	}
	r.FirstSeen, r.LastSeen, r.Written, r.Clock = 0, 0, 0, 0
	return r
}

func TestEncoding(t *testing.T) {
	t.Run("every field survives a round trip", func(t *testing.T) {
		var got lock.Record
		want := fullRecord()
		if err := got.Decode(want.Encode(nil)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got\n%+v, want\n%+v (%v)", got, want, err)
		}
	})
	const stored = "\x04\x100123456789abcdef" + "\x06\x01\x04" + "\x08\x05evt_1" + "\x16\x02\x90\x03" + "\x18\x02ok"
	want := lock.Record{
		Version: lock.Version([]byte("0123456789abcdef")), State: lock.StateDone, Text: "evt_1", ResponseStatus: 200, ResponseBody: []byte("ok"),
	}
	t.Run("the format is stable", func(t *testing.T) {
		if got := string(want.Encode(nil)); got != stored || want.Newer() {
			t.Errorf("got %q", got)
		}
	})
	t.Run("an unrecognized field marks the record as newer", func(t *testing.T) {
		var got lock.Record
		if err := got.Decode([]byte(stored + "\xc8\x03new")); err != nil || !got.Newer() || got.Text != want.Text {
			t.Errorf("got %+v, %v", got, err)
		}
	})
	t.Run("corrupt data is rejected", func(t *testing.T) {
		for _, text := range []string{stored[:len(stored)-1], stored + "\x01\x01n", "\x04\x01v", "\x06\x02\x84\x04", "\xc8"} {
			if err := new(lock.Record).Decode([]byte(text)); !errors.Is(err, lock.ErrUnusable) {
				t.Errorf("%q: %v", text, err)
			}
		}
	})
}

func FuzzEncoding(f *testing.F) {
	full := fullRecord()
	f.Add(full.Encode(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		var first, again lock.Record
		if first.Decode(b) != nil {
			return
		}
		if err := again.Decode(first.Encode(nil)); err != nil || !reflect.DeepEqual(first, again) {
			t.Errorf("%+v became %+v, %v", first, again, err)
		}
	})
}
