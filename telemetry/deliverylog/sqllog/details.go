package sqllog

import (
	"encoding/json"
	"fmt"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// seal encodes an entry's details as JSON, and encrypts them if a key is configured.
func (s *Store) seal(e *deliverylog.Entry) ([]byte, error) {
	details, err := json.Marshal(&e.Details)
	if err != nil {
		return nil, fmt.Errorf("delivery log: %w", err)
	}
	return s.encrypt(e, details)
}

// encrypt returns an entry's encoded details unchanged if they are already encrypted, or if no key
// is configured.
func (s *Store) encrypt(e *deliverylog.Entry, details []byte) ([]byte, error) {
	if s.options.Keyring == nil || !isPlain(details) {
		return details, nil
	}
	details, err := s.options.Keyring.SealFacts(lock.Seal(details), &e.Key, e.ID)
	if err != nil {
		return nil, fmt.Errorf("delivery log: %w", err)
	}
	return details, nil
}

// isPlain reports whether stored details are unencrypted JSON.
func isPlain(details []byte) bool { return len(details) > 0 && details[0] == '{' }

// unseal decrypts and decodes stored details into e. If they are corrupt or their encryption
// key is missing, it sets e.Unreadable instead of failing, because the rest of the entry is
// still useful.
func (s *Store) unseal(e *deliverylog.Entry, stored []byte) {
	text := stored
	if !isPlain(stored) {
		if s.options.Keyring != nil {
			stored = s.options.Keyring.OpenFacts(stored, &e.Key, e.ID)
		}
		var err error
		if text, err = lock.Unseal(stored); err != nil {
			e.Details = deliverylog.Details{Unreadable: true}
			return
		}
	}
	if err := json.Unmarshal(text, &e.Details); err != nil {
		e.Details = deliverylog.Details{Unreadable: true}
	}
}
