package configfile

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/transport/agentproto"
)

// agentKey reads the key from the file named by agent_key_file. It returns nil if
// the setting is absent or the file is unusable. That is a configuration error only if a route
// or queue uses the agent.
func (l *loader) agentKey(c *config.Config) agentproto.Key {
	const field = "agent_key_file"
	needed := slices.ContainsFunc(c.RoutesAndQueues(), func(r *config.Route) bool { return r.Agent.On() })
	if !needed {
		// No route or queue uses the agent, so discard any errors from the code below.
		// Still try to read the key, which is needed to check the markers of events that ran
		// before the agent was turned off.
		defer func(before int) { l.errs = l.errs[:before] }(len(l.errs))
	}
	if !filepath.IsAbs(c.AgentKeyFile) {
		l.errorf(field, "is required with the agent; set the absolute path of the key file that the PHP agent also reads (docs/reference/agent.md)")
		return nil
	}
	data, _ := l.secretFile(field, c.AgentKeyFile) // not decoded, because the agent uses the same bytes
	key, err := agentproto.ParseKey(data)
	if err != nil && !l.hasError(field) {
		l.errorf(field, "%s", err)
	}
	return key
}

// checkAgentNamespace requires a namespace if anything uses the agent. The namespace is all that
// separates the markers of two apps that share a database.
func (l *loader) checkAgentNamespace(c *config.Config) {
	if l.top.Namespace != nil || l.hasError("namespace") {
		return
	}
	used := slices.ContainsFunc(c.RoutesAndQueues(), func(r *config.Route) bool { return r.Agent.On() })
	for _, scope := range l.top.Scopes {
		used = used || scope.Agent.On()
	}
	if used {
		l.errorf("namespace", "is required with the agent; set a name that no other app on the same database uses, such as namespace: shop "+
			"(if oncegate has already run without one, only namespace: default keeps its events)")
	}
}

// checkAgentChosen warns if a variable provides the agent's key, but no route in the file has the
// agent setting. Only routes from $ONCEGATE_ROUTES or flags use the agent automatically.
func (l *loader) checkAgentChosen(c *config.Config) {
	if l.root == nil || len(c.Routes) == 0 {
		return
	}
	if l.options.PodMounts != nil {
		return // the check of a pod's configuration sets the variable even if the pod has no agent
	}
	if _, fromVariable := l.setBy("agent_key_file"); !fromVariable {
		return
	}
	if slices.ContainsFunc(c.RoutesAndQueues(), func(r *config.Route) bool { return r.PolicyGiven["agent"] }) {
		return
	}
	l.warn("agent_key_file", "is set, but no route uses the agent, so a failed handler can repeat its writes; add agent: track or agent: off to each route")
}

// agentPolicy returns the defaults of a route, queue or scope that uses the agent. on_unknown is
// the user's top-level value, if set, and otherwise hold. It applies mainly to partial attempts,
// and a retry would either repeat their changes or skip the rest of their work.
func (l *loader) agentPolicy() policySpec {
	if l.top.Given["on_unknown"] {
		return givenPolicy(config.Policy{OnUnknown: l.top.OnUnknown})
	}
	return givenPolicy(config.Policy{OnUnknown: config.UnknownHold})
}

// checkOneAtATime checks the inbox settings of a route whose events share one lock.
func (l *loader) checkOneAtATime(field string, spec *inboxSpec, r *config.Route) {
	if !r.OneAtATime {
		return
	}
	if value(spec.Concurrency) > 1 {
		l.warn(field+".concurrency", "has no effect, because agent: transaction runs events one at a time; "+
			"to run unrelated events together, add a rule such as lock: {key: {json: /customer}}")
	}
	if spec.Order != nil {
		l.errorf(field+".order", "requires a lock rule that identifies each event's object, or one failing event would block all the others")
	}
}

