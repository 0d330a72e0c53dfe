package providercheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"time"

	"oncegate/provider"
	"oncegate/verify"
)

func (c *checker) vectors(ctx context.Context) {
	if len(c.preset.Vectors) == 0 && c.Route.Verifier != nil {
		c.add(Warning, "vectors", "there is none, so only oncegate's own signatures were tried; add a delivery that the provider signed")
	}
	for i, v := range c.preset.Vectors {
		field := fmt.Sprintf("vectors[%d]", i)
		if err := c.vector(ctx, v); err != nil {
			c.add(Fault, field, "%v", err)
		} else {
			c.add(OK, field, "somebody else's signature verifies")
		}
	}
}

func (c *checker) vector(ctx context.Context, v provider.Vector) error {
	to, err := url.Parse(cmp.Or(v.URL, provider.ExampleURL))
	if err != nil || to.Host == "" {
		return errors.New("its url must be the whole address, as in https://shop.example/hook")
	}
	verifier, err := c.verifierOf(v, to)
	if err != nil {
		return fmt.Errorf("its secret or params don't suit the scheme: %w", err)
	}
	d := provider.Sample{Method: v.Method, Header: v.Header, Body: v.Body}.WithDefaults(c.preset.Methods).Delivery(to.RequestURI())
	// It is held against the time that it bears itself.
	var signed time.Time
	d.Arrived = c.now
	err = verifier.Watch(ctx, d, func(seen verify.Comparison) { signed = cmp.Or(signed, seen.At) })
	if !signed.IsZero() {
		d.Arrived = signed
		err = verifier.Verify(ctx, d)
	}
	// Of a token the time is not reported; stale says that its signature fits.
	if e, ok := errors.AsType[*verify.Error](err); ok && e.Kind != verify.Stale {
		return fmt.Errorf("%w; compare signed, format and encoding with the documentation, and the body byte by byte", err)
	}
	if year := d.Arrived.Year(); year < 2000 || year > 2200 {
		return fmt.Errorf("it was signed in the year %d: is time.unit right?", year)
	}
	if key, err := c.key(d); v.Key != "" && (err != nil || key != v.Key) {
		return fmt.Errorf("its key is to be %q, and the key rule finds %q", v.Key, key)
	}
	return nil
}

func (c *checker) verifierOf(v provider.Vector, to *url.URL) (*verify.Verifier, error) {
	params := c.preset.ExampleParams()
	maps.Copy(params, v.Params)
	specs, _ := verify.WithTestKey(c.preset.Verify, v.Secret)
	verifier, err := verify.Compile(specs, verify.Options{
		PublicURL: to.Scheme + "://" + to.Host, Params: params,
		Secrets: func() ([]string, error) { return []string{v.Secret}, nil },
	})
	if err != nil {
		return nil, err
	}
	return verifier.Offline()
}
