package provider

import (
	"bytes"
	"compress/zlib"
	"context"
	"fmt"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// TestBodyOfTwoReaders: a genuine form behind a compressed one is read by the app
// as it stands, and must not be verified so and then be read decompressed for its
// key: a captured delivery could come again under any key.
func TestBodyOfTwoReaders(t *testing.T) {
	for _, coding := range []string{"deflate", "Deflate", "br, deflate", "identity, deflate"} {
		t.Run("B08 "+coding, func(t *testing.T) {
			b := get(t, "braintree")
			d := b.sign(t, b.sample(""), now)
			if err := b.verifier.Verify(context.Background(), d); err != nil {
				t.Fatal(err)
			}
			genuine := d.Body
			d.Body = append(append(deflated(t), '&'), genuine...)
			if err := b.verifier.Verify(context.Background(), d); err != nil {
				t.Fatalf("without a coding it is a form: %v", err)
			}
			d.Header.Set("Content-Encoding", coding)
			if err := b.verifier.Verify(context.Background(), d); err == nil {
				t.Errorf("verified, with the key %q", b.key(d))
			}
			d.Header.Set("Content-Encoding", "UTF-8") // which is none
			if err := b.verifier.Verify(context.Background(), d); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestUnsignedBesideSigned: what is added to a body of which only values are signed must not make
// the app read other values, or run another handler.
func TestUnsignedBesideSigned(t *testing.T) {
	for name, c := range map[string]struct{ preset, contentType, added string }{
		"JSON that is a form too":      {"adyen", "application/x-www-form-urlencoded", `"x":"&notificationItems[0][a]=b&",`},
		"a method in JSON":             {"adyen", "application/json", `"\u005fmethod":"OPTIONS",`},
		"a method in a form":           {"braintree", "application/x-www-form-urlencoded", "&.method=OPTIONS"},
		"a form, JSON to Laravel":      {"payu-india", "application/x-www-form-urlencoded; a=/json", ""},
		"the same, all signed":         {"twilio", "application/x-www-form-urlencoded; a=+json", ""},
		"a blank behind the signature": {"ozow", "application/x-www-form-urlencoded", "+"},
		"a tab behind the signature":   {"peach-checkout", "application/x-www-form-urlencoded", "%09"},
	} {
		b := get(t, c.preset)
		d := b.sign(t, b.sample(""), now)
		if rest, isJSON := bytes.CutPrefix(bytes.TrimSpace(d.Body), []byte("{")); isJSON {
			d.Body = append([]byte("{"+c.added), rest...)
		} else {
			d.Body = append(d.Body, c.added...)
		}
		d.Header.Set("Content-Type", c.contentType)
		if b.verifier.Verify(t.Context(), d) == nil {
			t.Errorf("B08 %s: verified", name)
		}
	}
}

// TestFormInDisguise: a genuine form is wrapped in what the app reads in its place.
func TestFormInDisguise(t *testing.T) {
	inJSON := func(_ *testing.T, d *delivery.Delivery) {
		d.Body = fmt.Appendf(nil, `{"status":"success","z":TRUE,"x":"&%s&"}`, d.Body) // TRUE is JSON to PHP alone
	}
	withFile := func(name string) func(*testing.T, *delivery.Delivery) {
		return func(t *testing.T, d *delivery.Delivery) {
			*d = *asMultipart(t, d)
			boundary, _, _ := bytes.Cut(d.Body, []byte("\r\n"))
			d.Body = fmt.Appendf(nil, "%s\r\nContent-Disposition: form-data; name=%q; filename=\"a\"\r\n\r\n1\r\n%s", boundary, name, d.Body)
		}
	}
	for name, c := range map[string]struct {
		preset  string
		change  func(*testing.T, *delivery.Delivery)
		genuine bool
	}{
		"in JSON":                      {"payu-india", inJSON, false},
		"a file among signed fields":   {"twilio", withFile("ErrorCode"), false},
		"a file among serialized ones": {"paddle-classic", withFile("alert_id[]"), false},
		"a file for a signed field":    {"payu-india", withFile("udf2"), false},
		"an attachment":                {"payu-india", withFile("receipt"), true},
	} {
		b := get(t, c.preset)
		d := b.sign(t, b.sample(""), now)
		c.change(t, d)
		if b.genuine(d) != c.genuine {
			t.Errorf("B08 %s: genuine: %t", name, !c.genuine)
		}
	}
}

// deflated returns a form, compressed, that is itself one odd field of a form.
func deflated(t *testing.T) []byte {
	t.Helper()
	for n := range 1000 {
		var out bytes.Buffer
		w := zlib.NewWriter(&out)
		if _, err := fmt.Fprintf(w, "bt_payload=forged%d&bt_signature=x", n); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if !bytes.ContainsAny(out.Bytes(), "%&=") {
			return out.Bytes()
		}
	}
	t.Fatal("none without signs of a form's own")
	return nil
}

// TestSlackAsForm: Slack signs the body and not its Content-Type, and everybody
// in a workspace writes into the body: sent once more as a form, an event is the
// same event, or refused; no handshake and no other.
func TestSlackAsForm(t *testing.T) {
	b := get(t, "slack")
	for _, text := range []string{"&trigger_id=2&", "&ssl_check=1&", "&payload=%7B%7D&", `&payload=%7B%22trigger_id%22:%222%22%7D&`, "plain"} {
		t.Run("B08 "+text, func(t *testing.T) {
			d := b.sample(`{"type":"event_callback","event_id":"Ev1","event":{"type":"message","text":"` + text + `"}}`)
			d = b.sign(t, d, now)
			d.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			if err := b.verifier.Verify(context.Background(), d); err != nil {
				t.Fatal(err)
			}
			if key := b.key(d); key != "" && key != "Ev1" {
				t.Errorf("it is %q now", key)
			}
			for _, h := range b.Handshakes {
				match, err := keyextract.CompileCondition(h.When)
				if err != nil {
					t.Fatal(err)
				}
				if holds, _ := match.Matches(keyextract.Parse(d)); holds {
					t.Errorf("it is the handshake %s", h.Name)
				}
			}
		})
	}
}
