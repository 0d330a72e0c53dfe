package proxy_test

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"io"
	"maps"
	"math/big"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/verify"
)

// A handshakeCase is a provider's handshake request.
type handshakeCase struct {
	method, target, body string
	header               map[string]string
	signed               bool
	result               string
	// near lists variations of the request and their expected results.
	near []nearMiss
}

type nearMiss struct {
	name   string
	change func(*handshakeCase)
	status int
	result string
}

var jsonType = map[string]string{"Content-Type": "application/json"}

func unsigned(c *handshakeCase) { c.signed = false }

func handshakeCases() map[string]handshakeCase {
	body := func(text string) func(*handshakeCase) { return func(c *handshakeCase) { c.body = text } }
	return map[string]handshakeCase{
		"slack": {"POST", "/hook", `{"token":"t","type":"url_verification","challenge":"c1"}`, jsonType, true, "handshake", []nearMiss{
			{"unsigned", unsigned, 401, "unverified"},
			{"with an event's ID", body(`{"type":"url_verification","challenge":"c1","event_id":"Ev1"}`), 200, "fresh"},
		}},
		"zoom": {"POST", "/hook", `{"event":"endpoint.url_validation","payload":{"plainToken":"p"},"event_ts":1654503849680}`, jsonType, true, "handshake", []nearMiss{
			{"unsigned", unsigned, 401, "unverified"},
			{"without a token", body(`{"event":"endpoint.url_validation","payload":{}}`), 200, "fresh"},
		}},
		"meta": {"GET", "/hook?hub.mode=subscribe&hub.challenge=1158201444&hub.verify_token=v", "", nil, false, "handshake", nil},
		"amazon-sns": {"POST", "/hook", `{"Type":"SubscriptionConfirmation","MessageId":"m1","Token":"t","TopicArn":"arn:aws:sns:us-west-2:123456789012:MyTopic",` +
			`"Message":"You have chosen to subscribe","SubscribeURL":"https://sns.us-west-2.amazonaws.com/?Action=ConfirmSubscription","Timestamp":"2012-04-26T20:45:04.751Z",` +
			`"SignatureVersion":"2","Signature":"@signature@","SigningCertURL":"https://sns.us-west-2.amazonaws.com/cert.pem"}`,
			map[string]string{"Content-Type": "text/plain; charset=UTF-8"}, true, "handshake", []nearMiss{
				{"unsigned", unsigned, 503, "unverified"}, // SNS does not retry after a 4xx
				{"of another topic", func(c *handshakeCase) { c.body = strings.ReplaceAll(c.body, "MyTopic", "Theirs") }, 503, "unverified"},
			}},
		"cloudevents": {"OPTIONS", "/hook", "", map[string]string{"WebHook-Request-Origin": "events.example"}, false, "handshake", nil},
		"asana": {"POST", "/hook", `{}`, map[string]string{"Content-Type": "application/json", "X-Hook-Secret": "s"}, false, "handshake", []nearMiss{
			{"with an event", body(`{"events":[{"action":"changed"}]}`), 401, "unverified"},
			{"with events that PHP reads from an object", body(`{"events":{"a":{"action":"changed"}}}`), 401, "unverified"},
			{"with an event in a form that is JSON too", func(c *handshakeCase) {
				c.body = `{"a":"&payload={}&"}`
				c.header = map[string]string{"Content-Type": "application/x-www-form-urlencoded", "X-Hook-Secret": "s"}
			}, 401, "unverified"},
			{"with an event in the query", func(c *handshakeCase) { c.target = "/hook?events[0][action]=deleted" }, 401, "unverified"},
			{"compressed", func(c *handshakeCase) {
				c.body = "\x01\x02\x00\xfd\xff{}" // an uncompressed deflate block
				c.header = map[string]string{"Content-Type": "application/json", "Content-Encoding": "deflate", "X-Hook-Secret": "s"}
			}, 401, "unverified"},
			{"without the secret", func(c *handshakeCase) { c.header = jsonType }, 401, "unverified"},
			{"with an invalid signature", func(c *handshakeCase) {
				c.header = map[string]string{"Content-Type": "application/json", "X-Hook-Secret": "s", "X-Hook-Signature": strings.Repeat("00", 32)}
			}, 401, "unverified"},
			{"a signed heartbeat", func(c *handshakeCase) { c.header, c.body, c.signed = jsonType, `{"events":[]}`, true }, 200, "handshake"},
			{"an unsigned heartbeat", func(c *handshakeCase) { c.header, c.body = jsonType, `{"events":[]}` }, 401, "unverified"},
		}},
		"xero": {"POST", "/hook", `{"events":[],"firstEventSequence":0,"lastEventSequence":0,"entropy":"S0m3"}`, jsonType, true, "handshake", []nearMiss{
			{"signed wrong, as Xero does on purpose", func(c *handshakeCase) {
				c.signed, c.header = false, map[string]string{"Content-Type": "application/json", "X-Xero-Signature": strings.Repeat("A", 43) + "="}
			}, 401, "unverified"},
			{"no list of events", body(`{"events":null}`), 422, "unkeyed"},
		}},
		"discord-interactions": {"POST", "/hook", `{"id":"1","application_id":"2","type":1,"version":1}`, map[string]string{"Content-Type": "application/json", "X-Signature-Timestamp": "1700000000"}, true, "handshake", []nearMiss{
			{"signed wrong, as Discord does on purpose", func(c *handshakeCase) {
				c.signed = false
				c.header = map[string]string{"Content-Type": "application/json", "X-Signature-Timestamp": "1700000000", "X-Signature-Ed25519": strings.Repeat("00", 64)}
			}, 401, "unverified"},
			{"a command", body(`{"id":"3","application_id":"2","type":2}`), 200, "fresh"},
		}},
		"discord-events": {"POST", "/hook", `{"version":1,"application_id":"2","type":0}`, map[string]string{"Content-Type": "application/json", "X-Signature-Timestamp": "1700000000"}, true, "handshake", []nearMiss{
			{"unsigned", unsigned, 401, "unverified"},
			{"an event", body(`{"version":1,"application_id":"2","type":1,"event":{"type":"x"}}`), 200, "fresh"},
		}},
	}
}