// checkRouteAgent rejects the settings of a webhook route that the agent cannot
// support.
func (l *loader) checkRouteAgent(field string, r *config.Route) {
	if !r.Agent.On() || r.Run == config.RunTurns { // checkTurns rejects the agent
		return
	}
	l.checkAgentSettings(field, r)
	if len(r.SuccessRedirects) > 0 {
		l.errorf(field+".success", "cannot include a redirect if the route uses the agent, which treats a redirect as a failure; set agent: off on this route")
	}
	if r.ChecksBody() {
		l.errorf(field+".success", "depends on the response's body, which the agent does not read; "+
			"set agent: off on this route, or success: [2xx] if your handler never reports a failure with a 2xx")
	}
	retries := value(r.Preset).Retries
	synchronous := r.Handling == config.HandleDirect
	switch at := field + ".agent"; {
	case r.Batches:
		l.errorf(at, "cannot be used with batches (each), because a marker records only one event; set agent: off on this route")
	case r.Run == config.RunLatest:
		l.errorf(at, "cannot be used with run: latest, which has no event keys to record; set agent: off on this route")
	case r.Public:
		l.errorf(at, "cannot be used on a route that has the caller setting and verifies no signature; "+
			"these routes serve users who need the app's own response, which oncegate cannot recover if the app crashes after committing; "+
			"set agent: off on this route")
	case r.Agent == agentproto.Track:
		// Tracking rolls nothing back, so it needs neither retries nor a claim for every delivery.
	case synchronous && r.NeverRetries:
		l.errorf(at, "requires mode: inbox, because this provider does not retry, so an event that is rolled back would be lost")
	case synchronous && retries.OneEventDisables:
		l.errorf(at, "requires mode: inbox, because this provider can disable the webhook while an event is held or keeps being rolled back")
	case synchronous && r.OneAtATime:
		l.errorf(at, "transaction runs events one at a time, so most of a burst would be rejected; "+
			"set mode: inbox, or add a lock rule under which events that use the same rows share a key")
	case r.Enforced():
		l.checkAlwaysClaimed(field, r)
	}
}

// checkAlwaysClaimed rejects the settings with which a route would forward an event without
// a claim or without its object lock.
func (l *loader) checkAlwaysClaimed(field string, r *config.Route) {
	check := func(setting string, f config.Fallback) {
		if f == config.FallbackForward {
			l.errorf(field+"."+setting, "forward cannot be used with agent: transaction, because the event would run without a transaction and could run again; set %s: reject on the route", setting)
		}
	}
	check("on_missing_key", r.OnMissingKey)
	check("on_store_outage", r.OnStoreOutage)
	check("on_overload", r.OnOverload)
	if r.MaxDailyEvents > 0 {
		l.errorf(field+".max_daily_events", "cannot be used with agent: transaction, because an event beyond the limit would run without a transaction; "+
			"set agent: track or agent: off on the route")
	}
	for _, kind := range value(r.Ordering).Kinds {
		if !kind.Reject && r.Handling != config.HandleInbox {
			l.errorf(field+".agent", "requires that events for one object never run at the same time; set objects: {%s: {on_timeout: reject}}", kind.Name)
			return
		}
	}
}

// checkQueueAgent validates a queue that uses the agent. With transactions, it warns if the broker
// does not deliver messages in order. Queues have no object locks, so two messages for one object
// could then run at the same time.
func (l *loader) checkQueueAgent(field string, q *config.Queue) {
	if !q.Agent.On() {
		return
	}
	l.checkAgentSettings(field, q.Route)
	orderedKafka := q.Kafka != nil && q.Kafka.Order != config.KafkaOrderNone
	orderedSQS := q.SQS != nil && strings.HasSuffix(q.SQS.URL, ".fifo")
	if q.Agent == agentproto.Transaction && !orderedKafka && !orderedSQS {
		l.warn(field+".agent", "hides a handler's writes until it commits, and this queue can deliver two messages for one object at the same time, "+
			"so both handlers could insert the same row; add unique indexes to the app's tables, or run one replica with concurrency: 1")
	}
}

var agentPrefix = regexp.MustCompile(`^(/[\w~-][\w.~-]*)*/?$`)

// checkAgentSettings validates the settings that routes and queues with the agent share.
func (l *loader) checkAgentSettings(field string, r *config.Route) {
	if !agentPrefix.MatchString(r.AgentPrefix) {
		l.errorf(field+".agent_prefix", "must be a plain path, such as /api")
	} else if r.AgentPrefix != "" && strings.HasPrefix(r.AgentPath(), strings.TrimSuffix(r.Path, "/")+"/") {
		l.errorf(field+".agent_prefix", "must not contain the handler's whole path, or the handler could run when the agent is missing; use a shorter prefix")
	}
	switch {
	case r.AppLimit == 0:
		l.errorf(field+".app_limit", "must not be 0 with the agent, "+
			"because 0 means that the app stops when its connection closes, and PHP keeps running; set the longest time that a request can take")
	case r.Retention < r.AppLimit:
		l.errorf(field+".retention", "must be at least app_limit (%s) with the agent, "+
			"or an event's marker could be deleted while a retry is still waiting for a PHP worker, and the event would run twice; increase retention", readable(r.AppLimit))
	}
}
