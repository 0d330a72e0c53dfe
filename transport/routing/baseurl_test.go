package routing

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"
)

// symfonyPath returns the path that Symfony routes by when the server rewrites all requests
// to /public/index.php.
func symfonyPath(p string) string {
	const script = "/public/index.php"
	decoded := unescapeOnce(p)
	switch at := strings.Index(p, script); {
	case strings.HasPrefix(decoded, script):
		return "/" + strings.TrimPrefix(decoded[len(script):], "/")
	case strings.HasPrefix(decoded, "/public/"):
		return decoded[len("/public"):]
	case at >= 0:
		p = p[at+len(script):]
	case strings.Contains(decoded, "index.php"):
		p = p[min(len(p), len(script)):]
	}
	return unescapeOnce("/" + strings.TrimPrefix(p, "/"))
}

func TestDirectoryBeforeTheScriptMatchesInAnyCase(t *testing.T) {
	const target = "/Shop/index.php/hooks/a"
	for _, p := range []Pattern{{Path: "/shop/hooks/a"}, {Path: "/shop/hooks/", Prefix: true}} {
		if !p.Matches(target) {
			t.Errorf("%s does not match %s", target, p.Path)
		}
	}
}

// eachPath calls f for every path formed by appending up to n pieces to p.
func eachPath(p string, n int, f func(string)) {
	if p != "" {
		f(p)
	}
	if n == 0 {
		return
	}
	for _, piece := range []string{"/hooks", "/open", "/3ds", "/index.php", "/public/index.php", "/a.php", "/AAAAAA", "/../.."} {
		eachPath(p+piece, n-1, f)
	}
	if p != "" {
		eachPath(p+"3ds", n-1, f)
	}
}

// A signed route must match every path for which Symfony runs its handler. After an unsigned
// route is added, each such path must still match, be rejected, or clearly belong to the
// unsigned route.
func TestUnsignedRouteIsNotABypass(t *testing.T) {
	accepts := func(p Pattern, path string) bool {
		return path == p.Path || p.Prefix && strings.HasPrefix(path, p.Path)
	}
	hooks := Pattern{Path: "/hooks/", Prefix: true}
	for _, c := range []struct{ signed, open Pattern }{
		{hooks, Pattern{Path: "/open"}},
		{hooks, Pattern{Path: "/hooks/open"}},
		{hooks, Pattern{Path: "/hooks/open/", Prefix: true}},
		{Pattern{Path: "/3ds"}, Pattern{Path: "/open/", Prefix: true}},
	} {
		alone, both := tableOf(c.signed), tableOf(c.signed, c.open)
		eachPath("", 5, func(target string) {
			r, run := Request{Method: "POST", Target: target}, symfonyPath(target)
			if alone.routeFor(target) == "" {
				if accepts(c.signed, run) {
					t.Fatalf("Symfony routes %s to %s, but no route matches", target, run)
				}
				return
			}
			if both.routeFor(target) == c.signed.Path || both.Ambiguous(r) || both.MayReachOther(r, func(string) bool { return true }) {
				return
			}
			p := strings.Replace(Canonical(target), "/index.php/", "/", 1)
			written := strings.HasSuffix(p, c.open.Path) || c.open.Prefix && strings.Contains(p+"/"+target, c.open.Path)
			signed := func(p string) bool { return accepts(c.signed, p) && !accepts(c.open, p) && !accepts(c.open, p+"/") }
			if signed(run) || signed(Canonical(target)) {
				t.Fatalf("%s bypasses %s through %s", target, c.signed.Path, c.open.Path)
			}
			if !written && !accepts(c.open, run) {
				t.Fatalf("%s matches the open route %s, but Symfony routes it to %s", target, c.open.Path, run)
			}
		})
	}
}

func TestMayReachOtherIsLinearInRoutes(t *testing.T) {
	r := Request{Method: "POST", Target: "/open.php/%41" + strings.Repeat("a", 10_000)}
	perRoute := func(n int) time.Duration {
		table, least := paths("/open"), time.Hour
		for i := range n {
			table.Add(Pattern{Path: fmt.Sprintf("/hooks/%d/", i), Prefix: true}, "signed")
		}
		for range 5 { // use the fastest of five runs, in case the machine is busy
			start := time.Now()
			for range 100 / n {
				table.MayReachOther(r, func(string) bool { return true })
			}
			least = min(least, time.Since(start))
		}
		return least / 100
	}
	if few, many := perRoute(10), perRoute(100); many > 4*few {
		t.Errorf("time per route is %s with 10 routes and %s with 100", few, many)
	}
}

func TestBaseStrippingAllocationsAreBounded(t *testing.T) {
	table := tableOf(shopPatterns[0], Pattern{Path: "/hooks/", Prefix: true})
	target := "/%41index.phpx/wc-api/wc-api/wc-api/wc-api/" + strings.Repeat("a", 60_000)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	table.routeFor(target)
	runtime.ReadMemStats(&after)
	if n := (after.TotalAlloc - before.TotalAlloc) / uint64(len(target)); n > 150 {
		t.Errorf("Find allocated %d times the size of the target", n)
	}
}
