package provider

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/verify"
)

// TestShiftedFormBoundaries moves characters between the fields of a signed form. If the
// signature is still valid, the result must not run as a new event.
func TestShiftedFormBoundaries(t *testing.T) {
	more := map[string]string{"twilio": "&ErrorCode=30008&SmsSid=SM1"} // optional fields that the sample lacks
	for _, p := range all(t) {
		if !joins(p.Verify) {
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			f := newFixture(t, p)
			sample := f.sample("")
			sample.Body = append(sample.Body, more[p.Name]...)
			now := time.Now()
			d := f.sign(t, sample, now)
			want, err := f.rules.Extract(keyextract.Parse(d))
			if err != nil {
				t.Fatal(err)
			}
			verified, tried := 0, 0
			for _, other := range shiftedForms(t, d) {
				tried++
				other.Arrived = now
				if f.verifier.Verify(t.Context(), other) != nil {
					continue
				}
				verified++
				got, err := f.rules.Extract(keyextract.Parse(other))
				if err == nil && !slices.Equal(got.Keys, want.Keys) && (want.SecondaryKey == "" || got.SecondaryKey != want.SecondaryKey) {
					t.Errorf("modified form would run again with keys %v, secondary key %q:\n%s", got.Keys, got.SecondaryKey, other.Body)
				}
				if err != nil && p.OnMissingKey == "forward" {
					t.Errorf("modified form would be forwarded without a claim (%v):\n%s", err, other.Body)
				}
			}
			if tried < 100 {
				t.Errorf("only %d mutations were tried", tried)
			}
			t.Logf("%d of %d still verify", verified, tried)
		})
	}
}

// joins reports whether a scheme concatenates form fields without length prefixes.
func joins(specs []verify.Spec) bool {
	return slices.ContainsFunc(specs, func(s verify.Spec) bool {
		return s.Fields != nil && s.Fields.JSON == "" && s.Fields.Encode != "php" && !s.Fields.ValuesOnly || strings.Count(s.Signed, "{form:") > 1 || joins(s.Any)
	})
}

type pair struct{ name, value string }

// shiftedForms returns variants of d with the same characters divided into different fields.
func shiftedForms(t *testing.T, d *delivery.Delivery) (all []*delivery.Delivery) {
	t.Helper()
	fields := formFields(t, d)
	add := func(fields []pair) {
		var texts []string
		for _, f := range fields {
			texts = append(texts, url.QueryEscape(f.name)+"="+url.QueryEscape(f.value))
		}
		c := *d
		c.Header, c.Body = d.Header.Clone(), []byte(strings.Join(texts, "&"))
		all = append(all, &c)
	}
	with := func(i, n int, put ...pair) { add(slices.Replace(slices.Clone(fields), i, i+n, put...)) }
	sorted := slices.Clone(fields)
	slices.SortStableFunc(sorted, func(a, b pair) int { return strings.Compare(a.name, b.name) })
	for _, fields = range [][]pair{fields, sorted} {
		for i := range fields {
			f := fields[i]
			// Merge the field into the value or name of the previous field.
			if i > 0 {
				before := fields[i-1]
				for _, joint := range []string{"", "&", "%26", "\n"} {
					for _, sign := range []string{"", "=", "%3D"} {
						with(i-1, 2, pair{before.name, before.value + joint + f.name + sign + f.value})
						with(i-1, 2, pair{before.name + sign + before.value + joint + f.name, f.value})
					}
				}
				// Move the boundary between two fields.
				for n := range len(f.name) {
					with(i-1, 2, pair{before.name, before.value + f.name[:n]}, pair{f.name[n:], f.value})
				}
				for n := range len(before.value) {
					with(i-1, 2, pair{before.name, before.value[:n]}, pair{before.value[n:] + f.name, f.value})
				}
			}
			// Move the boundary between name and value, or split the field in two.
			text := f.name + f.value
			for n := range len(text) + 1 {
				with(i, 1, pair{text[:n], text[n:]})
				for m := n; m <= len(text); m++ {
					with(i, 1, pair{text[:n], text[n:m]}, pair{text[m:], ""})
				}
			}
			// Merge the first fields into the value of one field with an empty name. The
			// empty name sorts first, so a scheme that joins sorted fields without
			// separators would sign the same text.
			var rest string
			for _, f := range sorted[:min(i+1, len(sorted))] {
				rest += f.name + f.value
			}
			add(append([]pair{{"", rest}}, sorted[min(i+1, len(sorted)):]...))
			with(i, 1, pair{"", f.name + "=" + f.value}, pair{f.name + " ", f.value})
			with(i, 0, pair{"", ""})
		}
	}
	return all
}

