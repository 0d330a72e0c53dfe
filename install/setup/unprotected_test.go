package setup

import (
	"strings"
	"testing"

	"oncegate/install/setup/phpapp"
)

func TestRouteAdviceNamesOnlyUsablePaths(t *testing.T) {
	for _, c := range []struct {
		path         string
		sharesPrefix bool
		want         string
	}{
		{"/pay/callback", false, "--route razorpay=/pay/callback"},
		{"/pay/callback/{order}", false, "--route razorpay='/pay/callback/{order}'"},
		{"/pay/callback/{order}", true, "--route razorpay=PATH for each path"},
		{"/orders/{order}/callback", false, "--route razorpay=PATH for each path"},
	} {
		w := phpapp.Webhook{Provider: "razorpay", Path: c.path, SharesPrefix: c.sharesPrefix}
		if got := routeAdvice(w); !strings.Contains(got, c.want) {
			t.Errorf("the advice for %s is %q, want %q in it", c.path, got, c.want)
		}
	}
}
