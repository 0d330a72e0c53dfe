package config

import (
	"strings"

	"oncegate/transport/agentproto"
)

// AgentPath returns the URL path to which the route's tickets are sent.
func (r *Route) AgentPath() string { return strings.TrimSuffix(r.AgentPrefix, "/") + agentproto.Path }
