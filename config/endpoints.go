package config

import (
	"slices"
)

// Endpoints returns the routes that share r's URL, including r, in configuration order.
func (c *Config) Endpoints(r *Route) []*Route { return EndpointsOf(r, c.PublicRoutes()) }

// PublicRoutes returns all routes whose paths are intercepted, including the disabled ones.
func (c *Config) PublicRoutes() []*Route { return append(slices.Clip(c.Routes), c.Disabled.Routes...) }

func EndpointsOf(r *Route, routes []*Route) (endpoints []*Route) {
	for _, other := range routes {
		if r.Pattern.SameURL(&other.Pattern) {
			endpoints = append(endpoints, other)
		}
	}
	return endpoints
}
