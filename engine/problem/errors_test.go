package problem

import (
	"strings"
	"testing"

	"oncegate/telemetry/outcome"
)

func TestAdviceKeepsTheValueToCopy(t *testing.T) {
	long := "/" + strings.Repeat("hooks/", 50)
	for _, err := range []*UnexpectedError{
		{Part: "URL", Setting: "accept_urls", Value: "/?rest_route=/wc/v3/payments/webhook&_for=*&token=*&nonce=*&signature=*", HasQuery: true},
		{Part: "URL", Setting: "accept_urls", Value: long + "?id=*", HasQuery: true},
		{Part: "URL", Setting: "accept_urls", Value: long},
	} {
		if got, want := outcome.CutDetail(err.Error()), `accept_urls: ["`+err.Value+`"]`; !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want it to end with %q", got, want)
		}
	}
}
