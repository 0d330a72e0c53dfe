package phpapp

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"oncegate/provider"
)

// Laravel inspects an app that uses Laravel 7 or later.
type Laravel struct {
	Dir string
	PHP PHP
}

// A PHP runs php in the app's directory and returns its standard output. That runs the app's
// own code, so it must not be done as root.
type PHP func(ctx context.Context, stdin string, args ...string) ([]byte, error)

// decode runs PHP and decodes the last line of output that is valid JSON. Other lines may be
// PHP notices.
func (php PHP) decode(ctx context.Context, into any, stdin string, args ...string) error {
	out, err := php(ctx, stdin, args...)
	if err != nil {
		return err
	}
	for _, line := range slices.Backward(bytes.Split(out, []byte("\n"))) {
		if json.Valid(line) {
			return json.Unmarshal(line, into)
		}
	}
	return errors.New("the output contains no JSON")
}

// A route is an item of the output of routes.php.
type route struct {
	Pattern, Handler, Name string
	Verbs                  []string
	// These fields tell whether the route's middleware requires a login, starts a session and
	// requires a CSRF token.
	Login, Session, CSRF bool
	// Sleeps is true if the handler's class or closure calls a function such as sleep.
	Sleeps bool
}

//go:embed routes.php
var routesScript string

func (r route) path() string    { return "/" + strings.TrimPrefix(r.Pattern, "/") }
func (r route) handler() string { return strings.TrimPrefix(r.Handler, `\`) }
func (r route) names() string   { return r.Pattern + " " + r.Name + " " + r.handler() }

func (r route) isWebhook() bool {
	return slices.Contains(r.Verbs, "POST") && !r.Login && namesWebhook(r.names())
}

// mayBeWebhook reports whether a provider could call the route, and something suggests that one does.
func (r route) mayBeWebhook(presets []*provider.Preset) bool {
	posts := slices.Contains(r.Verbs, "POST")
	named := namesWebhook(r.names()) || callbackName.MatchString(r.names())
	switch {
	case r.CSRF, r.Login && r.Session:
		return false
	case r.Login:
		return posts && named // the sender may have an API token
	case !posts:
		return named && !r.Session
	case r.Session:
		return true // someone has exempted it from the CSRF check
	}
	firstSegment, _, _ := strings.Cut(apiPrefix.ReplaceAllString(r.Pattern, ""), "/")
	startsWithProvider := providerIn(firstSegment, presets) != ""
	return startsWithProvider || suggestsWebhook(r.names(), presets) || paymentName.MatchString(r.names())
}

var (
	apiPrefix = regexp.MustCompile(`^(api/)?(v\d+/)?`)
	// paymentName includes widely used gateways that have no preset.
	paymentName = regexp.MustCompile(`(?i)payment|gateway|m-?pesa|sslcommerz`)
)

// Webhooks returns the app's webhook routes. If the app cannot boot, it returns the error together
// with the default webhook paths of the installed packages.
func (l Laravel) Webhooks(ctx context.Context, presets []*provider.Preset) (hooks []Webhook, err error) {
	packs, err := installed(l.Dir)
	if err != nil {
		return nil, err
	}
	var routes []route
	if err := l.PHP.decode(ctx, &routes, routesScript); err != nil {
		for _, p := range packs {
			if p.path != "" {
				hooks = append(hooks, Webhook{Path: p.path, Provider: p.provider, Source: "the default of " + p.name})
			}
		}
		return hooks, fmt.Errorf("booting the app to read its routes: %w", err)
	}
	entries, err := l.webhookClientEntries(ctx, routes)
	optional := regexp.MustCompile(`(/\{\w+\?\})+$`)
	for _, r := range routes {
		if !r.isWebhook() && !r.mayBeWebhook(presets) {
			continue
		}
		w := Webhook{Path: optional.ReplaceAllString(r.path(), ""), Optional: optional.FindString(r.path()), Source: r.handler()}
		w.Uncertain = !r.isWebhook()
		for _, p := range packs {
			if strings.HasPrefix(r.handler(), p.namespace) {
				w.Provider = p.provider
				w.Source = p.name
			}
		}
		w.Provider = cmp.Or(w.Provider, providerIn(r.names(), presets))
		if prefix, _ := Prefix(w.Path); prefix != "" {
			w.SharesPrefix = slices.ContainsFunc(routes, func(other route) bool {
				same := other.Pattern == r.Pattern && slices.Equal(other.Verbs, r.Verbs)
				return !same && strings.HasPrefix("/"+other.Pattern+"/", prefix)
			})
		}
		w.useWebhookClient(r.Name, entries, presets)
		hooks = append(hooks, w)
	}
	return hooks, err
}

// Settings contains the Laravel settings that affect webhooks.
type Settings struct {
	CSRF    []string `json:"-"`       // paths where a POST needs a CSRF token
	Proxies []string `json:"proxies"` // proxies that TrustProxies trusts
	Queue   string   `json:"queue"`   // the default connection
	// RetryAfter is the number of seconds after which the queue redelivers a job, or 0 if it
	// has no such setting.
	RetryAfter int `json:"retry_after"`
	// Timeout is the longest job timeout in seconds. TimeoutOf names where it is set.
	Timeout   int `json:"worker_timeout"`
	TimeoutOf string
}

//go:embed settings.php
var settingsScript string

// Settings boots the app to read its settings, so that env() and cached configuration are
// taken into account.
func (l Laravel) Settings(ctx context.Context) (Settings, error) {
	s := Settings{TimeoutOf: "config/horizon.php"}
	var routes []route
	if err := cmp.Or(l.PHP.decode(ctx, &s, settingsScript), l.PHP.decode(ctx, &routes, routesScript)); err != nil {
		return s, fmt.Errorf("booting the app: %w", err)
	}
	for _, r := range routes {
		if r.CSRF {
			s.CSRF = append(s.CSRF, r.path())
		}
	}
	if s.Timeout == 0 {
		s.Timeout = 60
		s.TimeoutOf = "queue:work without --timeout"
	}
	err := eachSource(filepath.Join(l.Dir, "app"), func(name, text string) {
		if seconds := longestTimeout(text); seconds > s.Timeout {
			s.Timeout = seconds
			s.TimeoutOf = "app/" + name
		}
	})
	return s, err
}

// These patterns capture a Laravel job's timeout in PHP source, such as `public $timeout = 5
// * 60;` or `#[Timeout(300)]`. They accept only numbers and products of numbers.
var (
	timeoutProperty  = regexp.MustCompile(`public\s+(?:\??int\s+)?\$timeout\s*=([\d_*\s]+);`)
	timeoutAttribute = regexp.MustCompile(`(?:#\[|,)\s*(?:\w*\\)*Timeout\(\s*(?:\w+:)?([\d_*\s]+)\)`)
)

// longestTimeout returns the longest job timeout in PHP source code, in seconds, or 0.
func longestTimeout(source string) (longest int) {
	matches := timeoutAttribute.FindAllStringSubmatch(source, -1)
	if strings.Contains(source, "ShouldQueue") {
		matches = append(matches, timeoutProperty.FindAllStringSubmatch(source, -1)...)
	}
	for _, match := range matches {
		seconds := 1
		for factor := range strings.SplitSeq(match[1], "*") {
			n, err := strconv.Atoi(strings.ReplaceAll(strings.TrimSpace(factor), "_", ""))
			if err != nil {
				n = 0
			}
			seconds *= n
		}
		longest = max(longest, seconds)
	}
	return longest
}
