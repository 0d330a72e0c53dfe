package lock_test

import (
	"errors"
	"math/rand"
	"reflect"
	"testing"
	"testing/quick"

	"oncegate/lock"
)

// fullRecord has a value in every field that is encoded, those yet to be added too.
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
	t.Run("every field comes back", func(t *testing.T) {
		var got lock.Record
		want := fullRecord()
		if err := got.Decode(want.Encode(nil)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got\n%+v, want\n%+v (%v)", got, want, err)
		}
	})
	const stored = "\x04\x100123456789abcdef" + "\x06\x01\x04" + "\x08\x05evt_1" + "\x16\x02\x90\x03" + "\x18\x02ok"
	want := lock.Record{
		Version: lock.Version([]byte("0123456789abcdef")), State: lock.StateDone, Text: "evt_1", AnswerStatus: 200, AnswerBody: []byte("ok"),
	}
	t.Run("what is stored keeps its meaning", func(t *testing.T) {
		if got := string(want.Encode(nil)); got != stored || want.Newer() {
			t.Errorf("got %q", got)
		}
	})
	t.Run("C04 a field of a newer release holds the record", func(t *testing.T) {
		var got lock.Record
		if err := got.Decode([]byte(stored + "\xc8\x03new")); err != nil || !got.Newer() || got.Text != want.Text {
			t.Errorf("got %+v, %v", got, err)
		}
	})
	t.Run("damage is no record", func(t *testing.T) {
		for _, text := range []string{stored[:len(stored)-1], stored + "\x01\x01n", "\x04\x01v", "\x06\x02\x84\x04", "\xc8"} {
			if err := new(lock.Record).Decode([]byte(text)); !errors.Is(err, lock.ErrUnfit) {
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
