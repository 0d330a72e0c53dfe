package provider

import (
	"bytes"
	"compress/zlib"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// An attacker can prepend a compressed forgery to a captured form. If verification read the
// raw form and key extraction read the decompressed one, the delivery could be resent under
// any key.
func TestCompressedPrefixIsRejected(t *testing.T) {
	for _, coding := range []string{"deflate", "Deflate", "br, deflate", "identity, deflate"} {
		t.Run(coding, func(t *testing.T) {
			f := get(t, "braintree")
			d := f.sign(t, f.sample(""), now)
			if err := f.verifier.Verify(context.Background(), d); err != nil {
				t.Fatal(err)
			}
			genuine := d.Body
			d.Body = append(append(deflated(t), '&'), genuine...)
			if err := f.verifier.Verify(context.Background(), d); err != nil {
				t.Fatalf("Verify without Content-Encoding: %v", err)
			}
			d.Header.Set("Content-Encoding", coding)
			if err := f.verifier.Verify(context.Background(), d); err == nil {
				t.Errorf("verified, with the key %q", f.key(d))
			}
			d.Header.Set("Content-Encoding", "UTF-8") // not a compression format
			if err := f.verifier.Verify(context.Background(), d); err != nil {
				t.Error(err)
			}
		})
	}
}

// If only some values are signed, unsigned additions must not make the app read different
// values or run a different handler.
func TestUnsignedAdditionsAreRejected(t *testing.T) {
	for name, c := range map[string]struct{ preset, contentType, added string }{
		"JSON that is a form too":         {"adyen", "application/x-www-form-urlencoded", `"x":"&notificationItems[0][a]=b&",`},
		"a method in JSON":                {"adyen", "application/json", `"\u005fmethod":"OPTIONS",`},
		"a method in a form":              {"braintree", "application/x-www-form-urlencoded", "&.method=OPTIONS"},
		"form that Laravel reads as JSON": {"payu-india", "application/x-www-form-urlencoded; a=/json", ""},
		"fully signed form read as JSON":  {"twilio", "application/x-www-form-urlencoded; a=+json", ""},
		"space after the signature":       {"ozow", "application/x-www-form-urlencoded", "+"},
		"tab after the signature":         {"peach-checkout", "application/x-www-form-urlencoded", "%09"},
	} {
		f := get(t, c.preset)
		d := f.sign(t, f.sample(""), now)
		if rest, isJSON := bytes.CutPrefix(bytes.TrimSpace(d.Body), []byte("{")); isJSON {
			d.Body = append([]byte("{"+c.added), rest...)
		} else {
			d.Body = append(d.Body, c.added...)
		}
		d.Header.Set("Content-Type", c.contentType)
		if f.verifier.Verify(t.Context(), d) == nil {
			t.Errorf("%s: Verify succeeded, want an error", name)
		}
	}
}

// TestFormInDisguise checks that a correctly signed form is rejected if an attacker adds
// unsigned content that the app would read instead, such as surrounding JSON or an uploaded
// file.
func TestFormInDisguise(t *testing.T) {
	inJSON := func(_ *testing.T, d *delivery.Delivery) {
		d.Body = fmt.Appendf(nil, `{"status":"success","z":TRUE,"x":"&%s&"}`, d.Body) // only PHP accepts TRUE in JSON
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
		f := get(t, c.preset)
		d := f.sign(t, f.sample(""), now)
		c.change(t, d)
		if f.verifies(d) != c.genuine {
			t.Errorf("%s: verified = %t", name, !c.genuine)
		}
	}
}

// deflated returns a compressed form whose raw bytes also parse as a single form field, because
// they contain no "%", "&" or "=". The bytes are fixed, since a compressor's output may change.
func deflated(t *testing.T) []byte {
	t.Helper()
	const forgery = "bt_payload=forged0&bt_signature=x"
	compressed, err := hex.DecodeString("789c4b2a892f48acccc94f4cb14dcb2f4a4f4d31504b2a892fce4ccf4b2c292d4ab5ad0000dbde0ce6")
	if err != nil {
		t.Fatal(err)
	}
	r, err := zlib.NewReader(bytes.NewReader(compressed))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(r); err != nil || string(got) != forgery {
		t.Fatalf("got the form %q and error %v, want %q", got, err, forgery)
	}
	return compressed
}

// Slack does not sign Content-Type, and any workspace member can put text in the body. An
// event that is resent as a form must not become a different event or a handshake.
func TestSlackAsForm(t *testing.T) {
	f := get(t, "slack")
	for _, text := range []string{"&trigger_id=2&", "&ssl_check=1&", "&payload=%7B%7D&", `&payload=%7B%22trigger_id%22:%222%22%7D&`, "plain"} {
		t.Run(text, func(t *testing.T) {
			d := f.sample(`{"type":"event_callback","event_id":"Ev1","event":{"type":"message","text":"` + text + `"}}`)
			d = f.sign(t, d, now)
			d.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			if err := f.verifier.Verify(context.Background(), d); err != nil {
				t.Fatal(err)
			}
			if key := f.key(d); key != "" && key != "Ev1" {
				t.Errorf("got key %q, want Ev1 or none", key)
			}
			for _, h := range f.Handshakes {
				match, err := keyextract.CompileCondition(h.When)
				if err != nil {
					t.Fatal(err)
				}
				if ok, _ := match.Matches(keyextract.Parse(d)); ok {
					t.Errorf("the event matches handshake %s", h.Name)
				}
			}
		})
	}
}
