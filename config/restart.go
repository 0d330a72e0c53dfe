package config

import (
	"reflect"
	"slices"
)

// NeedsRestart returns the fields in which next differs from c and which a
// running process can't change: its listeners, its folder, its store and how that
// is asked, and what claims are kept under. A reload that would change one of them must change
// nothing, and say which.
func (c *Config) NeedsRestart(next *Config) (fields []string) {
	note := func(field string, same bool) {
		if !same {
			fields = append(fields, field)
		}
	}
	note("listen", c.Listen == next.Listen)
	note("proxy_protocol", c.ProxyProtocol == next.ProxyProtocol)
	note("http_server", c.HTTPServer == next.HTTPServer)
	note("health", c.Health == next.Health)
	note("admin", c.Admin == next.Admin)
	note("claims", slices.Equal(c.Claims.Addresses, next.Claims.Addresses))
	note("state_dir", c.StateDir == next.StateDir)
	note("journal_dir", c.JournalDir == next.JournalDir)
	note("store", c.Store.equal(next.Store))
	note("store_timeout", c.StoreTimeout == next.StoreTimeout)
	note("namespace", c.Namespace == next.Namespace)
	note("encryption_keys", slices.Equal(c.EncryptionKeys, next.EncryptionKeys))
	note("evidence_retention", c.EvidenceRetention == next.EvidenceRetention)
	return fields
}

// SharesClaims reports whether two configurations name one place for their claims.
func (c *Config) SharesClaims(other *Config) bool {
	a, b := &c.Store, &other.Store
	return c.Namespace == other.Namespace && a.URL == b.URL && a.Path == b.Path && a.Schema == b.Schema
}

func (s Store) equal(other Store) bool {
	weak := slices.Equal(s.AcceptWeak, other.AcceptWeak)
	return weak && s.Kind == other.Kind && s.URL == other.URL && s.Path == other.Path && s.Pool == other.Pool && s.Schema == other.Schema &&
		s.ExecMode == other.ExecMode && s.Migrate == other.Migrate && s.Replicas == other.Replicas
}

// Follows reports whether r gets the events that a route of an earlier configuration
// has claimed: both are enforced, and have one pattern or one name.
func (r *Route) Follows(old *Route) bool {
	return r.Mode == ModeEnforce && old.Mode == ModeEnforce && (r.Name == old.Name || reflect.DeepEqual(r.Pattern, old.Pattern))
}

// KeysLike reports whether two routes make their event keys by one rule.
func (r *Route) KeysLike(other *Route) bool { return reflect.DeepEqual(r.keyedBy, other.keyedBy) }
