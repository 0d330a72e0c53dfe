package provider

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// Certificates may come from any SNS region, but not from S3 buckets or other hosts with
// similar names.
func TestSNSHosts(t *testing.T) {
	for host, want := range map[string]bool{
		"sns.us-east-1.amazonaws.com": true, "sns.eu-central-2.amazonaws.com": true, "sns.us-gov-west-1.amazonaws.com": true,
		"sns.ap-southeast-5.amazonaws.com": true, "sns.cn-north-1.amazonaws.com.cn": true,
		"sns.s3.amazonaws.com": false, "sns.s3-us-west-2.amazonaws.com": false, "sns.s3-accelerate.amazonaws.com": false,
		"sns.s3.amazonaws.com.cn": false, "sns.us-east-1.amazonaws.com.evil.example": false, "sns.us-east-1.evil.amazonaws.com": false,
	} {
		t.Run(host, func(t *testing.T) {
			f := get(t, "amazon-sns")
			d := f.sample(strings.Replace(f.Sample.Body, "sns.us-west-2.amazonaws.com", host, 1))
			// The fake key server serves a valid certificate for every host, so only the
			// allowlist can reject it.
			if got := f.verifier.Verify(context.Background(), f.sign(t, d, now)) == nil; got != want {
				t.Errorf("verified: %t", got)
			}
		})
	}
}

// Some providers check a URL with an unsigned request (a handshake), which must not contain
// an event's fields. Those fields must be forbidden in the query as well as in the body,
// because Laravel merges the two.
func TestUnsignedQuery(t *testing.T) {
	t.Run("asana", func(t *testing.T) {
		p, err := Get("asana")
		if err != nil {
			t.Fatal(err)
		}
		match, err := keyextract.CompileCondition(p.Handshakes[0].When)
		if err != nil {
			t.Fatal(err)
		}
		for target, want := range map[string]bool{"/asana": true, "/asana?project=7": true, "/asana?events=1": false, "/asana?events[0][action]=deleted": false} {
			d := &delivery.Delivery{Method: "POST", Target: target, Header: http.Header{"X-Hook-Secret": {"s"}}, Body: []byte(`{}`)}
			if ok, _ := match.Matches(keyextract.Parse(d)); ok != want {
				t.Errorf("%s: a handshake: %t", target, ok)
			}
		}
	})
}
