package config

import "oncegate/delivery"

// AsPublic makes a delivery that oncegate sends itself look like one that has come
// through the public address to a route: apps refuse other hosts, and redirect what did
// not come by https. It is to be called before signing.
func (c *Config) AsPublic(d *delivery.Delivery, r *Route) {
	if c.PublicURL != nil {
		d.Host = c.PublicURL.Host
		d.Header.Set("X-Forwarded-Proto", c.PublicURL.Scheme)
	}
	for name, value := range r.Pattern.Header() {
		if d.Header.Get(name) == "" {
			d.Header.Set(name, value)
		}
	}
}
