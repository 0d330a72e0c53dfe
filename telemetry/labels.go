package telemetry

import (
	"net"
	"net/http"
	"strconv"
	"sync"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"

	"oncegate/lock"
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

	outcome, fromInbox series[outcomeKey]
	// forwarded caches the labels for deliveries that were forwarded without a claim.
	forwarded series[forwardedKey]
	route     series[string]
	scope     series[string]
	roundTrip series[string]
	witness   series[witnessKey]
	server    series[requestKey]
	client    series[requestKey]
}

type outcomeKey struct {
	route  string
	result outcome.Result
}

type forwardedKey struct {
	route    string
	result   outcome.Result
	verified bool
}

type witnessKey struct {
	scope  string
	result lock.WitnessResult
}

// A requestKey contains the metric labels of an HTTP request. Pass it through labels.bound
// before use, so that clients cannot create unlimited label values.
type requestKey struct {
	route  string // empty for pass-through requests
	method string
	scheme string
	status int
	err    outcome.ErrorClass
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
	l.forwarded.attrs = func(k forwardedKey) []attribute.KeyValue {
		return []attribute.KeyValue{attribute.String("route", k.route), attribute.String("result", string(k.result)), attribute.Bool("verified", k.verified)}
	}
	l.route.attrs = one("route")
	l.scope.attrs = one("scope")
	l.roundTrip.attrs = one("op")
	l.witness.attrs = func(k witnessKey) []attribute.KeyValue {
		return []attribute.KeyValue{attribute.String("scope", k.scope), attribute.String("result", k.result.String())}
	}
	l.server.attrs = l.serverAttrs
	l.client.attrs = l.clientAttrs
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

// bound replaces unexpected label values in k with fixed ones, such as _OTHER for an unknown
// method. This limits the number of metric series that clients can create.
func (l *labels) bound(k requestKey) requestKey {
	if k.route != "" {
		k.route = l.routeName(k.route)
	}
	k.method = boundMethod(k.method)
	if k.scheme != "https" {
		k.scheme = "http"
	}
	if k.status < 100 || k.status > 599 {
		k.status = 0
	}
	k.err = bounded(k.err)
	return k
}

// boundMethod returns m if RFC 9110 or RFC 5789 defines it, or else _OTHER, as the semantic
// conventions require. Methods are case-sensitive.
func boundMethod(m string) string {
	switch m {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch,
		http.MethodDelete, http.MethodConnect, http.MethodOptions, http.MethodTrace:
		return m
	}
	return other
}

func (l *labels) serverAttrs(k requestKey) []attribute.KeyValue {
	attrs := []attribute.KeyValue{semconv.HTTPRequestMethodKey.String(k.method), semconv.URLScheme(k.scheme)}
	if r, ok := l.routes[k.route]; ok {
		attrs = append(attrs, semconv.HTTPRoute(r.Path))
	}
	return append(attrs, resultAttrs(k, 500)...)
}

func (l *labels) clientAttrs(k requestKey) []attribute.KeyValue {
	attrs := []attribute.KeyValue{semconv.HTTPRequestMethodKey.String(k.method)}
	attrs = append(attrs, l.upstreamOf(k.route).attributes()...)
	return append(attrs, resultAttrs(k, 400)...)
}

// upstreamOf returns the route's upstream, or the default one.
func (l *labels) upstreamOf(route string) Upstream {
	if r, ok := l.routes[route]; ok && r.Upstream.Address != "" {
		return r.Upstream
	}
	return l.upstream
}

// attributes returns the standard attributes for the app's address.
func (u Upstream) attributes() []attribute.KeyValue {
	host, port, err := net.SplitHostPort(u.Address)
	if err != nil {
		return []attribute.KeyValue{semconv.ServerAddress(u.Address), semconv.URLScheme(u.Scheme)}
	}
	number, err := strconv.Atoi(port)
	if err != nil {
		number = 0
	}
	return []attribute.KeyValue{semconv.ServerAddress(host), semconv.ServerPort(number), semconv.URLScheme(u.Scheme)}
}

// resultAttrs returns a request's status and error attributes. failure is the lowest status
// that counts as an error: 500 for a server and 400 for a client.
func resultAttrs(k requestKey, failure int) []attribute.KeyValue {
	var attrs []attribute.KeyValue
	if k.status != 0 {
		attrs = append(attrs, semconv.HTTPResponseStatusCode(k.status))
	}
	switch {
	case k.err != outcome.ErrorNone:
		attrs = append(attrs, semconv.ErrorTypeKey.String(string(k.err)))
	case k.status >= failure:
		attrs = append(attrs, semconv.ErrorTypeKey.String(strconv.Itoa(k.status)))
	}
	return attrs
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
