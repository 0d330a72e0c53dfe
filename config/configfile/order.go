package configfile

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"go.yaml.in/yaml/v4"

	"oncegate/config"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/transport/agentproto"
)

// objectSpec is one entry under objects.
type objectSpec struct {
	// How long a delivery or page waits for the object lock, up to 10m.
	//
	// Default: 80% of the provider's timeout, or `3s` if that is not known and for pages and inbox events
	// Example: 5s
	Wait *time.Duration `yaml:"wait"`
	// What to do with a delivery that does not get the lock in time. Pages and routes with
	// `run: turns` always forward, and inbox events are always retried later.
	//   - forward: Run it without the lock, and show a warning in `oncegate status`.
	//   - reject: Respond with status 503, so that the provider retries.
	//
	// Default: `forward` with `lock: auto` or if the provider does not retry, otherwise `reject`
	// Example: forward
	OnTimeout *string `yaml:"on_timeout"`
}

// lockSpec is one rule under lock.
type lockSpec struct {
	// Limits the rule to matching requests. In a batch, the condition is tested on each
	// event.
	//
	// Default: all requests
	// Example: {json: /type, equals: invoice.paid}
	When *keyextract.Condition `yaml:"when"`
	// The kind of object to lock. You choose the name, and can configure it under `objects`.
	//
	// Default: the route's scope, or its name if the scope is not a valid name
	// Example: customer
	Object *string `yaml:"object"`
	// The values that identify the object. The number 1 and the string "1" identify the same
	// object. Use `{const: all}` for a single lock that all requests share. If a value is
	// missing, the next rule is tried. Required.
	//
	// Example: {json: /data/object/customer}
	Key []keyextract.Selector `yaml:"key"`
	// Continues with the next rule even if this one applies, so that a request can lock up
	// to 16 objects.
	Continue bool `yaml:"continue"`
}

// pageSpec is one entry under pages.
type pageSpec struct {
	// The path of the page, with the query if that selects the page, as in `/?wc-ajax=checkout`.
	// A leading `/index.php` and a trailing slash are ignored. Either `path` or `path_matches` is
	// required.
	//
	// Example: /checkout/success
	Path *string `yaml:"path"`
	// An RE2 regular expression for the path. Add `^` and `$` to match the whole path. If `init` has
	// set up nginx, always begin with `^`. Otherwise nginx may reject any path of more than 1,000 bytes.
	//
	// Example: ^/orders/[0-9]+/thanks$
	PathMatches *string `yaml:"path_matches"`
	// The HTTP methods that take the lock.
	//
	// Default: `GET`, and also `POST` if the lock reads the body
	// Example: [GET, POST]
	Methods []string `yaml:"methods"`
	// Rules that identify the object to lock. They can read the path, query and headers, and
	// a form or JSON body of up to 64 KiB. Required.
	//
	// Example: {object: checkout, key: {query: session_id}}
	Lock []lockSpec `yaml:"lock"`
}

const (
	defaultLockWait = 3 * time.Second
	maxOrderRules   = 64
)

// compileObjects compiles the objects setting, which configures the object lock for each
// kind of object, such as "order" or "customer".
func (l *loader) compileObjects(c *config.Config) {
	for _, name := range slices.Sorted(maps.Keys(l.top.Objects)) {
		if !routeName.MatchString(name) {
			l.errorf("objects", "object names must be 1 to 64 letters, digits, - and _")
			continue
		}
		spec, field := l.top.Objects[name], "objects."+name
		between(l, field+".wait", spec.Wait, time.Millisecond, 10*time.Minute)
		l.oneOf(field+".on_timeout", spec.OnTimeout, "forward", "reject")
		addKind(c, config.ObjectKind{Name: name, Wait: or(spec.Wait, defaultLockWait), Reject: value(spec.OnTimeout) == "reject", Explicit: spec.OnTimeout != nil})
	}
}

// addKind returns the object kind named k.Name. If there is none yet, it adds k.
func addKind(c *config.Config, k config.ObjectKind) *config.ObjectKind {
	for _, known := range c.Objects {
		if known.Name == k.Name {
			return known
		}
	}
	c.Objects = append(c.Objects, &k)
	return &k
}

// lockAuto is the value of a route's lock setting that selects the preset's rules.
const lockAuto = "auto"

// A routeLock is a route's lock setting. At most one field is set.
type routeLock struct {
	auto  bool
	rules []lockSpec
}

