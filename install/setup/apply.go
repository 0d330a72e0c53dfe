package setup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/internal/sleep"
	"oncegate/proxy/probe"
)

// Apply writes the files and starts oncegate. nginx starts to send webhooks to oncegate only
// after oncegate is ready. If a step fails, Apply restores the previous files and services.
//
// If init chose the agent by default and the agent does not work, Apply replaces p with a plan
// without it, and applies that.
func (p *Plan) Apply(ctx context.Context) error {
	err := p.apply(ctx)
	failure, ok := errors.AsType[*agentError](err)
	if !ok || !p.agent.optional || errors.Is(err, errRollback) || ctx.Err() != nil {
		return err
	}
	next, err := p.host.plan(ctx, p.given, failure.cause)
	if err != nil {
		return err
	}
	*p = *next
	return p.apply(ctx)
}

func checkSystemd(ctx context.Context) error {
	if err := run(ctx, "systemctl", "list-unit-files", "--no-legend", "oncegate.service"); err != nil {
		return fmt.Errorf("nothing was changed: --apply needs systemd and oncegate's Debian package (docs/guides/install.md): %w", err)
	}
	return nil
}

func (p *Plan) apply(ctx context.Context) error {
	if err := checkSystemd(ctx); err != nil {
		return err
	}
	all, err := p.withRecord()
	if err != nil {
		return err
	}
	all = all.after(p.applied)
	made := all.missingDirs()
	if err := p.writeChanges(ctx, all); err != nil {
		return errors.Join(err, removeIfEmpty(made...))
	}
	revert := func() error {
		return errors.Join(all.reversed().keeping(p.host.loaderFile()).apply(), removeIfEmpty(made...))
	}
	if !p.onlyOff {
		err = p.testNginx(ctx)
	}
	if err == nil && p.changes.touch(p.pool.File) {
		err = p.testFPM(ctx)
	}
	if err == nil {
		err = p.prepareAgent(ctx)
	}
	if err != nil {
		return rollbackError(err, revert())
	}
	err = p.loadAgent(ctx)
	if err == nil {
		err = p.activate(ctx)
	}
	if err != nil {
		ctx = context.WithoutCancel(ctx)
		if !p.recorded.exists() {
			return rollbackError(err, revert(), p.host.deactivate(ctx, p.record))
		}
		if p.reloadsAgent() {
			return rollbackError(err, revert(), p.reloadAgentUnits(ctx), p.activate(ctx))
		}
		return rollbackError(err, revert(), p.activate(ctx))
	}
	return nil
}

// withRecord returns the planned file changes, preceded by a write of init.json, which lists
// them for Undo. Because init.json is written first, Undo knows about every file even if the
// process crashes partway.
func (p *Plan) withRecord() (changes, error) {
	text, err := json.MarshalIndent(p.record, "", "  ")
	return append(changes{{p.host.recordFile(), p.recorded, content{Text: string(text) + "\n", Mode: 0o600}}}, p.changes...), err
}

var errRollback = errors.New("the rollback also failed")

func rollbackError(cause error, steps ...error) error {
	if err := errors.Join(steps...); err != nil {
		return fmt.Errorf("%w\n%w: %w", cause, errRollback, err)
	}
	return fmt.Errorf("%w\nall changes were rolled back", cause)
}

func (r record) testNginx(ctx context.Context) error {
	return run(ctx, "nginx", "-t", "-q", "-c", r.Nginx)
}

// testFPM validates PHP-FPM's configuration. A reload appears to succeed even with an
// invalid file, but PHP-FPM then exits and takes down all of its sites.
func (r record) testFPM(ctx context.Context) error {
	version := strings.TrimSuffix(strings.TrimPrefix(r.FPM, "php"), "-fpm.service")
	return run(ctx, "php-fpm"+version, "-t")
}

func (p *Plan) activate(ctx context.Context) error {
	// Restart instead of reloading, because systemd passes the secrets only at startup.
	for _, command := range [][]string{{"systemctl", "daemon-reload"}, {"systemctl", "enable", p.host.unit()}, {"systemctl", "restart", p.host.unit()}} {
		if err := run(ctx, command...); err != nil {
			return err
		}
	}
	if err := p.awaitReady(ctx); err != nil || p.onlyOff {
		return err
	}
	if len(p.Config.Notify) > 0 {
		// The timer sends a notification if oncegate itself is down.
		if err := run(ctx, "systemctl", "enable", "--now", p.host.timer()); err != nil {
			return err
		}
	}
	reloadedForAgent := p.reloadsAgent() && p.agent.php.unit == p.FPM
	if p.changes.touch(p.pool.File) && !reloadedForAgent {
		if err := run(ctx, "systemctl", "reload", p.FPM); err != nil {
			return err
		}
	}
	return run(ctx, "systemctl", "reload", "nginx")
}

