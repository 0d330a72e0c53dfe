package phpapp

import (
	"context"
	"path"
	"regexp"
	"slices"
	"strings"

	"oncegate/internal/untrusted"
)

var (
	phpComment = regexp.MustCompile(`(?m)(^|\s)(//|#).*|(^|\s)/\*(?s:.*?)\*/`)
	// sleepCall matches PHP's functions and Laravel's Sleep class. routes.php has the same names.
	sleepCall = regexp.MustCompile(`(?i)(^|[^\w$>:])(u?sleep|time_nanosleep|time_sleep_until)\s*(\(|::)`)
)

// ScriptSleeps reports whether a URL path names a script under root that sleeps. It cannot see the
// code that the script includes.
func ScriptSleeps(root, urlPath string) bool {
	if path.Ext(urlPath) != ".php" {
		return false
	}
	text, _ := untrusted.ReadFile(path.Join(root, path.Clean(urlPath)), maxSource) // a rewrite rule may serve the path
	return sleepCall.Match(phpComment.ReplaceAll(text, nil))
}

// Sleepers returns a function that reports whether the handler for a URL path sleeps. Only the
// handler's own class counts, and not that of a package for which init has a lock rule.
func (l Laravel) Sleepers(ctx context.Context) func(urlPath string) bool {
	var routes []route
	_ = l.PHP.decode(ctx, &routes, routesScript) // Webhooks reports the error
	routes = slices.DeleteFunc(routes, func(r route) bool {
		isCashier := strings.HasPrefix(r.handler(), `Laravel\Cashier\`) || strings.HasPrefix(r.handler(), `Laravel\Paddle\`)
		return !r.Sleeps || isCashier
	})
	return func(urlPath string) bool {
		return slices.ContainsFunc(routes, func(r route) bool { return r.serves(urlPath) })
	}
}

// serves reports whether a URL path fits the route's pattern.
func (r route) serves(urlPath string) bool {
	segments := strings.Split(strings.TrimSuffix(urlPath, "/"), "/")
	for i, want := range strings.Split(r.path(), "/") {
		if i == len(segments) {
			return strings.HasSuffix(want, "?}")
		}
		if segments[i] != want && !strings.Contains(want, "{") {
			return false
		}
	}
	return len(segments) == strings.Count(r.path(), "/")+1
}
