package setup

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"oncegate/config/configfile"
)

// valuesByRoute describes the secrets of [fixture.setStripeSecrets] that each route would accept
// after a restart, as in "stripe[1 3] stripe-2[2]".
func (f fixture) valuesByRoute(t *testing.T) string {
	c, err := configfile.Load(configfile.Options{Path: f.configFile(), EnvFile: f.envFile()})
	must(t, err)
	var routes []string
	for _, r := range c.Routes {
		values := slices.Compact(slices.Sorted(slices.Values(r.Verifier.Secrets())))
		routes = append(routes, strings.ReplaceAll(fmt.Sprint(r.Name, values), "whsec_of_the_endpoint_", ""))
	}
	slices.Sort(routes)
	return strings.Join(routes, " ")
}

// init runs only before and after each history. An endpoint must keep its route, which has its claims.
func TestEndpointKeepsItsRouteAfterAFollowedRotation(t *testing.T) {
	for name, c := range map[string]struct{ history, want string }{
		"another gets its variable":        {"S=1, S=2 S_A=1", "stripe-2[2] stripe[1]"},
		"another gets its variable, later": {"S=1, S=2, S=3 S_A=2", "stripe-2[3] stripe[2]"},
		"renamed":                          {"S_A=1 S_B=2, S_A=3 S_B=4, S_Z=3 S_Y=4", "stripe-2[4] stripe[3]"},
		"swapped":                          {"S_A=1 S_B=2, S_A=3 S_B=4, S_A=4 S_B=3", "stripe-2[4] stripe[3]"},
		"split":                            {"S_A=1 S_B=1, S_A=2 S_B=1", "stripe-2[2] stripe[1]"},
		"only rotated":                     {"S_A=1 S_B=2, S_A=3 S_B=4", "stripe-2[4] stripe[3]"},
		"old one is still in use":          {"S=1, S=2 S_OLD=1", "stripe[1 2]"},
	} {
		t.Run(name, func(t *testing.T) {
			f := withFollower(t, newFixture(t, mainSite+"}"))
			for i, secrets := range strings.Split(c.history, ", ") {
				f.setStripeSecrets(t, secrets)
				if i == 0 {
					f.apply(t, "current", Options{})
				}
				_ = f.followOnce(t) // it refuses another endpoint's secret
			}
			f.apply(t, "current", Options{})
			if got := f.valuesByRoute(t); got != c.want {
				t.Errorf("after init, the routes accept %s, want %s", got, c.want)
			}
			must(t, f.followOnce(t))
			if got := f.valuesByRoute(t); got != c.want {
				t.Errorf("later, the routes accept %s, want %s", got, c.want)
			}
		})
	}
}

func TestInitKeepsACachedSecretIfItIsFasterThanTheFollower(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.cache(t, firstSecret)
	f.write(t, "current/.env", stripeEnv(secondSecret))
	f.apply(t, "current", Options{})
	must(t, f.followOnce(t))
	f.wantAccepted(t, firstSecret, secondSecret)
}

func TestInitReplacesFollowedSecrets(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.cache(t, firstSecret)
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.write(t, "etc/env", stripeEnv(secondSecret))
	if got := f.apply(t, "current", Options{}).Config.Routes[0].Verifier.Secrets(); !slices.Equal(got, []string{secondSecret}) {
		t.Errorf("after init, the secrets are %q, want only the one from oncegate's env file", got)
	}
}

func TestInitSucceedsIfAChangeIsFollowedWhileItRuns(t *testing.T) {
	for name, c := range map[string]struct{ before, after, want string }{
		"rotated":            {"S=1", "S=2", "stripe[2]"},
		"rotation cancelled": {"S=1 S_NEW=2", "S=1", "stripe[1]"},
		"old name removed":   {"S=1 S_NEW=2", "S_NEW=2", "stripe[2]"},
	} {
		t.Run(name, func(t *testing.T) {
			f := withFollower(t, newFixture(t, mainSite+"}"))
			f.setStripeSecrets(t, c.before)
			f.apply(t, "current", Options{})
			f.setStripeSecrets(t, c.after)
			p, _ := f.plan(t, "current", Options{})
			must(t, f.followOnce(t))
			f.writeFiles(t, p)
			if got := f.valuesByRoute(t); got != c.want {
				t.Errorf("the routes accept %s, want %s", got, c.want)
			}
		})
	}
}