// formFields returns the fields of a form in their order.
func formFields(t *testing.T, d *delivery.Delivery) []pair {
	var fields []pair
	for text := range strings.SplitSeq(string(d.Body), "&") {
		name, value, _ := strings.Cut(text, "=")
		name, err1 := url.QueryUnescape(name)
		value, err2 := url.QueryUnescape(value)
		if err1 != nil || err2 != nil {
			t.Fatalf("unescaping the field %q: name: %v, value: %v", text, err1, err2)
		}
		fields = append(fields, pair{name, value})
	}
	return fields
}

// TestShiftedValueBoundaries moves characters between signed JSON, query and header values.
func TestShiftedValueBoundaries(t *testing.T) {
	t.Run("amazon-sns", func(t *testing.T) {
		f := newFixture(t, mustPreset(t, "amazon-sns"))
		d := f.sample("")
		d.Body = setJSON(t, d.Body, "/Subject", []byte(`"S"`))
		d = f.sign(t, d, time.Now())
		id := text(getJSON(t, d.Body, "/MessageId"))
		c := *d
		c.Body = setJSON(t, setJSON(t, d.Body, "/Subject", absent), "/MessageId", []byte(fmt.Sprintf("%q", id+"\nSubject\nS")))
		if f.verifier.Verify(t.Context(), d) != nil || f.verifier.Verify(t.Context(), &c) == nil {
			t.Error("want the original accepted, and rejected once Subject is moved into MessageId")
		}
	})
	t.Run("adyen", func(t *testing.T) {
		const item = "/notificationItems/0/NotificationRequestItem/"
		f := newFixture(t, mustPreset(t, "adyen"))
		d := f.sample("")
		d.Body = setJSON(t, d.Body, item+"merchantReference", []byte(`"a:b"`))
		d = f.sign(t, d, time.Now())
		account := text(getJSON(t, d.Body, item+"merchantAccountCode"))
		c := *d
		c.Body = setJSON(t, setJSON(t, d.Body, item+"merchantReference", []byte(`"b"`)), item+"merchantAccountCode", []byte(fmt.Sprintf("%q", account+":a")))
		if f.verifier.Verify(t.Context(), d) != nil || f.verifier.Verify(t.Context(), &c) == nil {
			t.Error("want the original accepted, and rejected once part of the reference is moved into the account")
		}
	})
	t.Run("midtrans", func(t *testing.T) {
		f := get(t, "midtrans")
		for _, change := range []*strings.Replacer{
			strings.NewReplacer(`8851"`, `885"`, `"200"`, `"1200"`),
			strings.NewReplacer(`8851"`, `885"`, `"200"`, `"120"`, `"10000.00"`, `"010000.00"`),
		} {
			d := f.sign(t, f.sample(""), now)
			d.Body = []byte(change.Replace(string(d.Body)))
			if f.verifies(d) {
				t.Errorf("accepted a body with a shifted order ID: %s", d.Body)
			}
		}
	})
	t.Run("mercado-pago", func(t *testing.T) {
		f := get(t, "mercado-pago")
		d := f.sign(t, f.sample(""), now)
		d.Target = "/mercado-pago?data.id=20359978%3Brequest-id:" + d.Header.Get("X-Request-Id")
		d.Header.Del("X-Request-Id")
		if f.verifies(d) {
			t.Error("accepted a request whose request ID was moved into data.id")
		}
	})
}

func mustPreset(t *testing.T, name string) *Preset {
	t.Helper()
	p, err := Get(name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}
