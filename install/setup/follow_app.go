package setup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"oncegate/config/configfile"
	"oncegate/install/setup/phpapp"
	"oncegate/internal/untrusted"
)

const (
	// maxAccepted limits how many values of one secret are accepted at a time, and maxSecretSize limits
	// the bytes in each. systemd refuses to start a service whose credentials exceed 1 MiB.
	maxAccepted   = 4
	maxSecretSize = 4096
	// minCachedSecret is the length from which a value cannot be in the cached configuration by chance.
	minCachedSecret = 16
	// appReadTimeout limits the time for reading the app's files, which can become named pipes.
	appReadTimeout = 20 * time.Second
)

// nextSecrets returns the secrets that oncegate should accept, given the app's files and the ones that
// it accepts now. One of the otherSecrets is added if the app's cached configuration has it. After an
// error, the secrets that it concerns are unchanged.
func (p *Plan) nextSecrets(ctx context.Context, accepted configfile.FollowedSecrets) (configfile.FollowedSecrets, error) {
	ctx, cancel := context.WithTimeout(ctx, appReadTimeout)
	defer cancel()
	if err := p.planEnv(); err != nil {
		return accepted, err
	}
	user, err := p.readEnvAsRecorded(ctx)
	if err != nil {
		return accepted, err
	}
	readCache := sync.OnceValues(func() ([]byte, error) { return p.readCachedConfig(ctx, user) })
	overrides := p.readOverrides(ctx, user)

	next := maps.Clone(accepted)
	var errs []error
	var cacheErr error
	for _, name := range slices.Sorted(maps.Keys(accepted)) {
		value, err := p.valueToFollow(name, accepted)
		errs = append(errs, err)
		others := p.otherSecrets(name, accepted, overrides)
		if value == "" && err == nil && p.appEnv[variableIn(name)] == "" {
			// The variable may have moved to .env.production, and then the cache has the app's secret.
			cache, _ := readCache()
			if i := slices.IndexFunc(others, func(secret string) bool { return containsPHPString(cache, secret) }); i >= 0 {
				value = others[i]
			}
		}
		isSettled := slices.Equal(accepted[name], []string{value}) && len(others) == 0
		if value == "" || isSettled {
			continue
		}
		var cache []byte
		cache, cacheErr = readCache()
		// If the cache cannot be read, the app may still use any of the values.
		isCached := func(secret string) bool { return cacheErr != nil || containsPHPString(cache, secret) }
		added := slices.DeleteFunc(others, func(secret string) bool { return !containsPHPString(cache, secret) })
		next[name] = p.withValue(slices.Concat(accepted[name], added), value, isCached)
		if slices.Contains(accepted[name], value) && len(added) == 0 {
			continue
		}
		if err := p.checkNewValue(name, value, next); err != nil {
			errs = append(errs, err)
			next[name] = accepted[name]
		}
	}
	return next, errors.Join(append(errs, cacheErr)...)
}

// otherSecrets returns the named file's dropped secrets, the one that init copied, and its value in
// overrides. It omits those that any file has now, because they may be another endpoint's.
func (p *Plan) otherSecrets(name string, accepted configfile.FollowedSecrets, overrides map[string]string) (others []string) {
	if p.env[variableIn(name)] != "" {
		return nil // oncegate's own env file overrides the app
	}
	inUse := slices.Concat(slices.Collect(maps.Values(accepted))...)
	for _, secret := range slices.Concat(p.droppedSecrets()[name], []string{p.copiedValue(name), overrides[variableIn(name)]}) {
		if secret != "" && !slices.Contains(inUse, secret) && !slices.Contains(others, secret) {
			others = append(others, secret)
		}
	}
	return others
}

// readOverrides returns the values in a file such as .env.production that could be secrets.
// `php artisan config:cache` can read that file after .env, even if only .env sets APP_ENV.
func (p *Plan) readOverrides(ctx context.Context, user *untrusted.User) map[string]string {
	environment := cmp.Or(p.appEnv["APP_ENV"], "production")
	data, err := untrusted.ReadFileAs(ctx, p.appEnvFile()+"."+filepath.Base(environment), user)
	if err != nil {
		return nil // most apps have no such file
	}
	values, _ := configfile.DotenvValues(data) // Laravel cannot have cached an invalid file
	maps.DeleteFunc(values, func(_, value string) bool { return len(value) < minCachedSecret || len(value) > maxSecretSize })
	return values
}

// readEnvAsRecorded sets p.appEnv from the app's .env, and returns the recordedUser as whom it has read it.
func (p *Plan) readEnvAsRecorded(ctx context.Context) (*untrusted.User, error) {
	user, err := p.recordedUser(ctx)
	if err != nil {
		return nil, err
	}
	data, err := untrusted.ReadFileAs(ctx, p.appEnvFile(), user)
	if err != nil {
		return nil, err
	}
	if p.appEnv, err = configfile.DotenvValues(data); err != nil {
		return nil, fmt.Errorf("%s: %w", p.appEnvFile(), err)
	}
	return user, nil
}

// recordedUser returns the user as whom init has read the app's .env, or nil for one without any
// rights. Choosing anew would let a site's user redirect links until another site's user is chosen.
func (p *Plan) recordedUser(ctx context.Context) (*untrusted.User, error) {
	switch reader := p.EnvReader; {
	case reader == nil:
		return p.userOfOlderRecord(ctx)
	case reader.User == "":
		return nil, nil
	default:
		return untrusted.LookupUser(reader.User, reader.Group)
	}
}

