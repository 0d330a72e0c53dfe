package provider

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"oncegate/keyextract"
)

var (
	// pings lists the providers whose harmless test event (probe) is their own ping event
	// instead of an invented type.
	pings = map[string]string{"github": "ping", "intercom": "ping", "pagerduty": "pagey.ping", "discord-interactions": `"type":1,`, "braintree": "bt_payload=PG5vdGlmaWNhdGlvbj48a2luZD5jaGVjazwva2luZD4"}
	// envelopeValues are generic values that may appear in both a provider's harmless test
	// event and its realistic sample.
	envelopeValues = []string{
		"notification_event", "webhook_event", "event_callback", "com.okta.event_hook", "Notification", "event", "webhook", "application",
		"@signature@", "@time@", "true", "false", "test", "SHA256withRSA", "HmacSHA256", "1700000000",
	}
	// sharedValues lists, by preset, further values that may appear in both the harmless
	// test event (probe) and the realistic sample.
	sharedValues = map[string][]string{
		"amazon-sns": {"arn:aws:sns:us-west-2:123456789012:MyTopic", "https://sns.us-west-2.amazonaws.com/SimpleNotificationService-oncegate.pem"}, // required for verification
		"contentful": {"x-contentful-signed-headers,x-contentful-timestamp"},
		"paypal":     {"https://api.paypal.com/v1/notifications/certs/CERT-360caa42-fca2a594-oncegate", "2016-02-18T20:01:35Z"}, // used only for verification
	}
	content = regexp.MustCompile(`>[^<>]+<`)
	random  = regexp.MustCompile(`[0-9a-f-]{15,}$`)
)

// values returns the JSON, form, XML and header values of s, without their names.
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

// TestProbes checks that an app cannot mistake a preset's probe for a real event. The probe
// is the harmless test event that "oncegate send" sends by default.
func TestProbes(t *testing.T) {
	for _, p := range all(t) {
		t.Run(p.Name, func(t *testing.T) {
			probe := p.ProbeSample()
			whole := strings.Join(append(values(probe), probe.Body, probe.Target), "\n")
			switch {
			case p.Probe.Description == "" || probe.Body == "" || probe.EventID == "":
				t.Fatal("the probe must set description, body and event_id")
			case pings[p.Name] != "" && !strings.Contains(whole, pings[p.Name]):
				t.Errorf("is not the provider's ping %q", pings[p.Name])
			case pings[p.Name] == "" && !strings.Contains(strings.ToLower(strings.ReplaceAll(whole, probe.EventID, probe.EventID[:strings.LastIndexByte(probe.EventID, '_')+1])), "oncegate"):
				t.Error("the probe must contain the word oncegate outside the random part of its ID")
			case p.Name != "braintree" && !random.MatchString(probe.EventID):
				t.Errorf("the ID %q is too short; generated IDs could collide with real ones", probe.EventID)
			}
			// The harmless test event (probe) must not reuse values from the realistic
			// sample, such as an event type or ID that the app might act on.
			for _, value := range values(p.Sample) {
				if len(value) < 4 || slices.Contains(envelopeValues, value) || slices.Contains(sharedValues[p.Name], value) || plainVersion.MatchString(value) {
					continue
				}
				if slices.Contains(values(probe), value) {
					t.Errorf("the probe reuses the sample's value %q", value)
				}
			}
			if p.Mode == "enforce" && p.Run != "latest" {
				rules, err := keyextract.Compile(p.KeySpec())
				if err != nil {
					t.Fatal(err)
				}
				v, err := rules.Extract(keyextract.Parse(probe.Delivery("/x")))
				if err != nil {
					t.Fatal(err)
				}
				if len(v.Keys) == 0 || v.Keys[0] == "" {
					t.Errorf("the probe's keys = %q, want a key", v.Keys)
				}
			}
		})
	}
}

// stripe-java throws an exception if it reads the object of an event that has no api_version.
func TestStripeProbeHasAnAPIVersion(t *testing.T) {
	presets := all(t)
	stripe := presets[slices.IndexFunc(presets, func(p *Preset) bool { return p.Name == "stripe" })]
	var event struct {
		APIVersion string `json:"api_version"`
	}
	if err := json.Unmarshal([]byte(stripe.Probe.Body), &event); err != nil {
		t.Fatal(err)
	}
	if event.APIVersion == "" {
		t.Errorf("the probe is %s, want an api_version in it", stripe.Probe.Body)
	}
}

// plainVersion matches version numbers and currency codes. A preset's harmless test event
// may have the same ones as its realistic sample.
var plainVersion = regexp.MustCompile(`^v?[0-9]{1,4}([.-][0-9]{1,2}){0,2}$|^[A-Z]{3}$`)
