package inject

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"oncegate/config"
	"oncegate/config/configfile"
)

// SecretsDir is the folder in which the sidecar finds its secrets.
const SecretsDir = "/run/secrets/oncegate"

// SidecarOptions returns options that check a file as the sidecar in deploy/k8s will load it,
// without the secrets and the store that only the pod has.
func SidecarOptions(file string) configfile.Options {
	return configfile.Options{
		Path:      file,
		Env:       []string{fmt.Sprint("ONCEGATE_LISTEN=:", sidecarPort), "ONCEGATE_AGENT_KEY_FILE=/oncegate/key", "STATE_DIRECTORY=/var/lib/oncegate"},
		PodMounts: []string{SecretsDir, "/oncegate"},
	}
}

// loadConfig loads the sidecar's configuration with the additional variables in env, and sets
// e.AppPort from it.
func (e *editor) loadConfig(env []string) (*config.Config, error) {
	o := &e.Options
	options := SidecarOptions(o.File)
	if e.checking { // the agent's key counts only if the sidecar's own variables name it
		options.Env = append(options.Env, "ONCEGATE_AGENT_KEY_FILE=")
	}
	options.Env = append(options.Env, env...)
	options.SecretsOptional = e.checking
	options.Overlay = map[string]string{o.File: o.Config}
	c, err := configfile.Load(options)
	if err != nil {
		return nil, err
	}
	upstream := c.Upstream
	if upstream == (config.Upstream{}) && o.WholeSite {
		return nil, errors.New("--whole-site needs a top-level upstream for the site's pages")
	}
	host, port, _ := net.SplitHostPort(upstream.Address) // a socket has neither
	switch local := upstream.Scheme == "http" && configfile.IsLoopback(host); {
	case !local && o.AppPort == 0 && (!o.PodsOnly && !e.checking || receivesRequests(c)):
		return nil, errors.New("upstream is not an HTTP address in the pod; give the port that the app's Service targets with --app-port")
	case local && o.AppPort != 0 && strconv.Itoa(o.AppPort) != port:
		return nil, fmt.Errorf("--app-port is %d, but upstream has port %s; correct upstream, or remove --app-port", o.AppPort, port)
	case local:
		o.AppPort, err = strconv.Atoi(port)
	}
	return c, err
}

func usesAgent(c *config.Config) bool {
	for _, scope := range c.Claims.Scopes {
		if scope.Policy.Agent {
			return true
		}
	}
	return slices.ContainsFunc(c.RoutesAndQueues(), func(r *config.Route) bool { return r.Agent.On() })
}

// receivesRequests reports whether the sidecar has anything to do for public requests.
func receivesRequests(c *config.Config) bool { return len(c.Routes) > 0 || len(c.Pages) > 0 }

// longestRollout is how long a provider must retry for a rollout to lose none of its events.
const longestRollout = time.Hour

// checkOnePass returns an error if adding the sidecar and routing to it at the same time could
// lose requests. They get a 503 until the first new pod is ready.
func (e *editor) checkOnePass() error {
	const advice = "\n\nIf the running pods have no sidecar yet, first apply the manifests with --pods-only, and wait for the rollout.\n" +
		"Once they have it, always run inject with --pods-ready"
	servesPages := func(r *config.Route) bool { return r.AlsoPage || sharesScript(r.Pattern) }
	if e.WholeSite || len(e.config.Pages) > 0 || slices.ContainsFunc(e.config.Routes, servesPages) {
		return errors.New("pages that pass through the sidecar would fail until the pods have it" + advice)
	}
	for _, r := range e.config.Routes {
		if !retriesDuringRollout(r) {
			return fmt.Errorf("webhooks would fail until the pods have the sidecar, and the provider of route %s "+
				"is not known to retry for long enough"+advice, r.Name)
		}
	}
	return nil
}

func retriesDuringRollout(r *config.Route) bool {
	if r.Preset == nil || r.RetriesFor < longestRollout {
		return false
	}
	return !slices.Contains(r.Preset.Retries.Final, "503")
}
