package config

import (
	"regexp"
	"slices"

	"oncegate/internal/strictyaml"
)

// optionalSecret matches the paths of settings that are used only to verify or sign requests,
// such as routes.stripe.secrets, or to send notifications.
var optionalSecret = regexp.MustCompile(`^notify\b|^(routes|queues)\.[^.]+\.(verify\b.*\.)?(secrets|test_key|params)\b|^transaction_key_file$`)

// LoadWithoutSecrets is like [Load], but tolerates signing secrets and notification URLs that
// are missing or unreadable. It is for commands that only work with the store.
//
// A route whose secrets failed to load has no Verifier. The result must therefore never be
// used to serve traffic or to display stored requests.
func LoadWithoutSecrets(o Options) (*Config, error) {
	l := &loader{options: o, set: map[string]string{}}
	config := l.load()
	l.errs = slices.DeleteFunc(l.errs, func(f strictyaml.FieldError) bool { return optionalSecret.MatchString(f.Field) })
	l.hideValues()
	l.errs.Sort()
	if err := l.errs.Err(); err != nil {
		return nil, err
	}
	return config, nil
}
