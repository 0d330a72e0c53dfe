package provider

import (
	"cmp"
	"maps"
	"net/http"
	"strings"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// ExampleURL is the public URL used to test a preset without a configuration.
const ExampleURL = "https://shop.example"

// ExampleParams returns a value for each of the preset's parameters.
func (p *Preset) ExampleParams() map[string]string {
	params := map[string]string{}
	for name, param := range p.Params {
		params[name] = cmp.Or(param.Example, param.Default)
	}
	return params
}

// KeySpec returns the preset's key rule.
func (p *Preset) KeySpec() keyextract.Spec {
	return keyextract.Spec{Key: p.Key, Each: p.Each, Single: p.Single, SecondaryKey: p.SecondaryKey, Tags: p.Tags}
}

// ProbeSample returns the preset's probe, a harmless event that is sent to test a route, as
// a Sample.
func (p *Preset) ProbeSample() Sample { return p.Probe.AsSample(p.Sample) }

// Delivery returns the preset's example request as an unsigned delivery. See
// [Sample.Delivery].
func (p *Preset) Delivery(target string) *delivery.Delivery { return p.Sample.Delivery(target) }

// AsSample converts the probe to a Sample, using the method, target and headers of s as
// defaults. An empty probe yields an empty Sample.
func (p Probe) AsSample(s Sample) Sample {
	if p.Body == "" && p.Target == "" {
		return Sample{}
	}
	return Sample{
		Method: s.Method, Target: cmp.Or(p.Target, s.Target), Header: merged(s.Header, p.Header), Body: p.Body,
		EventID: p.EventID, EventIDBase64: p.EventIDBase64,
	}
}

// merged returns the headers of base and overrides, with their names spelled as they were. An
// override replaces a header whose name differs only in case.
func merged(base, overrides map[string]string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, base)
	for name, value := range overrides {
		maps.DeleteFunc(out, func(earlier, _ string) bool { return strings.EqualFold(earlier, name) })
		out[name] = value
	}
	return out
}

// Empty reports whether there is no sample.
func (s Sample) Empty() bool { return s.Body == "" && s.Target == "" }

// WithDefaults returns a copy of s in which the method defaults to methods[0] and the
// Content-Type defaults to application/json.
func (s Sample) WithDefaults(methods []string) Sample {
	if s.Method == "" && len(methods) > 0 {
		s.Method = methods[0]
	}
	s.Header = merged(map[string]string{"Content-Type": "application/json"}, s.Header)
	return s
}

// Retried returns the sample as the provider would send it on a retry.
func (s Sample) Retried() Sample {
	s.Body = cmp.Or(s.Retry, s.Body)
	s.Header = merged(s.Header, s.RetryHeader)
	return s
}

// Delivery returns the sample as an unsigned delivery, which signing.Complete can sign. It
// uses target if the sample has no target of its own.
func (s Sample) Delivery(target string) *delivery.Delivery {
	d := &delivery.Delivery{Method: s.Method, Target: cmp.Or(s.Target, target), Header: http.Header{}, Body: []byte(s.Body)}
	for name, value := range s.Header {
		d.Header.Set(name, value)
	}
	return d
}
