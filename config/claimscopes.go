package config

import (
	"maps"
	"slices"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/witness"
)

// scopeSpec is what a file says about one scope of the claims API.
type scopeSpec struct {
	// The longest that a client may work on one claim. A client may ask for less, and is refused more. Required.
	AppLimit *time.Duration `yaml:"app_limit"`
	// An attempt ended unknown: retry after its app limit and a grace of some seconds, hold, or witness.
	OnUnknown *string `yaml:"on_unknown"`
	// After how many endings without a settle `retry` becomes `hold`. 0: no limit.
	Attempts *int `yaml:"attempts"`
	// How long a running claim may go without renewal: 1s to 10m.
	Lease *time.Duration `yaml:"lease"`
	// How long a settled claim is kept. It must be longer than a message may come again.
	Retention *time.Duration `yaml:"retention"`
	// How long a begin waits for the attempt that is running, unless its client says. The default is 4s.
	Wait *time.Duration `yaml:"wait"`
	// Whom to ask with on_unknown: witness. The rules read the JSON document {"key": ..., "data": ...} of the begin.
	Witness []witness.Spec `yaml:"witness"`
	// Where the rules' SQL is asked.
	WitnessDB *witnessDBSpec `yaml:"witness_db"`
	// Laravel: classes of exceptions after which a job may have taken effect. Any other from handle() releases its claim.
	UnknownExceptions []string `yaml:"unknown_exceptions"`
	// Laravel, in jobs/CLASS: the path of the property that is the key in place of the job's UUID, as in payment.id.
	Value *string `yaml:"value"`
	// For how long a further job with the same value is left out, wanted or not. Required with value, in place of retention. After it the job itself runs again if it comes again.
	For *time.Duration `yaml:"for"`
}

// A Scope is what clients of the claims API claim under.
type Scope struct {
	Name string
	// Policy lacks its witness, which is made of Witness. Its AppLimit is the most that a
	// client may ask for.
	Policy    lock.Policy
	OnUnknown UnknownPolicy
	Witness   *RouteWitness
	Wait      time.Duration
	// Value, For and UnknownExceptions are handed to Laravel's worker.
	Value             string
	For               time.Duration
	UnknownExceptions []string
}

// RetryWindow is how long a claim that is not done is expected to be begun again.
func (s *Scope) RetryWindow() time.Duration { return unknownRetryWindow }

// The scopes of Laravel's worker: that of its jobs, and that of their batches' counters,
// which comes with it.
const (
	jobsScope    = "jobs"
	batchesScope = "jobs/batches"
)

const scopeWait = 4 * time.Second

func (l *loader) compileScopes(c *Config) (scopes []Scope) {
	specs := maps.Clone(l.top.Scopes)
	if len(specs) > maxRoutes {
		l.fault("scopes", "has more than %d scopes", maxRoutes)
		return nil
	}
	if jobs := specs[jobsScope]; jobs.AppLimit != nil {
		batches := specs[batchesScope]
		fill(&batches, &scopeSpec{OnUnknown: new("hold")})
		specs[batchesScope] = batches
	}
	for _, name := range slices.Sorted(maps.Keys(specs)) {
		spec := specs[name]
		l.checkScope(name, spec, c.Routes)
		if parent, _, below := strings.Cut(name, "/"); below {
			above := specs[parent]
			if or(spec.OnUnknown, "witness") != "witness" {
				above.Witness, above.WitnessDB = nil, nil
			}
			fill(&spec, &above)
		}
		fill(&spec, &scopeSpec{OnUnknown: l.top.OnUnknown, Attempts: l.top.Attempts, Lease: l.top.Lease, Retention: l.top.Retention})
		scopes = append(scopes, l.compileScope(name, spec, c))
	}
	return scopes
}

// checkScope checks what a scope says itself.
func (l *loader) checkScope(name string, spec scopeSpec, routes []*Route) {
	field := "scopes." + name
	if !visible128.MatchString(name) || strings.ContainsAny(name, ":*") {
		l.fault(field, "must have a name of 1 to 128 characters of visible ASCII without : and *")
	}
	for _, r := range routes {
		if name == r.Scope || name == r.Name {
			l.fault(field, "is the name or the scope of route %s too: a job with an event's ID would be answered from the webhook's claim, and never run; give it a name of its own", r.Name)
		}
	}
	l.checkPolicy(field+".", policy{OnUnknown: spec.OnUnknown, Attempts: spec.Attempts, Lease: spec.Lease, Retention: spec.Retention, Wait: spec.Wait})
	between(l, field+".app_limit", spec.AppLimit, time.Second, day)
	between(l, field+".for", spec.For, time.Second, 3650*day)
	switch {
	case spec.Value != nil && (*spec.Value == "" || !strings.HasPrefix(name, jobsScope+"/")):
		l.fault(field+".value", `must be the path of a property, in the scope of one class: jobs/App\Jobs\Enrol: {value: payment.id, for: 1h}`)
	case spec.Value != nil && spec.For == nil:
		l.fault(field+".for", "is missing: a further job with the same value is left out, even where it is wanted; say for how long, as in for: 1h")
	case spec.For != nil && (spec.Value == nil || spec.Retention != nil):
		l.fault(field+".for", "goes with value, and in place of retention")
	}
}

func (l *loader) compileScope(name string, spec scopeSpec, c *Config) Scope {
	field := "scopes." + name
	s := Scope{
		Name: name, Wait: or(spec.Wait, scopeWait), Value: value(spec.Value), For: value(spec.For), UnknownExceptions: spec.UnknownExceptions,
		Policy: lock.Policy{
			Lease: value(spec.Lease), AppLimit: value(spec.AppLimit), Attempts: value(spec.Attempts),
			Retention: or(spec.For, value(spec.Retention)), RefuseMismatch: true, RefuseUndone: true,
		},
	}
	if spec.AppLimit == nil {
		l.fault(field+".app_limit", "is missing: say how long the longest job may work, as in app_limit: 10m; after a crash nothing runs again before that is over")
	}
	if c.StoreTimeout > s.Policy.Lease && !l.faulty("lease") && !l.faulty("store_timeout") {
		l.fault(field+".lease", "%s is shorter than store_timeout (%s): one slow renewal would lose the claim", readable(s.Policy.Lease), readable(c.StoreTimeout))
	}
	route := Route{OnUnknown: UnknownPolicy(value(spec.OnUnknown))}
	l.compileWitness(field, routeSpec{Witness: spec.Witness, WitnessDB: spec.WitnessDB}, &route)
	s.OnUnknown, s.Witness = route.OnUnknown, route.Witness
	switch s.OnUnknown {
	case UnknownHold:
		s.Policy.OnUnknown = lock.HoldUnknown
	case UnknownWitness:
		s.Policy.OnUnknown, s.Policy.KeepRequest = lock.WitnessUnknown, true
	}
	return s
}