// unsignedCases returns unsigned handshakes, with attempts to smuggle an event through them.
func unsignedCases() map[string]handshakeCase {
	to := func(target string) func(*handshakeCase) { return func(c *handshakeCase) { c.target = target } }
	signed := func(method, target, body string) func(*handshakeCase) {
		return func(c *handshakeCase) { *c = handshakeCase{method: method, target: target, body: body, signed: true} }
	}
	return map[string]handshakeCase{
		"x-twitter": {"GET", "/hook?crc_token=MDQ3ZTk2%2B_-%3D&nonce=MTU0", "", nil, false, "handshake", []nearMiss{
			{"an event as the token for the app to sign", to("/hook?crc_token=%7B%22for_user_id%22:%221%22%7D"), 401, "unverified"},
			{"an event in a second token", to("/hook?crc_token=a&crc.token=%7B%7D"), 401, "unverified"},
			{"an event in a bracketed field", to("/hook?crc_token=a&%5Bcrc_token%5D=%7B%7D"), 401, "unverified"},
			{"an event after a semicolon", to("/hook?crc_token=a&x=;crc_token=%7B%7D"), 401, "unverified"},
			{"a captured event, for the challenge's handler", signed("GET", "/hook", `{"for_user_id":"1"}`), 405, "malformed"},
			{"a token as a body, the event in the query", signed("POST", "/hook?for_user_id=1", "1"), 401, "unverified"},
			{"a token beside a captured event", signed("GET", "/hook?crc_token=%7B%7D", "{}"), 401, "unverified"},
		}},
		"woocommerce": {"POST", "/hook?shop=1", "webhook_id=7", map[string]string{"Content-Type": "application/x-www-form-urlencoded"}, false, "handshake", []nearMiss{
			{"with an event", func(c *handshakeCase) { c.body += "&id=123&status=completed" }, 401, "unverified"},
			{"with an event in brackets", func(c *handshakeCase) { c.body += "&[id]=123&[status]=completed" }, 401, "unverified"},
			{"with an event in the query", to("/hook?id=123&status=completed"), 401, "unverified"},
		}},
	}
}

