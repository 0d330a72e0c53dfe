package doctor

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"

	"oncegate/internal/untrusted"
	"oncegate/telemetry/outcome"
)

// laravel checks a Laravel app's queue settings by running "oncegate:doctor" through
// oncegate's wrapper for the artisan command. The checks need a separate process, because
// only PHP can read the app's configuration, and access to oncegate's socket must be tested
// as the app's user.
func (r *Report) laravel(ctx context.Context, o Options) {
	if o.Laravel == "" {
		return
	}
	if len(o.Config.Claims.Addresses) == 0 {
		r.add("laravel", o.Laravel, Error, "the claims API is disabled because no scopes are configured", "add scopes: {jobs: {app_limit: 10m}}")
		return
	}
	findings, err := runArtisan(ctx, o)
	if errors.Is(err, untrusted.ErrNoUser) {
		r.add("laravel", o.Laravel, Skipped, "the app was not started, because "+err.Error(), "name the user of the queue workers with --run-as")
	} else if err != nil {
		r.add("laravel", o.Laravel, Error, err.Error(), "as the app's user, try: php "+o.Artisan+" --app "+o.Laravel)
	}
	*r = append(*r, findings...)
}

func runArtisan(ctx context.Context, o Options) (findings Report, err error) {
	ctx, cancel := context.WithTimeout(ctx, 6*o.Timeout)
	defer cancel()
	artisan, err := filepath.Abs(o.Artisan)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "php", artisan, "oncegate:doctor")
	cmd.Env = []string{"ONCEGATE_CLAIMS=" + o.Config.Claims.Addresses[0], "ONCEGATE_CLAIMS_TOKEN=" + o.ClaimsToken}
	cmd.Dir = o.Laravel
	cmd.WaitDelay = o.Timeout
	out, stderr, err := untrusted.Output(cmd, o.RunAs)
	if errors.Is(err, untrusted.ErrNoUser) {
		return nil, err
	}
	out = bytes.TrimSpace(out)
	// Parse only the last line, because the app may print other output at startup.
	if err := cmp.Or(err, json.Unmarshal(out[bytes.LastIndexByte(out, '\n')+1:], &findings)); err != nil {
		_, ours, _ := bytes.Cut(stderr, []byte("oncegate: "))
		return nil, fmt.Errorf("the app failed to start with oncegate's artisan wrapper (%w) %s", err, outcome.Cut(string(bytes.TrimSpace(ours))))
	}
	return findings, nil
}
