package main

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"oncegate/config"
	"oncegate/internal/strictyaml"
)

// targetOf reads the address to send to. Credentials in it would end up in
// shells' histories and logs.
func targetOf(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return nil, &usageError{errors.New("--url must be an http:// or https:// URL, without a user")}
	}
	u.Fragment = ""
	return u, nil
}

// sendRoute finds the route to send as: one of the configuration's, or one made
// of a provider alone.
func (p *program) sendRoute(flags *sendFlags, target *url.URL) (*config.Config, *config.Route, error) {
	o := flags.options(p.env)
	o.Instead = "do without one: --provider stripe --url http://127.0.0.1:8080/stripe/webhook"
	switch {
	case flags.provider != "" && flags.route != "":
		return nil, nil, &usageError{errors.New("--route and --provider say the same thing in two ways; give one")}
	case flags.provider != "" && target == nil:
		return nil, nil, &usageError{errors.New("--provider needs --url, where to send to")}
	case flags.provider != "":
		o.Path = ""
		o.Flags.Upstream = "http://127.0.0.1:8000"       // asked for by the configuration, and not used
		o.Flags.Routes = []string{flags.provider + "=/"} // nothing is received: any form of any path can be sent to
		o.Flags.Params = flags.params
	default:
		o = p.find(o)
	}
	c, err := config.Load(o)
	if err != nil {
		return nil, nil, asProvider(err)
	}
	name := flags.route
	if name == "" && len(c.Routes) == 1 {
		return c, c.Routes[0], nil
	}
	for _, r := range c.Routes {
		if r.Name == name {
			return c, r, nil
		}
	}
	if name == "" {
		return nil, nil, &usageError{fmt.Errorf("--route must say which of the routes: %s", routeNames(c))}
	}
	return nil, nil, fmt.Errorf("route %q: %w; there are: %s", name, errNotFound, routeNames(c))
}

// asProvider names the flag that was given, where --provider was made a route.
func asProvider(err error) error {
	var faults strictyaml.Faults
	if errors.As(err, &faults) {
		for i := range faults {
			if name, ok := strings.CutPrefix(faults[i].Field, "--route "); ok {
				faults[i].Field = "--provider " + name
			}
		}
	}
	return err
}