func TestHandshakesOfProviders(t *testing.T) {
	t.Parallel()
	cases := handshakeCases()
	maps.Copy(cases, unsignedCases())
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			f := newPresetFixture(t, newMem(), name, "wait: 1s")
			sign := f.signer(name)
			f.app.handle(func(w http.ResponseWriter, req *http.Request) {
				io.WriteString(w, "challenge "+req.URL.Query().Get("hub.challenge"))
			})
			send := func(c *handshakeCase) (clientResponse, *http.Request) {
				d := &delivery.Delivery{Method: c.method, Target: c.target, Header: http.Header{}, Body: []byte(c.body)}
				for name, value := range c.header {
					d.Header.Set(name, value)
				}
				req := f.post(d.Target, c.body)
				req.Method, req.Header = c.method, d.Header
				if c.signed {
					req = f.completeWith(sign, d)
				}
				return f.send(req), req
			}
			for range 3 {
				got, req := send(&c)
				if got.status != 200 || got.result != c.result {
					t.Fatalf("got %d %q, want 200 %q", got.status, got.result, c.result)
				}
				if !strings.HasPrefix(got.body, "challenge ") {
					t.Fatalf("body = %q, want the app's challenge", got.body)
				}
				app := f.app.last(t)
				if app.method != c.method {
					t.Errorf("forwarded method = %v, want %v", app.method, c.method)
				}
				app.wantTarget(t, c.target)
				app.wantBody(t, bodyOf(t, req))
			}
			f.wantHits(3)
			if n := f.records(); n != 0 {
				t.Errorf("%d claims were made", n)
			}
			for _, n := range c.near {
				other := c
				other.header = maps.Clone(c.header)
				n.change(&other)
				if got, _ := send(&other); got.status != n.status || got.result != n.result {
					t.Errorf("%s: got %d %q, want %d %q", n.name, got.status, got.result, n.status, n.result)
				}
			}
		})
	}
}

// Before it enables a webhook, Xero sends an invalid signature and expects a 401 with an
// empty body.
func TestBareRejections(t *testing.T) {
	t.Parallel()
	for provider, bare := range map[string]bool{"xero": true, "linear": false} {
		t.Run(provider, func(t *testing.T) {
			f := newPresetFixture(t, newMem(), provider, "wait: 1s")
			got := f.send(f.post("/hook", `{"events":[]}`, "Content-Type", "application/json", "X-Xero-Signature", strings.Repeat("A", 43)+"="))
			got.want(t, 401, "unverified")
			if (got.body == "") != bare {
				t.Errorf("body = %q, want empty: %v", got.body, bare)
			}
		})
	}
}

// signer returns a Verifier that can sign as the provider. For SNS, it first installs fake
// keys on the route.
func (f *presetFixture) signer(name string) *verify.Verifier {
	f.t.Helper()
	if name != "amazon-sns" {
		return f.route.Verifier
	}
	c := f.load("namespace: shop\n" + f.yaml)
	var signs *verify.Verifier
	c.Routes[0].Verifier, signs = fakeProviderKeys(f.t, f.route.Preset.Verify, map[string]string{"topic_arn": f.route.Preset.Params["topic_arn"].Example})
	if err := f.engine.Reload(c); err != nil {
		f.t.Fatal(err)
	}
	return signs
}

// fakeProviderKeys generates a certificate. It returns a Verifier that fetches it and one
// that signs with its key.
func fakeProviderKeys(t testing.TB, specs []verify.Spec, params map[string]string) (checks, signs *verify.Verifier) {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	page := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	if checks, err = verify.Compile(specs, verify.Options{Params: params, Transport: keyServer(page)}); err != nil {
		t.Fatal(err)
	}
	spec := specs[0]
	if len(spec.Any) > 0 {
		spec = spec.Any[0]
	}
	spec.Keys = nil
	signs, err = verify.Compile([]verify.Spec{spec}, verify.Options{Params: params, Secrets: func() ([]string, error) {
		return []string{string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))}, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	return checks, signs
}

// keyServer is an http.RoundTripper that always returns the same certificate.
type keyServer []byte

func (k keyServer) RoundTrip(req *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: 200, Body: io.NopCloser(bytes.NewReader(k)), Request: req}, nil
}

