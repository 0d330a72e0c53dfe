package witness

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"oncegate/keyextract"
)

// DefaultTimeout is the default for Options.Timeout.
const DefaultTimeout = 2 * time.Second

// A Spec is one witness rule. It must set exactly one of SQL, HTTP and Otherwise.
type Spec struct {
	// Limits the rule to matching events.
	//
	// Default: all events
	// Example: {json: /type, equals: invoice.paid}
	When *keyextract.Condition `yaml:"when"`
	// The request values that the query uses, by name. A name starts with a letter and
	// contains lowercase letters, digits and underscores. The query must use every name.
	// If a value is missing from the request, the outcome stays unknown.
	//
	// Example: {invoice: {json: /data/object/id}}
	With map[string]keyextract.Selector `yaml:"with"`
	// One SELECT statement, with a `:name` placeholder for each value. A row means that
	// the event took effect.
	//
	// Example: SELECT 1 FROM payments WHERE invoice = :invoice
	SQL string `yaml:"sql"`
	// A URL to GET, with a `{name}` placeholder in its path or query for each value. It
	// must return a 2xx status with the body `yes` if the event took effect, or `no` if it
	// did not. Any other response is inconclusive.
	//
	// Example: http://127.0.0.1:8000/internal/payments/{invoice}
	HTTP string `yaml:"http"`
	// What to do with events that match no other rule. It must be the only setting of
	// the last rule.
	//   - retry: Run the event again.
	//   - hold: Hold the event until an operator decides.
	//
	// Default: `hold`
	Otherwise string `yaml:"otherwise"`
}

// Options configures Compile.
type Options struct {
	// Database is required if any rule uses SQL. The caller must close it.
	Database *Database
	// Timeout limits each query or HTTP request. Zero means DefaultTimeout.
	Timeout time.Duration
}

// SpecErrors lists all validation errors in a set of rules.
type SpecErrors []string

func (f SpecErrors) Error() string { return strings.Join(f, "\n") }

// Rules is a compiled list of rules. It is safe for concurrent use.
type Rules struct {
	rules []rule
	web   *web
}

// A rule is one compiled Spec.
type rule struct {
	when  *keyextract.Match // nil matches everything
	with  *keyextract.Rules
	sql   *query
	http  *address
	other Result
}

// Compile validates and compiles rules without connecting to anything. The error has type
// SpecErrors.
func Compile(specs []Spec, o Options) (*Rules, error) {
	if o.Timeout == 0 {
		o.Timeout = DefaultTimeout
	}
	c := &compiler{o: o}
	r := &Rules{web: newWeb(o.Timeout)}
	if len(specs) == 0 {
		c.errorf("witness", "has no rules")
	}
	for i, s := range specs {
		r.rules = append(r.rules, c.rule(fmt.Sprintf("witness[%d]", i), s, i == len(specs)-1))
	}
	if len(c.errs) > 0 {
		return nil, c.errs
	}
	return r, nil
}

// Close closes idle HTTP connections.
func (r *Rules) Close() { r.web.client.CloseIdleConnections() }

type compiler struct {
	o    Options
	errs SpecErrors
}

func (c *compiler) errorf(field, format string, args ...any) {
	c.errs = append(c.errs, field+" "+fmt.Sprintf(format, args...))
}

func (c *compiler) rule(field string, s Spec, last bool) (r rule) {
	requested := 0
	for _, text := range []string{s.SQL, s.HTTP, s.Otherwise} {
		if text != "" {
			requested++
		}
	}
	if requested != 1 {
		c.errorf(field, "must set exactly one of sql, http and otherwise")
		return r
	}
	if s.Otherwise != "" {
		return c.otherwise(field, s, last)
	}
	if s.When == nil && !last {
		c.errorf(field+".when", "is missing, so the rules after this one can never match")
	}
	if s.When != nil {
		m, err := keyextract.CompileCondition(*s.When)
		if err != nil {
			c.errorf(field+".when", "%v", err)
		}
		r.when = m
	}
	if s.SQL != "" {
		r.sql = c.sql(field, s)
	} else {
		r.http = c.http(field, s)
	}
	if len(s.With) > 0 { // an empty With has already been reported
		r.with = c.with(field+".with", s.With)
	}
	return r
}

// with compiles a rule's "with" setting, whose selectors pick the request values for the
// witness's query or URL.
func (c *compiler) with(field string, selectors map[string]keyextract.Selector) *keyextract.Rules {
	for name := range selectors {
		if !isName(name) {
			c.errorf(field, "%q is not a valid name; start with a letter, and use only lowercase letters, digits and underscores", name)
		}
	}
	with, err := keyextract.Compile(keyextract.Spec{Named: selectors})
	if err != nil {
		c.errorf(field, "%v", err)
	}
	return with
}

func (c *compiler) otherwise(field string, s Spec, last bool) (r rule) {
	if !last || s.When != nil || s.With != nil {
		c.errorf(field+".otherwise", "must be the only setting of the last rule")
	}
	switch s.Otherwise {
	case "retry":
		r.other = Retry
	case "hold":
		r.other = Hold
	default:
		c.errorf(field+".otherwise", "must be retry or hold")
	}
	return r
}

func (c *compiler) sql(rule string, s Spec) *query {
	field := rule + ".sql"
	if c.o.Database == nil {
		c.errorf(field, "requires witness_db to be set")
		return nil
	}
	q, err := parseQuery(s.SQL, c.o.Database.kind)
	if err != nil {
		c.errorf(field, "%v", err)
		return nil
	}
	q.db, q.timeout = c.o.Database, c.o.Timeout
	c.checkNames(rule, "sql", s, q.names, ":%s")
	return q
}

func (c *compiler) http(rule string, s Spec) *address {
	field := rule + ".http"
	a, err := parseAddress(s.HTTP)
	if err != nil {
		c.errorf(field, "%v", err)
		return nil
	}
	if u, err := url.Parse(s.HTTP); err == nil && u.User != nil {
		c.errorf(field, "must not contain a user name or password")
	}
	c.checkNames(rule, "http", s, a.names, "{%s}")
	return a
}

// checkNames reports placeholders that a rule's query or URL uses but s.With does not
// define, and names in s.With that are unused. question is "sql" or "http". placeholder
// formats a name in error messages, as in ":%s".
func (c *compiler) checkNames(rule, question string, s Spec, names []string, placeholder string) {
	field := rule + "." + question
	requested, placeholders := map[string]bool{}, make([]string, len(names))
	for i, n := range names {
		requested[n], placeholders[i] = true, fmt.Sprintf(placeholder, n)
	}
	switch {
	case len(s.With) == 0 && len(names) == 0:
		c.errorf(field, "uses no value from the request, so every event would get the same result; add a "+placeholder+" placeholder and define it under `with`", "name")
		return
	case len(s.With) == 0:
		c.errorf(rule+".with", "is missing: %s uses %s; define where to find it in the request, as in with: {%s: {json: /data/object/id}}",
			question, strings.Join(placeholders, ", "), names[0])
		return
	}
	for i, n := range names {
		if _, ok := s.With[n]; !ok {
			c.errorf(field, "uses %s, which is not defined under `with`", placeholders[i])
		}
	}
	for n := range s.With {
		if !requested[n] {
			c.errorf(field, "does not use %s, which is defined under `with`", n)
		}
	}
}
