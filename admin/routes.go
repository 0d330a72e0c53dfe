package admin

import (
	"net"
	"time"

	"oncegate/config"
	"oncegate/transport/agentproto"
)

// A Route is a configured route, without its secrets.
type Route struct {
	Name          string               `json:"name"`               // the route's name
	Path          string               `json:"path"`               // the URL path that receives deliveries
	Provider      string               `json:"provider,omitempty"` // the provider preset
	Scope         string               `json:"scope"`              // the scope of the route's events
	Mode          string               `json:"mode"`               // the configured mode
	Verified      bool                 `json:"verified"`           // whether the route verifies the sender
	OnUnknown     config.UnknownPolicy `json:"on_unknown"`         // retry or hold
	Agent         agentproto.Mode      `json:"agent,omitempty"`    // how the PHP agent runs events: off, track or transaction
	OnStoreOutage config.Fallback      `json:"on_store_outage"`    // how deliveries are handled while the store is down
	Record        config.RecordPolicy  `json:"store_requests"`     // which requests are stored
	AppLimit      float64              `json:"app_limit"`          // the longest the app can work on a request, in seconds
	RetryWindow   float64              `json:"retry_window"`       // how long the sender retries an event, in seconds
	Retention     float64              `json:"retention"`          // how long a settled claim is kept, in seconds
	Tags          []string             `json:"tags,omitempty"`     // the names of the tags that the route extracts
}

// CanDrain reports whether the scope's inbox can be drained without losing events.
func (svc *Service) CanDrain(scope string) bool { return !svc.drainLoses(scope) }

// Settings returns the current configuration. It never returns nil.
func (svc *Service) Settings() *config.Config {
	if svc.Config == nil {
		return &config.Config{}
	}
	return svc.Config()
}

// LocalURL returns the URL at which a listen address can be reached from the same host.
func LocalURL(address string) string {
	host, port, err := net.SplitHostPort(address)
	wildcard := host == "" || net.ParseIP(host).IsUnspecified()
	if err == nil && wildcard {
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

// scopeOf returns the scope of the named route or queue. If there is none, it returns name.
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

// Routes returns the configured routes.
func (svc *Service) Routes() []Route {
	routes := []Route{}
	for _, r := range svc.Settings().Routes {
		routes = append(routes, Route{
			Name: r.Name, Path: r.Pattern.String(), Provider: r.Provider, Scope: r.Scope, Mode: r.ModeName(), Agent: r.Agent,
			Verified: r.Verifier != nil, OnUnknown: r.OnUnknown, OnStoreOutage: r.OnStoreOutage, Record: r.StoreRequests,
			AppLimit: r.AppLimit.Seconds(), RetryWindow: r.RetryWindow().Seconds(), Retention: r.Retention.Seconds(), Tags: svc.tagNames(r.Scope),
		})
	}
	return routes
}

// A JobScope is a scope of the claims API.
type JobScope struct {
	Name      string               `json:"name"`       // the scope's name, which reports list like a route
	OnUnknown config.UnknownPolicy `json:"on_unknown"` // retry or hold
	AppLimit  float64              `json:"app_limit"`  // the longest that a job may run, in seconds
	Retention float64              `json:"retention"`  // how long a settled claim is kept, in seconds
}

// JobScopes returns the configured scopes of the claims API.
func (svc *Service) JobScopes() (scopes []JobScope) {
	for _, s := range svc.Settings().Claims.Scopes {
		scopes = append(scopes, JobScope{s.Name, s.OnUnknown, s.Policy.AppLimit.Seconds(), s.Policy.Retention.Seconds()})
	}
	return scopes
}

// Seconds converts a number of seconds, as used in the API, to a duration.
func Seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
