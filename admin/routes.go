package admin

import (
	"context"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
)

// A Route is a configured route, without its secrets.
type Route struct {
	Name          string               `json:"name"`               // its name
	Path          string               `json:"path"`               // where its deliveries arrive
	Provider      string               `json:"provider,omitempty"` // its preset
	Scope         string               `json:"scope"`              // what its claims are kept under
	Mode          string               `json:"mode"`               // enforce, inbox, when-verified, observe or off, as configured
	Off           *fleet.Note          `json:"off,omitempty"`      // an operator has switched it off, whatever mode says
	Verified      bool                 `json:"verified"`           // it checks who sends
	OnUnknown     config.UnknownPolicy `json:"on_unknown"`         // retry, hold or witness
	OnStoreOutage config.Fallback      `json:"on_store_outage"`    // refuse or forward
	Record        config.RecordPolicy  `json:"record"`             // what is kept of requests: none, unsettled, headers or full
	AppLimit      float64              `json:"app_limit"`          // the longest the app can work on a request, in seconds
	RetryWindow   float64              `json:"retry_window"`       // how long its sender goes on sending an event, in seconds
	Retention     float64              `json:"retention"`          // how long a settled claim is kept, in seconds
	Tags          []string             `json:"tags,omitempty"`     // the names of its events' tags
}

// Settings returns the configuration that stands.
func (svc *Service) Settings() *config.Config {
	if svc.Config == nil {
		return &config.Config{}
	}
	return svc.Config()
}

// PageURL is where people open the page.
func (svc *Service) PageURL(context.Context) (string, error) {
	c := svc.Settings()
	if c.AdminURL != nil {
		return c.AdminURL.String(), nil
	}
	return LocalURL(c.Admin), nil
}

// LocalURL is how a listener is reached from its own host.
func LocalURL(address string) string {
	if host, port, err := net.SplitHostPort(address); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		address = net.JoinHostPort("127.0.0.1", port)
	}
	return "http://" + address
}

// RouteNames returns the names of the routes, in the configuration's order.
func (svc *Service) RouteNames() (names []string) {
	for _, r := range svc.Settings().Routes {
		names = append(names, r.Name)
	}
	return names
}

func (svc *Service) route(name string) (*config.Route, error) {
	routes := svc.Settings().Routes
	if i := slices.IndexFunc(routes, func(r *config.Route) bool { return r.Name == name }); i >= 0 {
		return routes[i], nil
	}
	return nil, malformed("route", "none has that name; there %s", are(svc.RouteNames()))
}

// scopeOf returns the scope of the route or the queue with a name; else the name.
func (svc *Service) scopeOf(name string) string {
	for _, r := range svc.Settings().RoutesAndQueues() {
		if r.Name == name {
			return r.Scope
		}
	}
	return name
}

func (svc *Service) routesOf(scope string) (routes []*config.Route) {
	for _, r := range svc.Settings().RoutesAndQueues() {
		if r.Scope == scope {
			routes = append(routes, r)
		}
	}
	return routes
}

// Routes returns the routes there are. Its error is the store's, which knows what is
// switched off.
func (svc *Service) Routes(ctx context.Context) ([]Route, error) {
	off, err := svc.Shared().Notes(ctx, fleet.Off, svc.RouteNames())
	if err != nil {
		return nil, err
	}
	routes := []Route{}
	for _, r := range svc.Settings().Routes {
		routes = append(routes, Route{
			Name: r.Name, Path: r.Path, Provider: r.Provider, Scope: r.Scope, Mode: r.ModeName(), Off: off[r.Name],
			Verified: r.Verifier != nil, OnUnknown: r.OnUnknown, OnStoreOutage: r.OnStoreOutage, Record: r.Record,
			AppLimit: r.AppLimit.Seconds(), RetryWindow: r.RetryWindow().Seconds(), Retention: r.Retention.Seconds(), Tags: svc.tagNames(r.Scope),
		})
	}
	return routes, nil
}