func (l *loader) decodeLock(field string, n *yaml.Node) (lock routeLock) {
	switch {
	case n.IsZero():
	case n.Kind != yaml.ScalarNode:
		l.decode(field, n, &lock.rules)
	case n.Value == lockAuto:
		lock.auto = true
	default:
		l.errorf(field, "must be auto, a rule such as {key: {json: /order_id}}, or a list of rules")
	}
	return lock
}

// OffersAutoLock reports whether lock: auto adds an object lock to a route for this provider.
func OffersAutoLock(p *provider.Preset) bool { return p != nil && len(p.Lock) > 0 && p.Run != "latest" }

// compileOrder compiles a route's lock rules.
func (l *loader) compileOrder(c *config.Config, field string, spec routeSpec, r *config.Route) {
	if r.Run == config.RunTurns {
		l.compileTurns(c, field, spec, r)
		return
	}
	ordering := &config.Ordering{}
	preset := value(r.Preset)
	rules := spec.lock.rules
	kind := defaultKind(r)
	mayReject := !r.NeverRetries || r.Handling == config.HandleInbox
	switch {
	case len(rules) > 0:
	case r.Agent == agentproto.Transaction:
		// A preset cannot know which events use the same rows.
		r.OneAtATime = true
		kind = cmp.Or(preset.Name, kind) // a provider's endpoints have separate routes, but one handler
		rules = []lockSpec{{Key: []keyextract.Selector{{Const: "all"}}}}
	case r.Run == config.RunLatest:
		rules = lockRulesOf(&preset)
	case spec.lock.auto && len(preset.Lock) == 0:
		l.warn(field+".lock", "auto has no effect, because this route's provider has no lock rules; "+
			"remove it, or write a rule such as lock: {key: {json: /order_id}}")
	case spec.lock.auto:
		rules = lockRulesOf(&preset)
		kind = preset.Name // a payment's events may arrive on several routes
		// Any delivery may be the provider's last try, so a rejection could lose an event
		// that the app alone would have handled. Inbox workers still never skip the lock.
		mayReject = false
	}
	ordering.Lock, ordering.Kinds = l.compileLock(c, field+".lock", rules, kind, r.Rules)
	l.setLockDefaults(r, ordering.Kinds, mayReject)
	if ordering.Lock != nil || r.Run == config.RunLatest {
		r.Ordering = ordering
	}
}

func lockRulesOf(p *provider.Preset) (rules []lockSpec) {
	for _, rule := range p.Lock {
		rules = append(rules, lockSpec{When: rule.When, Key: rule.Key, Continue: rule.Continue})
	}
	return rules
}

// setLockDefaults chooses a route's defaults for wait and on_timeout. A delivery waits for its
// object lock for as long as its sender allows. It is then rejected if mayReject is true, and is
// forwarded otherwise. Routes share the ObjectKind values, so the entries of kinds
// are replaced with copies.
func (l *loader) setLockDefaults(r *config.Route, kinds []*config.ObjectKind, mayReject bool) {
	copies := map[string]*config.ObjectKind{}
	for i, shared := range kinds {
		if copies[shared.Name] == nil {
			copies[shared.Name] = new(*shared)
		}
		kind := copies[shared.Name]
		if !kind.Explicit {
			kind.Reject = mayReject
		}
		if l.top.Objects[kind.Name].Wait == nil && r.Handling != config.HandleInbox {
			kind.Wait = cmp.Or(longestWait(r), kind.Wait)
		}
		kinds[i] = kind
	}
}

// longestWait returns how long a delivery can wait and still get a response before its sender
// gives up, or 0 if that is not known.
func longestWait(r *config.Route) time.Duration { return r.SenderTimeout * 8 / 10 }

// defaultKind returns the kind of object for lock rules that have no object setting. This is
// the route's scope, so that a route that is renamed but keeps its scope also keeps its
// object locks. If the scope is not a valid name for a kind, the route's name is used.
func defaultKind(r *config.Route) string {
	if routeName.MatchString(r.Scope) {
		return r.Scope
	}
	return r.Name
}

