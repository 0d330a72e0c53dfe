package provider

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"oncegate/keyextract"
)

// pings are the probes that are the provider's own pings: they bear no type that
// it doesn't have. Where a probe is of no type at all, bare says why that is
// nothing to act on.
var (
	pings = map[string]string{"github": "ping", "intercom": "ping", "pagerduty": "pagey.ping", "discord-interactions": `"type":1,`, "braintree": "bt_payload=PG5vdGlmaWNhdGlvbj48a2luZD5jaGVjazwva2luZD4"}
	// frame are values that say what kind of envelope it is, and ask for nothing.
	frame = []string{
		"notification_event", "webhook_event", "event_callback", "com.okta.event_hook", "Notification", "event", "webhook", "application",
		"@signature@", "@time@", "true", "false", "test", "SHA256withRSA", "HmacSHA256", "1700000000",
	}
	// same are values of the business-like sample that a probe may share, by preset.
	same = map[string][]string{
		"amazon-sns": {"arn:aws:sns:us-west-2:123456789012:MyTopic", "https://sns.us-west-2.amazonaws.com/SimpleNotificationService-oncegate.pem"}, // the route's own topic, or it is refused
		"contentful": {"x-contentful-signed-headers,x-contentful-timestamp"},
		"paypal":     {"https://api.paypal.com/v1/notifications/certs/CERT-360caa42-fca2a594-oncegate", "2016-02-18T20:01:35Z"}, // signed with, not acted on
	}
	content = regexp.MustCompile(`>[^<>]+<`)
	random  = regexp.MustCompile(`[0-9a-f-]{15,}$`)
)

// values are what stands in a delivery: the leaves of JSON, the fields of a form,
// the headers. Names are left out.
func values(s Sample) (all []string) {
	var walk func(v any)
	walk = func(v any) {
		switch v := v.(type) {
		case map[string]any:
			for _, one := range v {
				walk(one)
			}
		case []any:
			for _, one := range v {
				walk(one)
			}
		case string:
			var inner any
			if json.Unmarshal([]byte(v), &inner) == nil && strings.HasPrefix(v, "{") {
				walk(inner)
			}
			all = append(all, v)
		case json.Number:
			all = append(all, v.String())
		}
	}
	var doc any
	decoder := json.NewDecoder(strings.NewReader(s.Body))
	decoder.UseNumber()
	switch {
	case strings.Contains(s.Header["Content-Type"], "urlencoded"):
		for _, field := range strings.Split(s.Body, "&") {
			_, value, _ := strings.Cut(field, "=")
			walk(value)
		}
	case decoder.Decode(&doc) == nil:
		walk(doc)
	default:
		all = append(all, content.FindAllString(s.Body, -1)...)
	}
	for name, value := range s.Header {
		if name != "Content-Type" {
			all = append(all, value)
		}
	}
	return all
}

// TestProbes holds the samples that are sent unasked to what they promise: an app
// that works for real does nothing about them.
func TestProbes(t *testing.T) {
	for _, p := range all(t) {
		t.Run("U01 "+p.Name, func(t *testing.T) {
			probe := p.ProbeSample()
			whole := strings.Join(append(values(probe), probe.Body, probe.Target), "\n")
			switch {
			case p.Probe.Description == "" || probe.Body == "" || probe.EventID == "":
				t.Fatal("says too little")
			case pings[p.Name] != "" && !strings.Contains(whole, pings[p.Name]):
				t.Errorf("is not the provider's ping %q", pings[p.Name])
			case pings[p.Name] == "" && !strings.Contains(strings.ToLower(strings.ReplaceAll(whole, probe.EventID, probe.EventID[:strings.LastIndexByte(probe.EventID, '_')+1])), "oncegate"):
				t.Error("nothing but its ID says whose it is")
			case p.Name != "braintree" && !random.MatchString(probe.EventID):
				t.Errorf("the ID %q is so short that somebody may have what is made of it", probe.EventID)
			}
			// Nothing that the business-like sample says stands in the probe.
			for _, value := range values(p.Sample) {
				if len(value) < 4 || slices.Contains(frame, value) || slices.Contains(same[p.Name], value) || plainVersion.MatchString(value) {
					continue
				}
				if slices.Contains(values(probe), value) {
					t.Errorf("holds %q of the sample that looks like business", value)
				}
			}
			if p.Mode == "enforce" && p.Run != "latest" {
				rules, err := keyextract.Compile(p.KeySpec())
				if err != nil {
					t.Fatal(err)
				}
				if v, err := rules.Extract(keyextract.Parse(probe.Delivery("/x"))); err != nil || len(v.Keys) == 0 || v.Keys[0] == "" {
					t.Errorf("has no key: %v", err)
				}
			}
		})
	}
}

// plainVersion is a version, a currency or a code that says how to read the rest.
var plainVersion = regexp.MustCompile(`^v?[0-9]{1,4}([.-][0-9]{1,2}){0,2}$|^[A-Z]{3}$`)
