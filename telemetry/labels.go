package telemetry

import (
	"sync"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"oncegate/telemetry/outcome"
)

// A Route supplies the label values for a configured route, so that they never come from a
// request.
type Route struct {
	Name string
	// Scope defaults to Name.
	Scope string
	// Path is the configured path.
	Path string
	// Upstream is where the route's deliveries go.
	Upstream Upstream
}

// An Upstream is the app's address.
type Upstream struct {
	Scheme string // http, https, unix, fcgi
	// Address is host:port, or a socket's path.
	Address string
}

// labels holds the allowed label values and caches the attributes for each combination. It
// is replaced when the configuration is reloaded.
type labels struct {
	routes   map[string]Route
	scopes   map[string]bool
	results  map[outcome.Result]bool
	upstream Upstream // for pass-through requests

	outcome, fromInbox, byOperator series[outcomeKey]
	route                          series[string]
	scope                          series[string]
	roundTrip                      series[string]
}

type outcomeKey struct {
	route  string
	result outcome.Result
}

func newLabels(upstream Upstream, routes []Route) *labels {
	l := &labels{routes: map[string]Route{}, scopes: map[string]bool{}, results: map[outcome.Result]bool{}, upstream: upstream}
	for _, word := range outcome.Results() {
		l.results[word] = true
	}
	for _, r := range routes {
		if r.Scope == "" {
			r.Scope = r.Name
		}
		l.routes[r.Name] = r
		l.scopes[r.Scope] = true
	}
	l.outcome.attrs = func(k outcomeKey) []attribute.KeyValue {
		return []attribute.KeyValue{attribute.String("route", k.route), attribute.String("result", string(k.result))}
	}
	l.fromInbox.attrs = func(k outcomeKey) []attribute.KeyValue {
		return append(l.outcome.attrs(k), attribute.String("by", "inbox"))
	}
	l.byOperator.attrs = func(k outcomeKey) []attribute.KeyValue {
		return append(l.outcome.attrs(k), attribute.String("by", "operator"))
	}
	l.route.attrs = one("route")
	l.scope.attrs = one("scope")
	l.roundTrip.attrs = one("op")
	return l
}

func one(label string) func(string) []attribute.KeyValue {
	return func(value string) []attribute.KeyValue {
		return []attribute.KeyValue{attribute.String(label, value)}
	}
}

func (l *labels) routeName(name string) string {
	if _, ok := l.routes[name]; ok {
		return name
	}
	return other
}

func (l *labels) scopeName(name string) string {
	if l.scopes[name] {
		return name
	}
	return other
}

func (l *labels) resultWord(r outcome.Result) outcome.Result {
	if l.results[r] {
		return r
	}
	return other
}

// upstreamOf returns the route's upstream, or the default one.
func (l *labels) upstreamOf(route string) Upstream {
	if r, ok := l.routes[route]; ok && r.Upstream.Address != "" {
		return r.Upstream
	}
	return l.upstream
}

// A series caches the measurement options for each combination of labels. The caller must
// limit the number of keys.
type series[K comparable] struct {
	attrs func(K) []attribute.KeyValue
	mu    sync.RWMutex // guards known
	known map[K]options
}

// options holds one attribute set in the forms that counters and histograms accept.
type options struct {
	add    []metric.AddOption
	record []metric.RecordOption
}

func (s *series[K]) get(k K) options {
	s.mu.RLock()
	o, ok := s.known[k]
	s.mu.RUnlock()
	if ok {
		return o
	}
	set := metric.WithAttributeSet(attribute.NewSet(s.attrs(k)...))
	o = options{add: []metric.AddOption{set}, record: []metric.RecordOption{set}}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = map[K]options{}
	}
	s.known[k] = o
	return o
}