// The signature does not cover the query. If a query could make an event a handshake, a copy of the
// event would reach the app without a claim.
func TestHandshakeMatchesOnlyItsOwnMethods(t *testing.T) {
	t.Parallel()
	const handshake = "handshakes: [{name: challenge, methods: GET, when: {query: challenge, present: true}}]"
	f := newFixture(t, newApp(t), newMem(), acmeRouteFrom(handshake, jsonID))
	req := f.acme(`{"id":"evt_1"}`)
	req.URL.RawQuery = "challenge=1"
	f.expect(req, 200, "fresh")
}

// PHP gives a handler the body of any request, and many handlers do not check the method.
func TestUnsignedHandshakeWithASafeMethodHasNoBody(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"GET", "HEAD", "OPTIONS"} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			handshake := "handshakes: [{name: check, unsigned: true, methods: " + method + ", when: {method: true, equals: " + method + "}}]"
			f := newFixture(t, newApp(t), newMem(), acmeRouteFrom(handshake, "methods: [POST, "+method+"]"))
			req := f.post("/hooks/acme", `{"id":"forged"}`)
			req.Method = method
			f.expect(req, 401, "unverified")
			f.wantHits(0)
		})
	}
}

// Without a php.ini, a cookie replaces the form field of the same name in $_REQUEST.
func TestUnsignedHandshakeCarriesNoCookies(t *testing.T) {
	t.Parallel()
	const handshake = "handshakes: [{name: empty, unsigned: true, when: {form: events, equals: '[]'}}]"
	f := newFixture(t, newApp(t), newMem(), acmeRouteFrom(handshake, ""))
	req := f.post("/hooks/acme", "events=[]", "Content-Type", delivery.Form, "Cookie", "events=forged")
	f.expect(req, 200, "handshake")
	wantHeader(t, f.app.last(t).header, "Cookie", "")
}

func TestUnsignedHandshakeHidesNoEventFromOtherParsers(t *testing.T) {
	t.Parallel()
	const plain = `{"verification_token":"t"}`
	for name, c := range map[string]struct {
		contentType, connection, body string
		forwarded                     bool
	}{
		"JSON":                        {"application/json", "", plain, true},
		"UTF-8":                       {"application/json; charset=UTF-8", "", plain, true},
		"quoted UTF-8":                {`application/json;charset="utf-8"; v=1`, "", plain, true},
		"no Content-Type":             {"", "", plain, true},
		"another member in capitals":  {"application/json", "", `{"verification_token":"t","ID":1}`, true},
		"UTF-7":                       {"application/json; charset=utf-7", "", `{"verification_token":"t+ACIALAAi-type+ACIAOgAi-page.deleted"}`, false},
		"UTF-7 after UTF-8":           {"application/json; charset=utf-8; charset=utf-7", "", plain, false},
		"a form without a type":       {"", "", `{"verification_token":"&type=page.deleted&"}`, false},
		"a form that loses its type":  {"application/json", "Content-Type", `{"verification_token":"&type=page.deleted&"}`, false},
		"an event's name in capitals": {"application/json", "", `{"verification_token":"t","\u0054ype":"page.deleted"}`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newPresetFixture(t, newMem(), "notion", "wait: 1s")
			req := f.post("/hook", c.body)
			req.Header = http.Header{}
			if c.contentType != "" {
				req.Header.Set("Content-Type", c.contentType)
			}
			if c.connection != "" {
				req.Header.Set("Connection", c.connection)
			}
			if c.forwarded {
				f.expect(req, 200, "handshake")
				return
			}
			f.expect(req, 401, "unverified")
			f.wantHits(0)
		})
	}
}