// userOfOlderRecord returns the user for a record without EnvReader. It chooses as init does, but
// accepts only the user of --run-as or of the recorded pool.
func (p *Plan) userOfOlderRecord(ctx context.Context) (*untrusted.User, error) {
	if err := p.readPools(ctx); err != nil {
		return nil, err
	}
	p.site, _ = p.host.findSite(p.Dir, p.configuredHost()) // a site that is not found has no user
	l, err := p.chooseLaunch()
	if p.RunAs == "" && l.account.User != p.poolAt(p.Pool).User {
		return nil, err
	}
	return l.user, err
}

// cachedConfigFile returns the file that `php artisan config:cache` writes. While it exists, Laravel
// ignores the values in .env.
func (p *Plan) cachedConfigFile() string {
	file := p.appEnv["APP_CONFIG_CACHE"]
	if file == "" {
		file = "bootstrap/cache/config.php"
	}
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(p.Dir, file)
}

// readCachedConfig returns the content of cachedConfigFile, or nil if the file does not exist.
func (p *Plan) readCachedConfig(ctx context.Context, user *untrusted.User) ([]byte, error) {
	cache, err := untrusted.ReadFileAs(ctx, p.cachedConfigFile(), user)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil && p.appEnv["APP_CONFIG_CACHE"] != "":
		return nil, errors.New("cannot read the file that APP_CONFIG_CACHE names") // err quotes a value from .env
	}
	return cache, err
}

// containsPHPString reports whether the output of PHP's var_export contains a string.
func containsPHPString(exported []byte, text string) bool {
	return bytes.Contains(exported, []byte("'"+strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(text)+"'"))
}

// valueToFollow returns the app's value for the secret file with the given name, or "" if that file's
// secrets must stay as they are.
func (p *Plan) valueToFollow(name string, accepted configfile.FollowedSecrets) (string, error) {
	variable := variableIn(name)
	// oncegate's own env file overrides the app, which can then only end a rotation.
	switch own := p.env[variable]; {
	case slices.Contains(accepted[name], own):
		return own, nil
	case own != "":
		return "", nil
	}
	value := p.appEnv[variable]
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(accepted)), func(other string) bool { return other == name })
	for _, other := range others {
		theirs := p.appEnv[variableIn(other)]
		switch {
		case !areSiblings(name, other) || theirs == "":
		case p.appEnv[variable] == "":
			value = theirs // a rotation has ended, and left only one of NAME and NAME_NEW
		case value == theirs && p.copiedValue(other) == value && !slices.Contains(accepted[name], value):
			return "", nil // the provider may use the old secret until NAME_NEW is removed
		}
	}
	if value == "" || slices.Contains(accepted[name], value) {
		return value, nil // an empty .env is more likely an accident than a rotation
	}
	for _, other := range others {
		sameEndpoint := areSiblings(name, other) || p.copiedValue(other) == p.copiedValue(name)
		if !sameEndpoint && slices.Contains(accepted[other], value) {
			// The endpoint's events would move to another route, which lacks their claims.
			return "", fmt.Errorf("%s now has the secret of %s, which belongs to another endpoint", variable, variableIn(other))
		}
	}
	return value, nil
}

// areSiblings reports whether two secret files belong to one endpoint, as NAME and NAME_NEW do.
func areSiblings(a, b string) bool { return phpapp.Stem(variableIn(a)) == phpapp.Stem(variableIn(b)) }

// checkNewValue returns an error unless the named file is a signing secret, and oncegate could start
// with the secrets in next. value is the new one among them.
func (p *Plan) checkNewValue(name, value string, next configfile.FollowedSecrets) error {
	unusable := "the new value of " + variableIn(name) + " is not usable"
	if len(value) > maxSecretSize {
		return fmt.Errorf("%s: it is longer than %d bytes", unusable, maxSecretSize)
	}
	if string(configfile.DecodeText([]byte(value))) != value {
		return fmt.Errorf("%s: it begins with a byte order mark", unusable) // a secret file would lose it
	}
	o := configfile.Options{Path: p.host.configFile(), EnvFile: p.host.envFile(), Env: []string{"STATE_DIRECTORY=" + p.host.stateDir()}}
	need := configfile.AllSections
	if _, err := configfile.Load(o); err != nil {
		need = configfile.SectionSecrets // a mistake in another setting is not the value's fault
	}
	o.Overlay = map[string]string{p.host.followedFile(): encodeSecrets(next)}
	for file, secrets := range next {
		o.Overlay[filepath.Join(p.host.ConfigDir, file)] = secrets[0] + "\n"
	}
	c, err := configfile.Load(o, need)
	if err != nil {
		return fmt.Errorf("%s: %w", unusable, err)
	}
	// The app must not be able to change any other setting, such as the store.
	if !slices.Contains(c.Sources.SigningFiles, filepath.Join(p.host.ConfigDir, name)) {
		return fmt.Errorf("%s has changed, but is not the signing secret of a route", variableIn(name))
	}
	return nil
}

// withValue returns value, and those of the earlier secrets that the app still has. The secret that
// the app uses comes first, because oncegate signs with it.
func (p *Plan) withValue(earlier []string, value string, isCached func(string) bool) []string {
	var cached, inEnv []string
	for _, secret := range earlier {
		switch {
		case secret == value:
		case isCached(secret):
			cached = append(cached, secret)
		case slices.Contains(slices.Collect(maps.Values(p.appEnv)), secret):
			inEnv = append(inEnv, secret)
		}
	}
	old := slices.Concat(cached, inEnv)
	old = old[:min(len(old), maxAccepted-1)]
	if cached == nil || isCached(value) {
		return slices.Insert(old, 0, value)
	}
	return slices.Insert(old, 1, value)
}
