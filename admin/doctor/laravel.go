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

// laravel lets oncegate's artisan look at an app: only PHP can read its configuration, and
// only its user can tell whether the socket lets that user in.
func (r *Report) laravel(ctx context.Context, o Options) {
	if o.Laravel == "" {
		return
	}
	if len(o.Config.Claims.Addresses) == 0 {
		r.add("laravel", o.Laravel, Fault, "there are no scopes, so the claims API does not listen", "add scopes: {jobs: {app_limit: 10m}}")
		return
	}
	findings, err := askArtisan(ctx, o)
	if errors.Is(err, untrusted.ErrRoot) {
		r.add("laravel", o.Laravel, Skipped, untrusted.ErrRoot.Error(), "run doctor as the worker's user")
	} else if err != nil {
		r.add("laravel", o.Laravel, Fault, err.Error(), "as the app's user, try: php "+o.Artisan+" --app "+o.Laravel)
	}
	*r = append(*r, findings...)
}

func askArtisan(ctx context.Context, o Options) (findings Report, err error) {
	ctx, cancel := context.WithTimeout(ctx, 6*o.Timeout)
	defer cancel()
	artisan, err := filepath.Abs(o.Artisan)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "php", artisan, "oncegate:doctor")
	// Nothing else of this environment: it may hold oncegate's secrets.
	cmd.Env = []string{"ONCEGATE_CLAIMS=" + o.Config.Claims.Addresses[0], "ONCEGATE_CLAIMS_TOKEN=" + o.ClaimsToken}
	cmd.Dir, cmd.WaitDelay = o.Laravel, o.Timeout
	out, complaint, err := untrusted.Output(cmd, "")
	out = bytes.TrimSpace(out)
	// The last line: the app may print while it starts.
	if err := cmp.Or(err, json.Unmarshal(out[bytes.LastIndexByte(out, '\n')+1:], &findings)); err != nil {
		_, ours, _ := bytes.Cut(complaint, []byte("oncegate: "))
		return nil, fmt.Errorf("the app does not start under oncegate's artisan (%w) %s", err, outcome.Cut(string(bytes.TrimSpace(ours))))
	}
	return findings, nil
}
