// Package sender acts as a webhook provider for the send and demo commands.
// It turns a provider's sample into a new event, signs it, and delivers it.
package sender

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// A Sampler makes deliveries of one event, as the route's provider sends them.
type Sampler struct {
	Route *config.Route
	// First is the event's first delivery, and retry is any later one. Some providers change
	// the request when they retry.
	First, retry *delivery.Delivery
	Key          string // the event key; empty if the route extracts none
}

// NewSampler returns a Sampler for a copy of sample that has the given event ID. If id is
// empty, a random ID is used. An unsuitable ID causes an [EventIDError].
func NewSampler(route *config.Route, sample provider.Sample, target *url.URL, id string) (*Sampler, error) {
	at := *target
	if _, query, ok := strings.Cut(sample.Target, "?"); ok && len(at.Query()) <= ownFields(route) {
		at.RawQuery = strings.TrimPrefix(at.RawQuery+"&"+query, "&")
	}
	s := &Sampler{Route: route, First: deliveryOf(route, sample.Method, &at, sample.Header, sample.Body)}
	old, err := s.keyOf(s.First)
	if err != nil {
		return nil, fmt.Errorf("the sample has no event key for route %s: %w", route.Name, err)
	}
	from, to, err := idReplacement(&sample, old, id)
	if err != nil {
		return nil, err
	}
	retry := sample.Retried()
	replaceID(s.First, from, to)
	s.retry = deliveryOf(route, sample.Method, &at, retry.Header, retry.Body)
	replaceID(s.retry, from, to)
	if s.Key, err = s.keyOf(s.First); err != nil {
		return nil, fmt.Errorf("the sample has no event key: %w", err)
	}
	return s, nil
}

// ownFields returns the number of query fields in the route's own URL.
func ownFields(route *config.Route) int {
	_, query, _ := strings.Cut(route.Pattern.Target(), "?")
	return len(strings.FieldsFunc(query, func(r rune) bool { return r == '&' }))
}

// NewBodySampler returns a Sampler that sends body, changing only a signature in it.
func NewBodySampler(route *config.Route, target *url.URL, header map[string]string, body string) (*Sampler, error) {
	return newUnchangedSampler(route, deliveryOf(route, route.Methods[0], target, header, body))
}

// newUnchangedSampler returns a Sampler whose deliveries are all d.
func newUnchangedSampler(route *config.Route, d *delivery.Delivery) (*Sampler, error) {
	s := &Sampler{Route: route, First: d, retry: d}
	var err error
	if s.Key, err = s.keyOf(d); err != nil {
		return nil, fmt.Errorf("the request has no event key for route %s: %w", route.Name, err)
	}
	return s, nil
}

// idReplacement returns the text substitution that gives the sample the event ID id, or a
// random ID if id is empty. key is the sample's current event key. The caller replaces from
// with to throughout the request.
func idReplacement(sample *provider.Sample, key, id string) (from, to string, err error) {
	from, number := lastPart(key)
	// sample.EventID may be only the part of the ID after a fixed prefix, such as the "123"
	// of Twilio's "SM123". Normally only that part is replaced. If the requested id starts
	// with the prefix or is as long as the whole ID, replace the whole ID.
	prefix, ends := strings.CutSuffix(from, sample.EventID)
	hasPrefix := ends && prefix != "" && !sample.EventIDBase64
	looksWhole := strings.HasPrefix(id, prefix) || len(id) == len(from)
	whole := hasPrefix && looksWhole
	if sample.EventID != "" && !whole {
		from, number = sample.EventID, strings.Trim(sample.EventID, "0123456789") == ""
	}
	switch {
	case id == "":
		id = randomIDLike(from)
	case number && strings.Trim(id, "0123456789") != "":
		return "", "", EventIDError("--event: this provider's IDs are numbers")
	case strings.ContainsFunc(id, func(r rune) bool { return r <= ' ' || r > '~' || r == '"' || r == '\\' }):
		return "", "", EventIDError("--event: must be visible ASCII without quotes and backslashes")
	}
	if !sample.EventIDBase64 {
		return from, id, nil
	}
	if len(id)%3 != 0 || strings.Trim(id, alphanumeric) != "" {
		return "", "", EventIDError("--event: this provider's IDs are base64-encoded, so use letters and digits with a length that is a multiple of 3")
	}
	coded := base64.StdEncoding.EncodeToString
	return coded([]byte(from)), coded([]byte(id)), nil
}

// An EventIDError reports that the requested event ID does not fit the provider's sample.
type EventIDError string

func (e EventIDError) Error() string { return string(e) }

const alphanumeric = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

func deliveryOf(route *config.Route, method string, target *url.URL, header map[string]string, body string) *delivery.Delivery {
	d := &delivery.Delivery{Method: method, Target: target.RequestURI(), Host: target.Host, Header: http.Header{}, Body: []byte(body)}
	for name, value := range header {
		d.Header.Set(name, value)
	}
	names := strings.Join(slices.Sorted(maps.Keys(header)), " ")
	d.Spelling = delivery.SpellingOf(names + " " + string(route.Verifier.Spelling()))
	return d
}

