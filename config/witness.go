package config

import (
	"errors"
	"net/url"
	"strings"

	"oncegate/witness"
)

// A RouteWitness configures how a route checks whether an event with an unknown outcome took
// effect.
type RouteWitness struct {
	Rules []witness.Spec
	// DB is the database for SQL rules, or nil if there are none. It contains a password and
	// must never be printed.
	DB *witness.DatabaseSpec `json:"-"`
	// Status and Body are the response for an event that the witness has confirmed.
	Status int
	Body   string
}

// compileWitness validates the route's witness settings and sets r.Witness. It opens no
// connections.
func (l *loader) compileWitness(field string, spec routeSpec, r *Route) {
	explicit := spec.Witness != nil || spec.WitnessDB != nil || spec.WitnessResponse != nil
	switch {
	case r.OnUnknown != UnknownWitness && explicit:
		l.errorf(field+".witness", "requires on_unknown: witness")
		return
	case r.OnUnknown != UnknownWitness:
		return
	case len(spec.Witness) == 0:
		l.errorf(field+".witness", "is missing; add a witness rule, or use on_unknown: hold")
		return
	}
	if r.Batches && r.Rules != nil {
		if err := r.Rules.CanSplit(); err != nil {
			l.errorf(field+".on_unknown", "witness needs each event separately, but this batch cannot be split: %s; use hold", err)
		}
	}
	w := &RouteWitness{Rules: spec.Witness, Status: 200}
	if a := spec.WitnessResponse; a != nil {
		w.Status, w.Body = or(a.Status, 200), value(a.Body)
		if w.Status < 200 || w.Status > 299 {
			l.errorf(field+".witness_response.status", "must be between 200 and 299")
		}
	}
	var o witness.Options
	if spec.WitnessDB != nil {
		o.Database = l.witnessDatabase(field+".witness_db", spec.WitnessDB, w)
		if o.Database == nil {
			return // SQL rules cannot be validated without a database
		}
		defer o.Database.Close()
	}
	rules, err := witness.Compile(w.Rules, o)
	var errs witness.SpecErrors
	if errors.As(err, &errs) {
		for _, f := range errs {
			at, msg, _ := strings.Cut(f, " ")
			l.errorf(field+"."+at, "%s", msg)
		}
		return
	}
	rules.Close()
	asksSQL := false
	for _, rule := range w.Rules {
		asksSQL = asksSQL || rule.SQL != ""
	}
	if spec.WitnessDB != nil && !asksSQL {
		l.errorf(field+".witness_db", "is not used, because no witness rule has sql; remove it")
	}
	r.Witness = w
}

// witnessDatabase sets w.DB and returns an unconnected handle for it, or nil after an error.
func (l *loader) witnessDatabase(field string, spec *witnessDBSpec, w *RouteWitness) *witness.Database {
	w.DB = &witness.DatabaseSpec{URL: value(spec.URL), User: value(spec.User)}
	if spec.Password != nil {
		w.DB.Password = l.secret(field+".password", *spec.Password)
	}
	if w.DB.URL == "" {
		l.errorf(field+".url", "is missing; set the database URL, such as mysql://127.0.0.1:3306/shop")
		return nil
	}
	if u, err := url.Parse(w.DB.URL); err == nil && hasUnescapedPassword(u) {
		l.errorf(field+".url", unescapedPasswordMessage)
		return nil
	}
	db, err := witness.OpenDatabase(*w.DB)
	if err != nil {
		l.errorf(field+".url", "%s", err)
		return nil
	}
	return db
}
