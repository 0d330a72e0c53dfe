package setup

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"oncegate/admin/health"
)

// followerSilence is the age of its status at which a running [Follower] counts as stuck.
const followerSilence = 4 * followRecheck

func (h Host) followerUnit() string   { return "oncegate-secrets" + h.suffix("@") + ".service" }
func (h Host) followerRunDir() string { return "/run/oncegate-secrets" + h.suffix("-") }

func followerStatusFile(runDir string) string { return filepath.Join(runDir, "status") }

// writeFollowerStatus records that a [Follower] has just checked the secrets. failure is empty if it
// has succeeded. Only root can read it, because it tells which files exist.
func writeFollowerStatus(runDir, failure string) error {
	return put(followerStatusFile(runDir), content{Text: failure, Mode: 0o600})
}

// checkFollower warns if a new secret in the app's .env would not reach the running oncegate.
func (p *Plan) checkFollower(ctx context.Context, runDir string) []health.Problem {
	if p.copiedFromApp() == nil || !isActive(ctx, p.host.unit()) {
		return nil
	}
	unit := p.host.followerUnit()
	status := followerStatusFile(runDir)
	info, err := os.Stat(status)
	isSilent := err == nil && time.Since(info.ModTime()) > followerSilence
	failure, _ := os.ReadFile(status) // the file is missing until the unit has started

	problem := health.Problem{Kind: health.KindSite, Subject: "secrets", Warning: true, Notify: true}
	switch {
	case isSilent || !isActive(ctx, unit):
		problem.Reason = unit + " has stopped, so oncegate would not accept a new secret in " + p.appEnvFile() + "."
		problem.NextStep = "Read `journalctl -u " + unit + "`, and run `systemctl restart " + unit + "`."
	case len(failure) > 0:
		cause := strings.ReplaceAll(string(failure), "\n", "; ")
		problem.Reason = "oncegate cannot follow the secrets in " + p.appEnvFile() + ", so it keeps the previous ones (" + cause + ")."
		problem.NextStep = "Fix the file. If it is right, run `oncegate init --site " + p.Name + " --apply`."
	default:
		return nil
	}
	return []health.Problem{problem}
}