// AsPublic makes the deliveries look as if they had arrived through the public URL. Use it
// when sending directly to oncegate.
func (s *Sampler) AsPublic(c *config.Config) {
	c.AsPublic(s.First, s.Route)
	c.AsPublic(s.retry, s.Route)
}

// Signed returns delivery number n of the event, counting from 0, with a signature for the
// time now.
func (s *Sampler) Signed(n int, now time.Time) (*delivery.Delivery, error) {
	d := s.First
	if n > 0 {
		d = s.retry
	}
	if s.Route.Verifier == nil {
		return d, nil
	}
	done, err := signing.Complete(s.Route.Verifier, d, now)
	if errors.Is(err, signing.ErrCannotSign) {
		return nil, fmt.Errorf("route %s: %s; --dry-run prints the sample without a signature: %w", s.Route.Name, WhyUnsigned(s.Route.Preset), err)
	}
	return done, err
}

// WhyUnsigned explains why a provider's sample cannot be signed. p may be nil.
func WhyUnsigned(p *provider.Preset) string {
	if p != nil && slices.ContainsFunc(p.Verify, fetchesKeys) {
		return p.Title + " signs with its own private key; create a test key with --make-key and set it as test_key on a test route"
	}
	return "no signing key is available, because the route uses a public key or a remote verifier; " +
		"create a private key for a test route with --make-key"
}

func fetchesKeys(s verify.Spec) bool {
	return s.Keys != nil || slices.ContainsFunc(s.Any, fetchesKeys)
}

// Keys returns the key of each event in the delivery. Only a batch has more than one.
func (s *Sampler) Keys() []string {
	keys, _ := s.keysOf(s.First) // the constructors have checked for an error
	return keys
}

func (s *Sampler) keysOf(d *delivery.Delivery) ([]string, error) {
	if s.Route.Rules == nil {
		return nil, nil
	}
	values, err := s.Route.Rules.Extract(keyextract.Parse(d))
	return values.Keys, err
}

func (s *Sampler) keyOf(d *delivery.Delivery) (string, error) {
	keys, err := s.keysOf(d)
	if err != nil || len(keys) == 0 {
		return "", err
	}
	return keys[0], nil
}

// lastPart decodes the last component of an event key, and reports whether it was a number
// in the request.
func lastPart(key string) (part string, number bool) {
	part = key[strings.LastIndexByte(key, '/')+1:]
	if digits, ok := strings.CutPrefix(part, "#"); ok {
		return digits, true
	}
	text, err := url.PathUnescape(part)
	if err != nil {
		return part, false
	}
	return text, false
}

// randomIDLike returns a random ID in the same format as id. It keeps the prefix up to the
// last underscore, such as "evt_". After that, it replaces digits with digits and letters
// with letters of the same case.
func randomIDLike(id string) string {
	keep := strings.LastIndexByte(id, '_') + 1
	letters := "abcdefghijklmnopqrstuvwxyz"
	if strings.Trim(id[keep:], "0123456789abcdefABCDEF-") == "" {
		letters = letters[:6]
	}
	fresh := []byte(id)
	for i, c := range fresh[keep:] {
		switch {
		case c >= '0' && c <= '9':
			fresh[keep+i] = byte('1' + rand.IntN(9))
		case c >= 'a' && c <= 'z':
			fresh[keep+i] = letters[rand.IntN(len(letters))]
		case c >= 'A' && c <= 'Z':
			fresh[keep+i] = letters[rand.IntN(len(letters))] - 'a' + 'A'
		}
	}
	return string(fresh)
}

// replaceID replaces from with to in the URL, headers and body of d.
func replaceID(d *delivery.Delivery, from, to string) {
	if from == "" {
		return
	}
	d.Target = strings.ReplaceAll(d.Target, from, to)
	d.Body = []byte(strings.ReplaceAll(string(d.Body), from, to))
	for _, values := range d.Header {
		for i := range values {
			values[i] = strings.ReplaceAll(values[i], from, to)
		}
	}
}

// SampleOf returns one of the route's example events. If kind is "business", it is a
// realistic event that the app may act on. Otherwise it is a harmless test event.
func SampleOf(route *config.Route, kind string) (provider.Sample, error) {
	sample := route.Sample
	if kind != "business" {
		sample = route.Probe.AsSample(sample)
	}
	switch {
	case !sample.Empty():
		return sample, nil
	case route.Sample.Empty():
		return sample, fmt.Errorf("route %s has no sample; pass a request body with --body", route.Name)
	}
	return sample, fmt.Errorf("route %s has no harmless test sample; define one in the route's probe setting, "+
		"or pass --sample business to send an event that the app may act on", route.Name)
}
