package fleet

import (
	"maps"
	"time"
)

// Evidence is what deliveries have shown about one set of a route's secrets. It says nothing about
// other secrets, so a replica that loads those neither resets it nor adds to it.
type Evidence struct {
	// Verified is the time of the last delivery with a valid signature.
	Verified time.Time `json:"verified,omitzero"`
	// Unverified counts the deliveries that were rejected and could have come from anyone.
	Unverified DailyCount `json:"unverified,omitzero"`
	// WrongSignatures counts the signatures in the provider's format that have not passed since the
	// last valid one.
	WrongSignatures Streak `json:"wrong_signatures,omitzero"`
}

func (e *Evidence) merge(newer *Evidence) {
	e.Verified = later(e.Verified, newer.Verified)
	e.Unverified.merge(&newer.Unverified)
	e.WrongSignatures.merge(newer.WrongSignatures, e.Verified)
}

// EvidenceFor returns the evidence about the secrets with the given ID.
func (s *Signals) EvidenceFor(secretsID string) Evidence {
	if secretsID == s.SecretsID {
		return s.Evidence
	}
	return s.OtherSecrets[secretsID]
}

// VerifiedLast reports whether the latest valid signature passed with the secrets that have the given ID.
func (s *Signals) VerifiedLast(secretsID string) bool {
	latest := s.Verified
	for _, e := range s.OtherSecrets {
		latest = later(latest, e.Verified)
	}
	return !latest.IsZero() && s.EvidenceFor(secretsID).Verified.Equal(latest)
}

// mergeEvidence adds each of newer's observations to the evidence about the secrets that made it.
func (s *Signals) mergeEvidence(newer *Signals) {
	for id, e := range newer.OtherSecrets {
		s.selectSecrets(id)
		s.Evidence.merge(&e)
	}
	if newer.SecretsID != "" {
		s.selectSecrets(newer.SecretsID)
	}
	s.Evidence.merge(&newer.Evidence)
	maps.DeleteFunc(s.OtherSecrets, func(_ string, e Evidence) bool {
		superseded := !e.Verified.After(s.Verified)
		return superseded && time.Since(later(e.Verified, e.Unverified.Last)) > TallyPeriod
	})
}

// selectSecrets makes s.Evidence describe the secrets with the given ID.
func (s *Signals) selectSecrets(id string) {
	if id == s.SecretsID {
		return
	}
	if s.OtherSecrets == nil {
		s.OtherSecrets = map[string]Evidence{}
	}
	s.OtherSecrets[s.SecretsID] = s.Evidence
	s.SecretsID = id
	s.Evidence = s.OtherSecrets[id]
	delete(s.OtherSecrets, id)
}
