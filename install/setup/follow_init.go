package setup

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
)

// This file keeps init consistent with a [Follower], which changes the same secret files.

// mayBeFollowed reports whether path is the copy of a variable, which a Follower may change at any time.
func mayBeFollowed(path string) bool {
	return filepath.Ext(path) == secretExt && variableName.MatchString(variableIn(path))
}

// writeChanges applies changes that may replace secrets. oncegate then accepts the same old secrets,
// whether or not a Follower has already noticed the new ones.
func (p *Plan) writeChanges(ctx context.Context, all changes) error {
	if p.onlyOff {
		return all.apply() // an emergency must not wait for the app's files
	}
	if r, _, err := p.host.readRecord(); err == nil && r.copiedFromApp() != nil {
		earlier := &Plan{host: p.host, record: r}
		next, _ := earlier.nextSecrets(ctx, earlier.acceptedSecrets()) // init handles the changes that are refused
		if err := earlier.saveAccepted(next); err != nil {
			return err
		}
	}
	if err := all.apply(); err != nil {
		return err
	}
	if err := p.saveAccepted(p.acceptedSecrets()); err != nil {
		return errors.Join(err, all.reversed().apply())
	}
	return nil
}

// followedDigests returns the digests of a recorded endpoint, including those of the secrets that a
// Follower has given it since. It omits a variable's current value, which may be a new endpoint's.
func (p *Plan) followedDigests(e endpoint) []string {
	digests := slices.Clone(e.Digests)
	accepted := p.acceptedSecrets()
	for _, variable := range e.Variables {
		for _, secret := range accepted[variable+secretExt] {
			if digest := secretDigest(secret); secret != p.env[variable] && !slices.Contains(digests, digest) {
				digests = append(digests, digest)
			}
		}
	}
	return digests
}