// compileLock compiles lock rules, and also returns the kind of object that each rule locks.
// The parameter own is the kind for rules that have no object setting.
func (l *loader) compileLock(c *config.Config, field string, specs []lockSpec, own string, events *keyextract.Rules) (*keyextract.ObjectRules, []*config.ObjectKind) {
	var cases []keyextract.Case
	var kinds []*config.ObjectKind
	for i, spec := range specs {
		name := or(spec.Object, own)
		if !routeName.MatchString(name) {
			l.errorf(item(field, i)+".object", "must be a name of 1 to 64 letters, digits, - and _, such as object: order")
			return nil, nil
		}
		cases = append(cases, keyextract.Case{When: spec.When, Key: spec.Key, Continue: spec.Continue})
		kinds = append(kinds, addKind(c, config.ObjectKind{Name: name, Wait: defaultLockWait}))
	}
	return l.objectRules(field, cases, events), kinds
}

// objectRules compiles cases. It returns nil if cases is empty or does not compile.
func (l *loader) objectRules(field string, cases []keyextract.Case, events *keyextract.Rules) *keyextract.ObjectRules {
	if len(cases) == 0 {
		return nil
	}
	if len(cases) > maxOrderRules {
		l.errorf(field, "has more than %d rules", maxOrderRules)
	}
	r, err := keyextract.CompileObjectRules(cases, events)
	errs, _ := errors.AsType[keyextract.SpecErrors](err) // the only error type that it returns
	for _, e := range errs {
		l.errorf(field+e.Field, "%s", e.Msg)
	}
	return r
}

// checkLatest rejects the settings that contradict run: latest.
func (l *loader) checkLatest(field string, spec routeSpec, r *config.Route) {
	if r.Run != config.RunLatest {
		return
	}
	preset := value(r.Preset)
	switch {
	case spec.Key != nil || spec.Each != nil || spec.SecondaryKey != nil || spec.Caller != nil || preset.Each != "":
		l.errorf(field+".run", "latest is for notifications without an event key, and cannot be combined with "+
			"key, each, secondary_key or caller")
	case r.Ordering.Lock == nil:
		l.errorf(field+".lock", "is missing; run: latest needs a rule that identifies the object, such as lock: {key: {form: id}}")
	case len(preset.Key) > 0:
		l.errorf(field+".run", "latest ignores the event IDs of %s, so duplicates would run again; remove it, or use run: turns if oncegate cannot verify them", r.Provider)
	}
}

// checkOrder checks that the ordering settings of routes, pages and objects are consistent.
func (l *loader) checkOrder(c *config.Config) {
	// named contains the kinds of object that some route locks.
	named := map[string]bool{}
	for _, r := range c.Routes {
		for _, kind := range kindsOf(r) {
			named[kind.Name] = true
		}
		senderWaits := r.Handling == config.HandleDirect || r.Handling == config.HandleTurns
		if r.Ordering != nil && senderWaits {
			l.checkWaits(r)
		}
	}
	l.separateTurns(c)
	for _, p := range c.Pages {
		for i, kind := range p.Ordering.Kinds {
			if !named[kind.Name] && !l.hasError("routes") {
				l.errorf(item("pages."+p.Name+".lock", i)+".object", "is not locked by any route, so the page would never wait "+
					"for a webhook; use the same object name on the page and the route")
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(l.top.Objects)) {
		if !named[name] {
			l.warn("objects."+name, "is not locked by any route and has no effect")
		}
	}
}

// checkWaits compares a route's lock waits with the provider's timeout and retry behavior.
func (l *loader) checkWaits(r *config.Route) {
	field, rules := "routes."+r.Name, r.Ordering
	for i, kind := range rules.Kinds {
		switch first := value(r.Preset).Retries.First; {
		case slices.Index(rules.Kinds, kind) < i:
		case kind.Reject && r.NeverRetries:
			l.errorf(field+".lock", "objects.%s has on_timeout: reject, which loses events because this provider never retries; %s", kind.Name, inboxAdvice(r, "set on_timeout: forward"))
		case r.SenderTimeout > 0 && kind.Wait >= r.SenderTimeout:
			l.warn(field+".lock", "a delivery that locks %s can wait for %s, but the provider times out after "+
				"%s; %s", kind.Name, readable(kind.Wait), readable(r.SenderTimeout), inboxAdvice(r, "shorten objects."+kind.Name+".wait"))
		case kind.Explicit && kind.Reject && first > time.Minute:
			l.warn(field+".lock", "a delivery that cannot lock %s is rejected after %s, and %s retries only after %s; %s",
				kind.Name, readable(kind.Wait), r.Provider, readable(first), inboxAdvice(r, "remove on_timeout to accept the delay"))
		}
	}
	if r.Run == config.RunLatest && r.NeverRetries {
		l.warn(field+".mode", "failed runs are not repeated, because this provider never retries; use mode: inbox to retry them")
	}
}
