package config

import (
	"maps"
	"regexp"
	"slices"
	"time"

	"oncegate/keyextract"
	"oncegate/lock/object"
	"oncegate/transport/routing"
)

// An ObjectKind is a kind of object, such as "order". All routes and pages that lock this kind
// share its settings.
type ObjectKind struct {
	Name string
	// Wait is the longest time to wait for an object lock.
	Wait time.Duration
	// Reject is true if a delivery is rejected instead of forwarded when Wait expires.
	Reject bool
	// Explicit is true if the user set on_timeout. Otherwise each route chooses Reject
	// according to whether a rejected delivery would be retried.
	Explicit bool
}

// An Object is something that several events can concern, such as one order.
type Object struct {
	Kind *ObjectKind
	Key  string // visible ASCII, at most 256 bytes
}

// MaxObjects is the maximum number of objects that one delivery can lock.
const MaxObjects = 16

// An Ordering contains the compiled lock rules of a route or a page. It does not change and
// may be used concurrently.
type Ordering struct {
	// Lock selects the objects to lock. Kinds[i] is the object kind of its rule i. With
	// run: turns, both may be nil.
	Lock  *keyextract.ObjectRules
	Kinds []*ObjectKind
	// FromPreset is true if a route with run: turns has no rules of its own, but has a preset.
	FromPreset bool
}

// An ObjectSet contains the objects that one delivery concerns.
type ObjectSet struct {
	// Objects lists the distinct objects in rule order. Features that need a single object
	// use the first.
	Objects []Object
	// TooMany is true if Objects was truncated to MaxObjects.
	TooMany bool
}

// Read extracts the objects from doc. It returns nil if ord is nil. Missing and
// malformed values are skipped, so the only possible error is [keyextract.ErrNoCapacity].
func (ord *Ordering) Read(doc *keyextract.Document) (*ObjectSet, error) {
	if ord == nil {
		return nil, nil
	}
	set := &ObjectSet{}
	if ord.Lock == nil {
		return set, nil
	}
	found, err := ord.Lock.Select(doc, MaxObjects*len(ord.Kinds)+1) // several rules may select the same object
	if err != nil {
		return nil, err
	}
	for _, s := range found {
		switch o := (Object{ord.Kinds[s.Case], s.Key}); {
		case slices.Contains(set.Objects, o):
		case len(set.Objects) == MaxObjects:
			set.TooMany = true
		default:
			set.Objects = append(set.Objects, o)
		}
	}
	return set, nil
}

// Locks returns an object lock for each of the objects.
func (s *ObjectSet) Locks() []object.Lock {
	locks := make([]object.Lock, len(s.Objects))
	for i, o := range s.Objects {
		locks[i] = object.Lock{Kind: o.Kind.Name, Object: o.Key, Wait: o.Kind.Wait, Required: o.Kind.Reject}
	}
	return locks
}

// A Page is a page of the app that takes an object lock, so that it does not run at the same
// time as webhooks for the same object. Its requests are otherwise passed through.
type Page struct {
	Name string
	// One of Path and PathMatches is set. Pattern has the same Path, and the conditions on the query.
	Path        string
	Pattern     routing.Pattern
	PathMatches *regexp.Regexp
	Methods     []string
	Ordering    *Ordering
	// ReadsBody is true if a lock rule needs the request's body.
	ReadsBody bool
}

const maxPages = 64

func (l *loader) compilePages(c *Config) {
	if len(l.top.Pages) > maxPages {
		l.errorf("pages", "has more than %d pages", maxPages)
		return
	}
	for _, name := range slices.Sorted(maps.Keys(l.top.Pages)) {
		if !routeName.MatchString(name) {
			l.errorf("pages", "page names must be 1 to 64 letters, digits, - and _")
			continue
		}
		spec, field := l.top.Pages[name], "pages."+name
		p := &Page{Name: name, Ordering: &Ordering{}, ReadsBody: slices.ContainsFunc(spec.Lock, lockReadsBody)}
		p.Methods = l.pageMethods(field, spec, p.ReadsBody)
		l.setPagePath(field, spec, p)
		if len(spec.Lock) == 0 {
			l.errorf(field+".lock", "is missing; identify the page's object, such as lock: {object: stripe, key: {query: session_id}}")
		}
		p.Ordering.Lock, p.Ordering.Kinds = l.compileLock(c, field+".lock", spec.Lock, "", nil)
		c.Pages = append(c.Pages, p)
	}
}

func (l *loader) setPagePath(field string, spec pageSpec, p *Page) {
	var err error
	switch {
	case spec.Path != nil && spec.PathMatches != nil:
		l.errorf(field+".path_matches", "cannot be combined with path")
	case spec.PathMatches != nil:
		if p.PathMatches, err = regexp.Compile(*spec.PathMatches); err != nil {
			l.errorf(field+".path_matches", "%s", err)
		}
	case spec.Path == nil:
		l.errorf(field+".path", "is missing; set the page's path, such as path: /checkout/success")
	default:
		p.Pattern = l.parseURL(field+".path", *spec.Path, nil)
		p.Path = p.Pattern.Path
	}
}

func (l *loader) pageMethods(field string, spec pageSpec, readsBody bool) []string {
	for i, method := range spec.Methods {
		l.oneOf(item(field+".methods", i), &method, "GET", "POST", "PUT", "PATCH", "DELETE")
	}
	switch {
	case len(spec.Methods) > 0:
		return spec.Methods
	case readsBody:
		return []string{"GET", "POST"}
	}
	return []string{"GET"}
}

func lockReadsBody(spec lockSpec) bool {
	return slices.ContainsFunc(spec.Key, selectorReadsBody) || conditionReadsBody(value(spec.When))
}

func selectorReadsBody(s keyextract.Selector) bool {
	return s.JSON+s.Form+s.XML+s.Digest != "" || conditionReadsBody(value(s.When)) || slices.ContainsFunc(s.First, selectorReadsBody)
}

func conditionReadsBody(c keyextract.Condition) bool {
	return c.JSON+c.Form+c.XML != "" || slices.ContainsFunc(c.All, conditionReadsBody)
}
