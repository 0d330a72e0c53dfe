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
	"oncegate/proxy/probe"
)

// Apply writes the files, starts oncegate, and only when that is ready lets nginx send
// it the webhooks. With an error, files and services are put back as they were.
func (p *Plan) Apply(ctx context.Context) error {
	if err := run(ctx, "systemctl", "list-unit-files", "--no-legend", "oncegate.service"); err != nil {
		return fmt.Errorf("nothing was changed: --apply needs systemd and oncegate's Debian package (docs/guides/install.md): %w", err)
	}
	all, err := p.withRecord()
	if err != nil {
		return err
	}
	made := all.missingFolders()
	if err := all.apply(); err != nil {
		return errors.Join(err, removeIfEmpty(made...))
	}
	revert := func() error { return errors.Join(all.reversed().apply(), removeIfEmpty(made...)) }
	err = p.testNginx(ctx)
	if err == nil && p.changes.touch(p.pool.File) {
		err = p.testFPM(ctx)
	}
	if err != nil {
		return putBack(err, revert())
	}
	if err := p.activate(ctx); err != nil {
		ctx = context.WithoutCancel(ctx)
		if !p.recorded.exists() {
			return putBack(err, revert(), p.host.deactivate(ctx, p.record))
		}
		return putBack(err, revert(), p.activate(ctx))
	}
	return nil
}

// withRecord puts the record first: if the process dies among the files, Undo knows them all.
func (p *Plan) withRecord() (changes, error) {
	text, err := json.MarshalIndent(p.record, "", "  ")
	return append(changes{{p.host.recordFile(), p.recorded, content{Text: string(text) + "\n", Mode: 0o600}}}, p.changes...), err
}

func putBack(cause error, steps ...error) error {
	if err := errors.Join(steps...); err != nil {
		return fmt.Errorf("%w\nand in putting things back: %w", cause, err)
	}
	return fmt.Errorf("%w\neverything was put back as it was", cause)
}

func (r record) testNginx(ctx context.Context) error {
	return run(ctx, "nginx", "-t", "-q", "-c", r.Nginx)
}

// testFPM comes before a reload, which succeeds whatever the files say: on a wrong one
// PHP-FPM exits afterwards, with every site that it serves.
func (r record) testFPM(ctx context.Context) error {
	version := strings.TrimSuffix(strings.TrimPrefix(r.FPM, "php"), "-fpm.service")
	return run(ctx, "php-fpm"+version, "-t")
}

func (p *Plan) activate(ctx context.Context) error {
	// A restart, since systemd hands the secrets over only at a start.
	for _, command := range [][]string{{"systemctl", "daemon-reload"}, {"systemctl", "enable", "oncegate"}, {"systemctl", "restart", "oncegate"}} {
		if err := run(ctx, command...); err != nil {
			return err
		}
	}
	if !within(ctx, 30*time.Second, p.ready) {
		return errors.New("oncegate did not become ready; journalctl -u oncegate says why")
	}
	if p.changes.touch(p.pool.File) {
		if err := run(ctx, "systemctl", "reload", p.FPM); err != nil {
			return err
		}
	}
	return run(ctx, "systemctl", "reload", "nginx")
}

func (p *Plan) ready() bool {
	resp, err := probe.NewClient(time.Second).Get("http://" + p.Config.Health + "/readyz")
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// within reports whether something comes to hold within a limit.
func within(ctx context.Context, limit time.Duration, holds func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !holds() {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(250 * time.Millisecond):
		}
	}
	return true
}

// Probe says who answers the routes at the public address, after Apply. nginx reloads
// after its command has returned, so a fault has some seconds to go away.
func (p *Plan) Probe(ctx context.Context) (report doctor.Report) {
	c := p.Config
	// A probe that an old worker takes reaches a handler, and for a moment old and new
	// ones take turns. If no ping comes through, the probes say why.
	inARow := 0
	within(ctx, 10*time.Second, func() bool {
		inARow++
		if !probe.Ping(ctx, probe.NewClient(5*time.Second), c.PublicURL.Scheme+"://"+c.PublicURL.Host) {
			inARow = 0
		}
		return inARow == 3
	})
	within(ctx, 15*time.Second, func() bool {
		report = nil
		for _, route := range c.Routes {
			if route.Mode == config.ModeOff {
				continue
			}
			prober := probe.Prober{Client: probe.NewClient(10 * time.Second), Namespace: c.Namespace, Route: route}
			for _, at := range probe.Origins(c.PublicURL, c.ProbeURLs) {
				report = append(report, doctor.Probed(route, at, prober.Survey(ctx, at), false)...)
			}
		}
		return report.Faults() == 0
	})
	return report
}
