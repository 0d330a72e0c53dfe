package proxy_test

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"oncegate/delivery"
)

const soap = `<?xml version="1.0" encoding="UTF-8"?>` + "\r\n" + `<soapenv:Envelope xmlns:soapenv="http://schemas.xmlsoap.org/soap/envelope/"><soapenv:Body><notificationsResponse xmlns="http://soap.sforce.com/2005/09/outbound"><Ack>true</Ack></notificationsResponse></soapenv:Body></soapenv:Envelope>`

var providerResponses = []struct {
	preset, more string
	status       int
	kind, body   string
}{
	{"adyen", "", 200, "text/plain; charset=UTF-8", "[accepted]"},
	{"salesforce", "mode: enforce\n    verify: none", 200, "text/xml; charset=utf-8", soap},
	{"telegram", "", 200, "application/json", `{"method":"sendMessage","chat_id":1111111,"text":"caf\u00e9 \/ ☕"}` + "\n"},
	{"twilio", "", 200, "text/xml", "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Response><Message>Hi</Message></Response>"},
	{"twilio-voice", "", 200, "application/xml", "<Response><Say>Hi</Say></Response>"},
	{"dropbox-sign", "", 200, "text/html; charset=UTF-8", "Hello API Event Received"},
	{"multisafepay", "", 200, "text/html; charset=UTF-8", "OK"},
	{"slack", "", 200, "application/json; charset=utf-8", `{"response_type":"in_channel","text":"ok"}`},
	{"discord-interactions", "", 200, "application/json", `{"type":4,"data":{"content":"ok"}}`},
	{"discord-events", "", 204, "", ""},
	{"xero", "", 200, "", ""},
}

// Some providers interpret the response body, so duplicates must receive exactly the app's
// bytes.
func TestProviderResponsesAreReplayedExactly(t *testing.T) {
	t.Parallel()
	for _, c := range providerResponses {
		t.Run(c.preset, func(t *testing.T) {
			f := newPresetFixture(t, newMem(), c.preset, "wait: 20s\n    "+c.more)
			arrived, open := make(chan bool, 1), make(chan bool)
			f.app.handle(func(w http.ResponseWriter, _ *http.Request) {
				arrived <- true
				<-open
				w.Header()["Content-Type"] = nil // disable content sniffing
				if c.kind != "" {
					w.Header().Set("Content-Type", c.kind)
				}
				w.Header().Set("Set-Cookie", "laravel_session=secret")
				w.WriteHeader(c.status)
				io.WriteString(w, c.body)
			})
			first := f.sendAsync(f.sample())
			<-arrived
			second := f.sendAsync(f.sample())
			f.inFlight(2)
			close(open)
			check := func(got clientResponse, result string) {
				t.Helper()
				length := strconv.Itoa(len(c.body))
				if c.status == 204 {
					length = ""
				}
				if got.err != nil {
					t.Errorf("%s: reading the response: %v", result, got.err)
				}
				got.want(t, c.status, result)
				got.wantBody(t, c.body)
				wantHeader(t, got.header, "Content-Type", c.kind)
				wantHeader(t, got.header, "Content-Length", length)
				if cookie := got.header.Get("Set-Cookie"); (cookie != "") != (result == "fresh") {
					t.Errorf("%s: the cookie is %q", result, cookie)
				}
			}
			check(<-first, "fresh")
			check(<-second, "replay")
			for range 2 {
				check(f.send(f.sample()), "replay")
			}
			f.wantHits(1)
		})
	}
}

func TestPresetsRecognizeAFailureInTheBody(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ preset, more, failure, success string }{
		{"multisafepay", "", "invalid token", "OK"},
		{"dropbox-sign", "max_stored_response: 4KiB", strings.Repeat("a long error page ", 20_000), "Hello API Event Received"},
		{"salesforce", "mode: enforce\n    verify: none", strings.Replace(soap, "true", "false", 1), soap},
	} {
		t.Run(c.preset, func(t *testing.T) {
			f := newPresetFixture(t, newMem(), c.preset, c.more)
			f.app.reply(200, c.failure)
			f.expect(f.sample(), 200, "failed").wantBody(t, c.failure)
			f.app.reply(200, c.success)
			f.expect(f.sample(), 200, "fresh")
			f.expect(f.sample(), 200, "replay").wantBody(t, c.success)
			f.wantHits(2)
		})
	}
}

// sample returns the preset's sample, which is signed if the route verifies it.
func (f *presetFixture) sample() *http.Request {
	f.t.Helper()
	d := f.route.Preset.Delivery("/hook")
	if f.route.Verifier != nil {
		return f.complete(d)
	}
	return f.unsignedOf(d)
}

// unsignedOf converts a delivery to a request without signing it.
func (f *presetFixture) unsignedOf(d *delivery.Delivery) *http.Request {
	f.t.Helper()
	req := f.post(d.Target, string(d.Body))
	req.Method, req.Header = d.Method, d.Header
	return req
}
