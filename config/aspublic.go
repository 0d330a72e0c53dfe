package config

import "oncegate/delivery"

// AsPublic sets the host and headers of a delivery that oncegate generates, so that it
// appears to have reached route r through public_url. Apps often reject other hosts and
// redirect plain HTTP. Call AsPublic before signing the delivery.
func (c *Config) AsPublic(d *delivery.Delivery, r *Route) {
	if c.PublicURL != nil {
		d.Host = r.Origin(c.PublicURL).Host
		d.Header.Set("X-Forwarded-Proto", c.PublicURL.Scheme)
	}
	if !r.Pattern.ServesHost(d.Host) {
		d.Host = r.Pattern.Hosts[0]
	}
	for name, value := range r.Pattern.Header() {
		if d.Header.Get(name) == "" {
			d.Header.Set(name, value)
		}
	}
}
