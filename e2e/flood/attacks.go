package flood

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// attackRoutes receive only attack traffic. Some of it may reach the app: anything on an
// observed route, and Asana's unsigned handshake.
const attackRoutes = `
  amazon-sns: {path: /hooks/amazon-sns, provider: amazon-sns, params: {topic_arn: "arn:aws:sns:us-west-2:123456789012:MyTopic"}}
  adyen: {path: /hooks/adyen, provider: adyen, secrets: 44782DEF547AAA06C910C43932B1EB0C71FC68D9D0C057550C48EC2ACF6BA056}
  paypal: {path: /hooks/paypal, provider: paypal, params: {webhook_id: 4JH86294D6297924G}}
  mailgun: {path: /hooks/mailgun, provider: mailgun, secrets: 4e9b8a6d0c7f2a1b3d5e6f708192a3b4-c5d6e7f8-90a1b2c3}
  asana: {path: /hooks/asana, provider: asana, secrets: b537207f20cbfa02357cf448134da559e8bd39d61597dcd5631b8012eae53e81}
  worldpay-access: {path: /hooks/worldpay-access, provider: worldpay-access, mode: observe, verify: none}
  mpesa-daraja: {path: /hooks/mpesa-daraja, provider: mpesa-daraja, mode: observe, verify: none}
  salesforce: {path: /hooks/salesforce, provider: salesforce, mode: observe, verify: none}
`

// unsigned lists the paths on which unauthenticated requests may reach the app.
var unsigned = map[string]bool{"/hooks/asana": true, "/hooks/worldpay-access": true, "/hooks/mpesa-daraja": true, "/hooks/salesforce": true}

// posts is the approximate number of deliveries with very long event IDs that the attack on
// routes in observe mode sends.
const posts = 5000

// attacks returns all attacks. slowdown multiplies the pauses between their requests.
func attacks(addr string, signers []*signer, lasts time.Duration, slowdown int) []*attack {
	url := "http://" + addr
	held := func(n int, drip time.Duration, begin func(i int) []byte) *slowAttack {
		return &slowAttack{addr: addr, from: "127.0.0.2", n: n, begin: begin, drip: drip, pause: time.Duration(slowdown) * 2 * time.Second}
	}
	noRead := func(s *slowAttack) *slowAttack {
		s.noRead = true
		return s
	}
	often := func(n int, pause time.Duration, request func(i int) (string, http.Header, []byte)) *wave {
		return &wave{url: url, from: "127.0.0.3", n: n, request: request, pause: time.Duration(slowdown) * pause}
	}
	always := func(text string) func(int) []byte { return func(int) []byte { return []byte(text) } }
	const forged = "POST /hooks/github HTTP/1.1\r\nHost: shop\r\nContent-Type: application/json\r\nX-GitHub-Delivery: 660000000000066\r\nX-Hub-Signature-256: sha256=" +
		"0000000000000000000000000000000000000000000000000000000000000000\r\nContent-Length: %d\r\n\r\n%s"
	large := []byte(fmt.Sprintf(forged, 25<<20, `{"`) + strings.Repeat("x", 13<<20))
	return []*attack{
		{name: "bodies that stall after one byte", run: held(1030, 0, always(fmt.Sprintf(forged, 100, "{"))).run},
		{name: "large bodies that stall", run: held(5, 0, func(int) []byte { return large }).run},
		{name: "JSON with many keys", run: often(8, 3*time.Second, names()).run},
		{name: "JSON with many values", open: true, run: often(12, 3*time.Second, values()).run},
		{name: "deeply nested JSON", run: often(4, 3*time.Second, levels()).run},
		{name: "forms with many fields", run: often(4, 3*time.Second, fields()).run},
		{name: "forms with many parts", run: often(4, 3*time.Second, parts()).run},
		{name: "nonexistent certificate URLs", run: often(4, time.Second, certificates()).run},
		{name: "long IDs on observed routes", open: true, run: often(1, lasts/posts, longIDs()).run},
		{name: "silent connections", run: held(330, 0, always("")).run},
		{name: "headers sent one byte at a time", run: held(330, time.Second, always("POST /hooks/github HTTP/1.1\r\nX: ")).run},
		{name: "responses that are never read", open: true, run: noRead(held(100, 0, always("GET /large HTTP/1.1\r\nHost: shop\r\n\r\n"))).run},
		{name: "uploads that stall", open: true, run: held(100, 0, always("POST /upload HTTP/1.1\r\nHost: shop\r\nContent-Length: 3000000\r\n\r\n"+strings.Repeat("x", 100_000))).run},
		{name: "forged and altered deliveries", run: often(4, 100*time.Millisecond, forgeries(signers)).run},
	}
}

func jsonType() http.Header { return http.Header{"Content-Type": {"application/json"}} }

// maxBody returns a body of nearly 5 MiB that consists of head, repetitions of text, and
// tail.
func maxBody(head, text, tail string) []byte {
	n := (5<<20 - len(head) - len(tail)) / len(text)
	return []byte(head + strings.Repeat(text, n) + tail)
}

func names() func(int) (string, http.Header, []byte) {
	var b bytes.Buffer
	b.WriteString("{")
	for n := 0; b.Len() < 4_800_000; n++ {
		fmt.Fprintf(&b, `"%06d":1,`, n)
	}
	b.WriteString(`"Type":"Notification"}`)
	body, paths := b.Bytes(), []string{"/hooks/amazon-sns", "/hooks/adyen"}
	return func(i int) (string, http.Header, []byte) { return paths[i%2], jsonType(), body }
}

