package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"oncegate/cmd/oncegate/internal/sender"
	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine/storedrequest"
	"oncegate/proxy"
)

// A bodyFile is the content of send's --body.
type bodyFile struct {
	text    []byte
	request *delivery.Delivery // nil unless text is a raw HTTP request
}

// readBodyFile reads --body. It returns the zero bodyFile if that flag is not set.
func (p *program) readBodyFile(flags *sendFlags) (bodyFile, error) {
	switch {
	case flags.body == "" && len(flags.headers) > 0:
		return bodyFile{}, &usageError{errors.New("--header requires --body")}
	case flags.body == "":
		return bodyFile{}, nil
	case flags.event != "":
		return bodyFile{}, &usageError{errors.New("--event cannot be used with --body, because the body is sent unchanged")}
	}
	text, err := p.readFile(flags.body)
	var dump delivery.Dump
	if err == nil && delivery.IsDump(text) {
		dump, err = delivery.ParseDump(text)
	}
	if err != nil {
		return bodyFile{}, fmt.Errorf("--body: %w", err)
	}
	return bodyFile{text, dump.Delivery}, nil
}

// pathOn returns the path to send to: that of the saved request if it belongs to the route, and
// otherwise the route's own. Either may have a query.
func (f bodyFile) pathOn(c *config.Config, route *config.Route) string {
	if f.request == nil || !slices.Contains(proxy.RoutesOf(c, f.request), route) {
		return route.Pattern.Target()
	}
	// A field that `events show --raw` has redacted gets the route's value. Errors only omit fields.
	_, query, _ := strings.Cut(route.Pattern.Target(), "?")
	restored, _ := url.ParseQuery(query)
	saved, _ := url.ParseQuery(f.request.RawQuery())
	maps.DeleteFunc(restored, func(name string, _ []string) bool { return saved.Get(name) != storedrequest.RedactedText })
	return strings.TrimSuffix(f.request.RawPath()+"?"+restored.Encode(), "?")
}

// sampler returns a Sampler for --body or for the provider's sample.
func (f *sendFlags) sampler(route *config.Route, target *url.URL, file bodyFile) (*sender.Sampler, error) {
	if f.body == "" {
		sample, err := sender.SampleOf(route, f.sample)
		if err != nil {
			return nil, err
		}
		s, err := sender.NewSampler(route, sample, target, f.event)
		if _, ok := errors.AsType[sender.EventIDError](err); ok {
			return nil, &usageError{err}
		}
		return s, err
	}
	header := map[string]string{}
	if file.request == nil {
		header["Content-Type"] = cmp.Or(delivery.MediaTypeOf(file.text), delivery.JSON)
	}
	for _, line := range f.headers {
		name, value, ok := strings.Cut(line, ":")
		value = strings.TrimSpace(value)
		if !ok || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil, &usageError{errors.New("--header must be NAME: VALUE")}
		}
		maps.DeleteFunc(header, func(earlier, _ string) bool { return strings.EqualFold(earlier, name) })
		header[name] = value
	}
	if file.request == nil {
		return sender.NewBodySampler(route, target, header, string(file.text))
	}
	for name, value := range header {
		file.request.Header.Set(name, value)
	}
	return sender.NewSavedSampler(route, target, file.request)
}