func (p *Plan) awaitReady(ctx context.Context) error {
	if !waitFor(ctx, 30*time.Second, p.ready) {
		return fmt.Errorf("oncegate did not become ready; run `journalctl -u %s` to find the cause", p.host.unit())
	}
	return nil
}

func (p *Plan) ready() bool {
	path := "/readyz"
	if p.onlyOff {
		// Do not wait for the store, as /readyz would. Routes that are off do not need it.
		path = "/livez"
	}
	resp, err := probe.NewClient(time.Second).Get("http://" + p.Config.Health + path)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// waitFor polls condition and reports whether it became true within limit.
func waitFor(ctx context.Context, limit time.Duration, condition func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !condition() {
		if !sleep.For(ctx, 250*time.Millisecond) {
			return false
		}
	}
	return true
}

// Probe checks that requests to the routes' public URLs reach oncegate. Call it after Apply.
// It retries for several seconds, because nginx reloads asynchronously.
//
// behind maps a route's name to the other servers that do not protect it yet. Probe skips such routes.
//
// bypasses maps a route's name to a description of a probe that bypassed oncegate, or to "" if
// the public URL reached oncegate and no bypass was found. A route has no entry if the probes
// showed neither, for example because nothing responded.
func (p *Plan) Probe(ctx context.Context, behind map[string][]string) (report doctor.Report, bypasses map[string]string) {
	if p.onlyOff {
		return nil, nil
	}
	// During a reload, old nginx workers still send requests directly to the app. Wait for
	// three successful pings in a row, so that probes do not reach the app's handlers. If
	// the pings keep failing, the probes report the cause.
	inARow := 0
	waitFor(ctx, 10*time.Second, func() bool {
		inARow++
		if !probe.Ping(ctx, probe.NewClient(pingTimeout), p.publicOrigin()) {
			inARow = 0
		}
		return inARow == 3
	})
	waitFor(ctx, 15*time.Second, func() bool {
		if report, bypasses = p.checkRollout(ctx), nil; report != nil {
			return true
		}
		report, bypasses = p.probeRoutes(ctx, behind)
		return report.Errors() == 0
	})
	return report, bypasses
}

// probeRoutes probes each route once. Its argument and results are those of [Plan.Probe].
func (p *Plan) probeRoutes(ctx context.Context, behind map[string][]string) (report doctor.Report, bypasses map[string]string) {
	c := p.Config
	bypasses = map[string]string{}
	for _, route := range c.Routes {
		if route.Handling == config.HandleOff {
			continue
		}
		if servers := behind[route.Name]; servers != nil {
			report = append(report, doctor.Finding{
				What: "public", Where: route.Name, Verdict: doctor.Warning,
				Found:  "not probed, because the route is off or missing on " + strings.Join(servers, ", "),
				Advice: "run the same command there; the last server checks the route's URL",
			})
			continue
		}
		prober := probe.Prober{Client: probe.NewClient(10 * time.Second), Namespace: c.Namespace, Route: route}
		for _, at := range probe.Origins(route.Origin(c.PublicURL), c.ProbeURLs) {
			results := prober.Survey(ctx, at)
			report = append(report, doctor.Probed(route, at, results, false)...)
			if bypass, known := findBypass(at, results); known && bypasses[route.Name] == "" {
				bypasses[route.Name] = bypass
			}
		}
	}
	return report, bypasses
}

// findBypass describes the first probe of a common URL variant that bypassed oncegate. known is
// false if the results show neither a bypass nor that the public URL reaches oncegate.
func findBypass(at probe.Origin, results []probe.Result) (bypass string, known bool) {
	for _, r := range results {
		if r.By == probe.Other && r.Common {
			return at.String() + r.Target + ": " + r.String(), true
		}
	}
	return "", at.Public && len(results) > 0 && results[0].By == probe.Oncegate
}
