package claimsapi

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/queue/claimsapi/wire"
)

const (
	minToken, maxToken = 16, 128
	maxTags            = 8
	maxTagName         = 32
	maxTagValue        = 256
	holderTag          = "holder"

	// stopTime is added to every app limit. A client starts its timer only when it reads the
	// reply, and needs some time to stop.
	stopTime = time.Second
)

var (
	errKey     = fmt.Errorf("key must be 1 to %d characters of visible ASCII, without spaces", wire.MaxKey)
	errRenewal = errors.New("renew must be client or connection")
)

// requestOf validates b and converts it to a lock.Request. Its errors are safe to show to
// the client.
func requestOf(b *wire.BeginRequest, namespace string, scope *config.Scope) (*lock.Request, error) {
	if err := validate(b, scope); err != nil {
		return nil, err
	}
	policy := scope.Policy
	policy.Agent = policy.Agent && b.Agent
	if b.AppLimit > 0 {
		policy.AppLimit = b.AppLimit.Duration()
	}
	policy.AppLimit += stopTime
	owner := sha256.Sum256([]byte(b.Token))
	req := &lock.Request{
		Items:  []lock.Item{{Key: lock.KeyOf(namespace, scope.Name, b.Key), Text: b.Key}},
		Policy: &policy, Owner: lock.Owner(owner[:]), Wait: scope.Wait,
	}
	if b.Wait != nil {
		req.Wait = b.Wait.Duration()
	}
	if b.Payload != "" && req.Payload.UnmarshalText([]byte(b.Payload)) != nil {
		return nil, errors.New("payload must be a SHA-256 in hex")
	}
	for name, value := range b.Tags {
		req.Tags = append(req.Tags, name+"="+value)
	}
	if b.Holder != "" {
		req.Tags = append(req.Tags, holderTag+"="+b.Holder)
	}
	slices.Sort(req.Tags)
	return req, nil
}

func validate(b *wire.BeginRequest, scope *config.Scope) error {
	switch {
	case !visible(b.Key, wire.MaxKey):
		return errKey
	case len(b.Token) < minToken || len(b.Token) > maxToken:
		return fmt.Errorf("token must be %d to %d random characters, new for each try", minToken, maxToken)
	case b.Wait != nil && !within(*b.Wait, wire.MaxWait):
		return fmt.Errorf("wait must be 0 to %v seconds", wire.SecondsOf(wire.MaxWait))
	case !within(b.AppLimit, scope.Policy.AppLimit):
		return fmt.Errorf("the requested app limit of %v seconds must be between 0 and scopes.%s.app_limit "+
			"(%s); raise that setting if the work needs more time",
			b.AppLimit, scope.Name, scope.Policy.AppLimit)
	case !validRenewal(b.Renew):
		return errRenewal
	case !oneLine(b.Holder):
		return fmt.Errorf("holder must be one line of at most %d bytes", maxTagValue)
	case len(b.Tags) > maxTags:
		return fmt.Errorf("at most %d tags are allowed", maxTags)
	}
	for name, value := range b.Tags {
		if !visible(name, maxTagName) || strings.Contains(name, "=") || name == holderTag || !oneLine(value) {
			return fmt.Errorf("invalid tag: the name must be 1 to %d visible ASCII characters without '=' and cannot "+
				"be 'holder'; the value must be one line of at most %d bytes",
				maxTagName, maxTagValue)
		}
	}
	return nil
}

// within reports whether s is between zero and limit.
func within(s wire.Seconds, limit time.Duration) bool {
	return 0 <= s && s <= wire.SecondsOf(limit)
}

func validRenewal(r wire.Renewal) bool {
	return r == "" || r == wire.ByClient || r == wire.ByConnection
}

func visible(s string, limit int) bool {
	invisible := func(r rune) bool { return r <= ' ' || r > '~' }
	return s != "" && len(s) <= limit && !strings.ContainsFunc(s, invisible)
}

func oneLine(s string) bool {
	return len(s) <= maxTagValue && !strings.ContainsFunc(s, unicode.IsControl)
}