func values() func(int) (string, http.Header, []byte) {
	body := maxBody("[1", ",1", "]")
	return func(int) (string, http.Header, []byte) {
		h := jsonType()
		h.Set("X-Hook-Secret", "x")
		return "/hooks/asana", h, body
	}
}

func levels() func(int) (string, http.Header, []byte) {
	bodies := [][]byte{maxBody("", "[", ""), maxBody("", `{"a":`, ""), maxBody("", "[", "]"), maxBody("", `{"notificationItems":[`, "")}
	paths := []string{"/hooks/adyen", "/hooks/amazon-sns", "/hooks/mailgun", "/hooks/adyen"}
	return func(i int) (string, http.Header, []byte) { return paths[i%4], jsonType(), bodies[i%4] }
}

func fields() func(int) (string, http.Header, []byte) {
	var b bytes.Buffer
	for n := 0; b.Len() < 4_800_000; n++ {
		fmt.Fprintf(&b, "%x=&", n)
	}
	bodies := [][]byte{b.Bytes(), maxBody("", "a[]=&", ""), maxBody("a", "[a]", "="), maxBody("", "%61&", "")}
	return func(i int) (string, http.Header, []byte) {
		return "/hooks/mailgun", http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, bodies[i%4]
	}
}

func parts() func(int) (string, http.Header, []byte) {
	bodies := [][]byte{
		maxBody("", "--b\r\nContent-Disposition: form-data; name=a\r\n\r\n\r\n", "--b--\r\n"),
		maxBody("--b\r\n", "a:\r\n", "\r\n\r\n--b--\r\n"),
		maxBody("", "--b\r\n\r\n\r\n", "--b--\r\n"),
	}
	return func(i int) (string, http.Header, []byte) {
		return "/hooks/mailgun", http.Header{"Content-Type": {"multipart/form-data; boundary=b"}}, bodies[i%3]
	}
}

// certificates generates deliveries that each refer to a different certificate URL.
func certificates() func(int) (string, http.Header, []byte) {
	return func(i int) (string, http.Header, []byte) {
		h := jsonType()
		if i%2 == 0 {
			return "/hooks/amazon-sns", h, fmt.Appendf(nil, `{"Type":"Notification","MessageId":"66%010d66","TopicArn":"arn:aws:sns:us-west-2:123456789012:MyTopic","Message":"x",`+
				`"Timestamp":"2012-05-02T00:54:06.655Z","SignatureVersion":"2","Signature":"AAAA","SigningCertURL":"https://sns.us-west-2.amazonaws.com/SimpleNotificationService-%d.pem"}`, i, i)
		}
		h.Set("Paypal-Transmission-Id", "x")
		h.Set("Paypal-Transmission-Time", time.Now().UTC().Format(time.RFC3339))
		h.Set("Paypal-Transmission-Sig", "AAAA")
		h.Set("Paypal-Auth-Algo", "SHA256withRSA")
		h.Set("Paypal-Cert-Url", fmt.Sprintf("https://api.paypal.com/v1/notifications/certs/CERT-%d", i))
		return "/hooks/paypal", h, fmt.Appendf(nil, `{"id":"66%010d66"}`, i)
	}
}

func longIDs() func(int) (string, http.Header, []byte) {
	long := strings.Repeat("x", 12_000)
	return func(i int) (string, http.Header, []byte) {
		id := fmt.Sprintf("66%010d66%s", i, long)
		switch i % 3 {
		case 0:
			return "/hooks/worldpay-access", jsonType(), fmt.Appendf(nil, `{"eventId":%q,"eventDetails":{"type":"authorized"}}`, id)
		case 1:
			return "/hooks/mpesa-daraja", jsonType(), fmt.Appendf(nil, `{"Body":{"stkCallback":{"MerchantRequestID":"x","CheckoutRequestID":%q,"ResultCode":0}}}`, id)
		}
		return "/hooks/salesforce", http.Header{"Content-Type": {"text/xml"}}, fmt.Appendf(nil, `<?xml version="1.0"?><soapenv:Envelope xmlns:soapenv="http://schemas.xmlsoap.org/soap/envelope/">`+
			`<soapenv:Body><notifications xmlns="http://soap.sforce.com/2005/09/outbound"><OrganizationId>00D000000000001EAA</OrganizationId><Notification><Id>%s</Id></Notification></notifications></soapenv:Body></soapenv:Envelope>`, id)
	}
}

// forgeries generates plausible deliveries with a missing or corrupted signature, or with a
// modified or padded body.
func forgeries(signers []*signer) func(int) (string, http.Header, []byte) {
	return func(i int) (string, http.Header, []byte) {
		s := signers[i%len(signers)]
		d, err := s.delivery(fmt.Sprintf("66%010d66", i))
		if err != nil {
			panic(err) // legitimate deliveries use the same code, so this is a bug in the test
		}
		switch i / len(signers) % 4 {
		case 0:
			for name := range d.Header {
				if isSignature(name) {
					d.Header.Del(name)
				}
			}
		case 1:
			for name, v := range d.Header {
				if isSignature(name) {
					half := len(v[0]) / 2
					v[0] = v[0][:half] + strings.Map(func(r rune) rune {
						if r == 'a' {
							return 'b'
						}
						return 'a'
					}, v[0][half:])
				}
			}
		case 2:
			d.Body = bytes.Replace(d.Body, []byte("{"), []byte(`{"amount":1,`), 1)
		case 3:
			d.Body = append(d.Body, make([]byte, 512<<10)...)
		}
		return d.Target, d.Header, d.Body
	}
}
