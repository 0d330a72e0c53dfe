package inject

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"oncegate/config"
	"oncegate/lock/witness/sqldriver"
)

// loadSidecarConfig loads the configuration as the sidecar in deploy/k8s will, and sets
// o.AppPort from it.
func loadSidecarConfig(o *Options) (*config.Config, error) {
	c, err := config.LoadForPod(config.Options{
		Path:          o.File,
		Overlay:       map[string]string{o.File: o.Config},
		Env:           []string{fmt.Sprint("ONCEGATE_LISTEN=:", sidecarPort), "ONCEGATE_AGENT_KEY_FILE=/oncegate/key", "STATE_DIRECTORY=/var/lib/oncegate"},
		WitnessDriver: sqldriver.Driver{},
	}, "/run/secrets/oncegate", "/oncegate")
	if err != nil {
		return nil, err
	}
	upstream := c.Upstream
	if upstream == (config.Upstream{}) && o.WholeSite {
		return nil, errors.New("--whole-site needs a top-level upstream for the site's pages")
	}
	host, port, _ := net.SplitHostPort(upstream.Address) // a socket has neither
	switch local := upstream.Scheme == "http" && config.IsLoopback(host); {
	case !local && o.AppPort == 0 && !o.PodsOnly:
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

// setGracePeriod makes the sidecar's shutdown fit in the pod's terminationGracePeriodSeconds.
func (m *manifest) setGracePeriod(c *config.Config) error {
	grace := 30 * time.Second // Kubernetes' default
	if seconds := m.Spec.Template.Spec.GracePeriod; seconds != nil {
		grace = time.Duration(*seconds) * time.Second
	}
	grace = min(grace, 3*time.Hour) // the setting's maximum
	cleanup := c.DrainDelay + c.StoreTimeout + config.AfterDrain
	if grace < cleanup {
		return fmt.Errorf("terminationGracePeriodSeconds is %.0f, but the sidecar needs %s to stop; raise it", grace.Seconds(), cleanup)
	}
	sidecar := named(field(m.node, "spec", "template", "spec", "initContainers"), "oncegate")
	for name, value := range map[string]time.Duration{
		"ONCEGATE_TERMINATION_GRACE_PERIOD": grace,
		"ONCEGATE_DRAIN_TIMEOUT":            min(c.DrainTimeout, grace-cleanup),
	} {
		if variable := named(field(sidecar, "env"), name); variable != nil {
			field(variable, "value").SetString(value.String())
		}
	}
	return nil
}
