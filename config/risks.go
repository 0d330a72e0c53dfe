package config

import (
	"slices"
	"strings"
)

// risks lists the valid values of store.accept_risks for each kind of store. A test compares
// them with the names that the drivers report.
var risks = map[string][]string{
	"":         {"acknowledged", "retention"}, // all stores
	"sqlite":   {"filesystem"},
	"postgres": {"fsync", "full_page_writes", "isolation", "read_only", "row_security", "subscription", "synchronous_commit", "unlogged"},
	"mysql":    {"binlog", "doublewrite", "engine", "flush", "packet", "read_only"},
	"redis":    {"eviction", "fsync", "packet", "persistence", "read_only"},
}

// Risks returns the sorted values of store.accept_risks that apply to a kind of store.
func Risks(kind string) []string {
	names := slices.Concat(risks[""], risks[kind])
	slices.Sort(names)
	return slices.Compact(names)
}

// checkRisks rejects unknown names in store.accept_risks, to catch typos. Names for other
// kinds of store are allowed, so that environments can share one list.
func (l *loader) checkRisks(kind string) {
	known := map[string]bool{}
	for _, names := range risks {
		for _, name := range names {
			known[name] = true
		}
	}
	for i, name := range l.store.AcceptRisks {
		if !known[name] {
			l.errorf(item("store.accept_risks", i), "is not a known risk; for this store, use one of %s", strings.Join(Risks(kind), ", "))
		}
	}
}

// accepts reports whether store.accept_risks contains the given name.
func (s Store) accepts(risk string) bool { return slices.Contains(s.AcceptRisks, risk) }
