package configfile

import (
	"maps"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/lock"
)

// scopeSpec is one entry under scopes.
type scopeSpec struct {
	// For Laravel: the exception classes after which a job may have taken effect. If
	// `handle()` throws any other exception, the job counts as failed and can run again.
	//
	// Example: [Illuminate\Http\Client\ConnectionException]
	UnknownExceptions []string `yaml:"unknown_exceptions"`
	// For Laravel, in a scope named `jobs/CLASS`: the values that together form the key,
	// instead of the job's UUID. Each is the path of a job property, or `payload:` followed by
	// the path of a field in the queue payload. If tenants can have the same IDs, include the
	// tenant.
	//
	// Example: [payment.id, "payload:tenant_id"]
	UniqueBy []string `yaml:"unique_by"`
	// How long further jobs with the same `unique_by` value are skipped, even if they were
	// dispatched on purpose. It is required with `unique_by` and replaces `retention`. After
	// this time, even a redelivery of the original job runs again.
	//
	// Example: 1h
	UniqueFor *time.Duration `yaml:"unique_for" range:"1s 3650d"`

	policySpec `yaml:",inline"`
}

// The Laravel worker claims jobs in jobsScope, and updates of a job batch's counters in
// batchesScope. If the user configures jobsScope, batchesScope is added automatically.
const (
	jobsScope    = "jobs"
	batchesScope = "jobs/batches"
)

func (l *loader) compileScopes(c *config.Config) (scopes []config.Scope) {
	specs := maps.Clone(l.top.Scopes)
	if len(specs) > maxRoutes {
		l.errorf("scopes", "has more than %d scopes", maxRoutes)
		return nil
	}
	if specs[jobsScope].Given["app_limit"] {
		batches := specs[batchesScope]
		batches.inherit(givenPolicy(config.Policy{OnUnknown: config.UnknownHold}))
		specs[batchesScope] = batches
	}
	for _, name := range slices.Sorted(maps.Keys(specs)) {
		spec := specs[name]
		l.checkScope(name, spec, c.Routes)
		if parent, _, below := strings.Cut(name, "/"); below {
			spec.inheritScope(specs[parent])
		}
		scopes = append(scopes, l.compileScope(name, spec, c))
	}
	return scopes
}

// inheritScope copies the settings that s omits from its parent scope.
func (s *scopeSpec) inheritScope(parent scopeSpec) {
	if s.UnknownExceptions == nil {
		s.UnknownExceptions = parent.UnknownExceptions
	}
	s.inherit(parent.policySpec)
}

// checkScope validates a scope's own settings, before it inherits any.
func (l *loader) checkScope(name string, spec scopeSpec, routes []*config.Route) {
	field := "scopes." + name
	if !visible128.MatchString(name) || strings.ContainsAny(name, ":*") {
		l.errorf(field, "must have a name of 1 to 128 visible ASCII characters, without : or *")
	}
	for _, r := range routes {
		if name == r.Scope || name == r.Name {
			l.errorf(field, "is also the name or scope of route %s, so a job with a webhook's event ID "+
				"would be skipped as a duplicate; choose another name", r.Name)
		}
	}
	if parent, _, _ := strings.Cut(name, "/"); spec.Agent.On() && parent != jobsScope {
		l.errorf(field+".agent", "works only for Laravel's queued jobs; set it on the scope jobs or jobs/CLASS")
	}
	if spec.Given["app_limit"] {
		between(l, field+".app_limit", &spec.AppLimit, time.Second, day)
	}
	l.checkSettings(field+".", onScope, &spec)
	hasPaths := len(spec.UniqueBy) > 0 && !slices.Contains(spec.UniqueBy, "")
	validUniqueBy := hasPaths && strings.HasPrefix(name, jobsScope+"/")
	allowsUniqueFor := spec.UniqueBy != nil && !spec.Given["retention"]
	switch {
	case spec.UniqueBy != nil && !validUniqueBy:
		l.errorf(field+".unique_by", `must be one or more property paths in the scope of a job class, such as jobs/App\Jobs\Enrol: {unique_by: payment.id, unique_for: 1h}`)
	case spec.UniqueBy != nil && spec.UniqueFor == nil:
		l.errorf(field+".unique_for", "is required with unique_by; set how long jobs with the same value are skipped, such as unique_for: 1h")
	case spec.UniqueFor != nil && !allowsUniqueFor:
		l.errorf(field+".unique_for", "requires unique_by and cannot be combined with retention")
	}
}

func (l *loader) compileScope(name string, spec scopeSpec, c *config.Config) config.Scope {
	field := "scopes." + name
	p := l.mergePolicy(spec.policySpec, givenPolicy(config.Policy{Wait: defaultWait}))
	s := config.Scope{
		Name:              name,
		OnUnknown:         p.OnUnknown,
		Wait:              p.Wait,
		UniqueBy:          spec.UniqueBy,
		UniqueFor:         value(spec.UniqueFor),
		UnknownExceptions: spec.UnknownExceptions,
		Policy: lock.Policy{
			Lease:                    p.Lease,
			AppLimit:                 p.AppLimit,
			Attempts:                 p.MaxUnknownAttempts,
			Retention:                or(spec.UniqueFor, p.Retention),
			RejectMismatch:           true,
			RejectUnfinishedMismatch: true,
			Agent:                    p.Agent.On(),
		},
	}
	if p.Agent.On() {
		s.Agent = p.Agent
		s.IgnoreTables = p.IgnoreTables
	}
	if !spec.Given["app_limit"] {
		l.errorf(field+".app_limit", "is missing; set the longest time that a job can run, such as app_limit: 10m "+
			"(after a crash, the job is not retried before then)")
	}
	if !l.hasError("lease") && !l.hasError("store_timeout") {
		l.checkLease(c, field+".lease", s.Policy.Lease)
	}
	if s.OnUnknown == config.UnknownHold {
		s.Policy.OnUnknown = lock.HoldUnknown
	}
	return s
}