// A JobScope is a scope of the claims API.
type JobScope struct {
	Name      string               `json:"name"`       // its name, under which reports have it as they do a route
	OnUnknown config.UnknownPolicy `json:"on_unknown"` // retry, hold or witness
	AppLimit  float64              `json:"app_limit"`  // the longest that a job may run, in seconds
	Retention float64              `json:"retention"`  // how long a settled claim is kept, in seconds
	Paused    bool                 `json:"paused"`     // claims_paused is set: no job begins
}

// JobScopes returns those there are.
func (svc *Service) JobScopes() (scopes []JobScope) {
	claims := &svc.Settings().Claims
	for _, s := range claims.Scopes {
		scopes = append(scopes, JobScope{s.Name, s.OnUnknown, s.Policy.AppLimit.Seconds(), s.Policy.Retention.Seconds(), claims.Paused})
	}
	return scopes
}

// A Switch takes oncegate out of the way of one route for a time, or puts it back.
type Switch struct {
	OffFor float64 `json:"off_for"` // for how many seconds, a day at most; 0 puts it back now
	Reason string  `json:"reason"`  // why; required
}

const (
	mostOff = 24 * time.Hour
	// mostReason bounds what an operator says, in bytes.
	mostReason = 1000
)

// Switch makes all replicas treat a route as if its mode were off, or no longer: this one
// at once, the others within fleet.Interval. Its error is ErrQuery or the store's.
func (svc *Service) Switch(ctx context.Context, name, who string, s Switch) error {
	route, err := svc.route(name)
	switch {
	case err != nil:
		return err
	case strings.TrimSpace(s.Reason) == "" || len(s.Reason) > mostReason:
		return malformed("the switch", "say why, in at most %d bytes", mostReason)
	case s.OffFor != 0 && !(s.OffFor >= 1 && s.OffFor <= mostOff.Seconds()):
		return malformed("the switch", "a route is switched off for a second to a day; for longer, say mode: off in the configuration")
	}
	if err := svc.Shared().SetNote(ctx, fleet.Off, name, who, s.Reason, Seconds(s.OffFor)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), afterwards)
	defer cancel()
	verb := "on"
	if s.OffFor > 0 {
		verb = "off"
	}
	err = svc.logSwitch(ctx, route.Scope, name, verb, who, s.Reason)
	if svc.Switched != nil {
		svc.Switched(ctx, name, who, s, err)
	}
	return nil
}

// logSwitch keeps a decision that is about no one event.
func (svc *Service) logSwitch(ctx context.Context, scope, name, verb, who, reason string) error {
	if svc.Evidence == nil {
		return nil
	}
	return svc.Evidence.Write(ctx, []deliverylog.Entry{deliverylog.Decided(deliverylog.Entry{
		Key: lock.Key{Namespace: svc.Namespace, Scope: scope}, Route: name, Result: verb, Facts: deliverylog.Facts{Who: who, Why: reason},
	})})
}

// Seconds returns the duration that the API writes as a number.
func Seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// dashboardURL fills a route's dashboard_url in; empty where the claim lacks a part of it.
func dashboardURL(pattern string, c *Claim) string {
	var pairs []string
	for _, tag := range append([]string{"key=" + c.Key}, c.Tags...) {
		if name, value, _ := strings.Cut(tag, "="); strings.Trim(value, ".") != "" {
			pairs = append(pairs, "{"+name+"}", strings.ReplaceAll(url.QueryEscape(strings.TrimPrefix(value, "#")), "+", "%20"))
		}
	}
	if link := strings.NewReplacer(pairs...).Replace(pattern); !strings.Contains(link, "{") {
		return link
	}
	return ""
}

// witnessQuestions are a route's, as configured; of a URL without what may be a credential.
func witnessQuestions(r *config.Route) (questions []string) {
	if r.Witness == nil {
		return nil
	}
	for _, rule := range r.Witness.Rules {
		if rule.SQL != "" {
			questions = append(questions, rule.SQL)
		}
		if u, err := url.Parse(rule.HTTP); err == nil && u.Host != "" {
			questions = append(questions, "GET "+u.Scheme+"://"+u.Host+u.Path)
		}
	}
	return questions
}
