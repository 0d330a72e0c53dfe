package provider

import (
	"cmp"
	"maps"
	"net/http"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// ExampleURL is the public URL where a preset is tried without a configuration.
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
	return keyextract.Spec{Key: p.Key, Each: p.Each, Single: p.Single, Guard: p.Guard, Tags: p.Tags}
}

// Harmless returns the probe as a sample.
func (p *Preset) Harmless() Sample { return p.Probe.Over(p.Sample) }

// Delivery is that of the preset's sample.
func (p *Preset) Delivery(target string) *delivery.Delivery { return p.Sample.Delivery(target) }

// Over returns the probe as a sample, which has from s what the probe leaves open.
// Of no probe it makes an empty one.
func (p Probe) Over(s Sample) Sample {
	if p.Body == "" && p.Target == "" {
		return Sample{}
	}
	header := canonical(s.Header)
	maps.Copy(header, canonical(p.Header))
	return Sample{
		Method: s.Method, Target: cmp.Or(p.Target, s.Target), Header: header, Body: p.Body,
		Rename: p.Rename, RenameBase64: p.RenameBase64,
	}
}

func canonical(header map[string]string) map[string]string {
	out := map[string]string{}
	for name, value := range header {
		out[http.CanonicalHeaderKey(name)] = value
	}
	return out
}

// Empty reports whether there is no sample.
func (s Sample) Empty() bool { return s.Body == "" && s.Target == "" }

// WithDefaults returns the sample with the first of the methods, and as JSON, unless
// it says otherwise.
func (s Sample) WithDefaults(methods []string) Sample {
	if s.Method == "" && len(methods) > 0 {
		s.Method = methods[0]
	}
	s.Header = canonical(s.Header)
	s.Header["Content-Type"] = cmp.Or(s.Header["Content-Type"], "application/json")
	return s
}

// Again returns the sample as the provider sends it a second time.
func (s Sample) Again() Sample {
	s.Body, s.Header = cmp.Or(s.Retry, s.Body), canonical(s.Header)
	maps.Copy(s.Header, canonical(s.RetryHeader))
	return s
}

// Delivery returns the sample as a delivery that isn't signed yet; package signing
// completes it. Where the sample names no target it is the one given.
func (s Sample) Delivery(target string) *delivery.Delivery {
	d := &delivery.Delivery{Method: s.Method, Target: cmp.Or(s.Target, target), Header: http.Header{}, Body: []byte(s.Body)}
	for name, value := range s.Header {
		d.Header.Set(name, value)
	}
	return d
}
