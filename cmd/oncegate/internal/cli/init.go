package cli

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin/doctor"
	"oncegate/cmd/oncegate/internal/setup"
	"oncegate/config"
)

type initFlags struct {
	setup.Options
	laravel, wordpress, php string
	nginx, out              string
	fpm                     []string
	apply                   bool
}

func (p *program) initCommand() *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Set oncegate up in front of a PHP app on this server",
		Long: `init finds an app's webhooks, its site in nginx and its pool in PHP-FPM, says what
is wrong already, and shows as a diff what it would write: oncegate.yaml, nginx's
lines and a drop-in for systemd. Secrets stay in the app's .env. Laravel is asked
for its routes as the app's owner, never as root.

  oncegate init --laravel /home/forge/shop            changes nothing
  oncegate init --laravel /home/forge/shop --apply    counts duplicates
  oncegate init --mode enforce --apply                stops them

--apply writes the files, starts or restarts oncegate, reloads nginx, and probes the
public address. If a step before the probe fails, all is put back. It remembers app,
mode, address, routes and limit, and can be run again at any time. An oncegate.yaml
that you have edited stays as it is. oncegate undo takes it all out.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return p.setUp(cmd.Context(), &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.laravel, "laravel", "", "the `folder` of a Laravel app")
	flags.StringVar(&f.wordpress, "wordpress", "", "the `folder` of a WordPress site")
	flags.StringVar(&f.php, "php", "", "the `folder` of any other PHP app")
	flags.StringVar((*string)(&f.Mode), "mode", "", "observe (at first), enforce or off")
	flags.StringVar(&f.Public, "public", "", "the `URL` that senders were told, as far as the host; without it, what APP_URL and nginx say")
	flags.StringArrayVar(&f.Routes, "route", nil, "a webhook that is not found, as `PROVIDER=PATH`; may be repeated")
	flags.DurationVar(&f.AppLimit, "app-limit", 0, "let PHP-FPM end every request of the site's pool after this time")
	flags.StringVar(&f.nginx, "nginx", "/etc/nginx/nginx.conf", "nginx's main `file`")
	flags.StringArrayVar(&f.fpm, "php-fpm", []string{fpmPools}, "`files` of PHP-FPM's pools; may be repeated")
	flags.StringVar(&f.out, "out", "", "write the files below this `folder`, to put them in place by other means")
	flags.BoolVar(&f.apply, "apply", false, "do it")
	return cmd
}

func (f *initFlags) complete() (err error) {
	for kind, dir := range map[setup.Kind]string{setup.Laravel: f.laravel, setup.WordPress: f.wordpress, setup.PHP: f.php} {
		if dir != "" && f.Kind != "" {
			return errors.New("give one of --laravel, --wordpress and --php")
		} else if dir != "" {
			f.Kind = kind
			f.Dir, err = filepath.Abs(dir)
		}
	}
	switch {
	case err != nil:
		return err
	case !slices.Contains([]config.Mode{"", config.ModeObserve, config.ModeEnforce, config.ModeOff}, f.Mode):
		return errors.New("--mode must be observe, enforce or off")
	case f.AppLimit < 0 || f.AppLimit%time.Second != 0:
		return errors.New("--app-limit must be whole seconds, as in 60s")
	case f.apply && f.out != "":
		return errors.New("give --apply or --out, not both")
	case f.Public != "" && doctor.ParsePublic(f.Public) != nil:
		return fmt.Errorf("--public %w", doctor.ParsePublic(f.Public))
	}
	f.nginx, err = filepath.Abs(f.nginx)
	return err
}

func (p *program) setUp(ctx context.Context, f *initFlags) error {
	if err := f.complete(); err != nil {
		return &usageError{err}
	}
	pools, err := globs("--php-fpm", f.fpm)
	if err != nil {
		return err
	}
	plan, err := setup.Host{ConfigDir: p.systemDir, UnitDir: setup.SystemUnitDir, Nginx: f.nginx, Pools: pools}.Plan(ctx, f.Options)
	if errors.Is(err, setup.ErrNoApp) {
		return &usageError{err}
	}
	if diff := plan.Diff(); diff != "" {
		fmt.Fprintln(p.stdout, diff)
	} else if err == nil {
		fmt.Fprint(p.stdout, "Every file is as it should be.\n\n")
	}
	if plan.Report != nil {
		err = errors.Join(err, writeReport(p.stdout, plan.Report))
	}
	switch {
	case err != nil:
		return err
	case f.apply:
		return p.applyPlan(ctx, plan)
	case f.out != "":
		fmt.Fprintf(p.stdout, "\nThe files go below %s; nothing else is changed.\n", f.out)
		return plan.Export(f.out)
	}
	_, err = fmt.Fprintln(p.stdout, "\nNothing was changed. The same command with --apply does it; oncegate undo takes it out again.")
	return err
}

func (p *program) applyPlan(ctx context.Context, plan *setup.Plan) error {
	// So that Ctrl-C, or a connection that breaks, has everything put back.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := plan.Apply(ctx); err != nil {
		return err
	}
	fmt.Fprint(p.stdout, "\noncegate runs, and nginx is reloaded. Who answers at the public address:\n\n")
	if err := p.printReport(plan.Probe(ctx), false); err != nil {
		fmt.Fprintln(p.stdout, "\nThe changes stand, but not every way leads to oncegate. --public names another address; oncegate undo takes it out.")
		return err
	}
	fmt.Fprintln(p.stdout)
	for _, route := range plan.Config.Routes {
		fmt.Fprintf(p.stdout, "%s: %s\n", route.Path, map[config.Mode]string{
			config.ModeEnforce: "protected. What waits for you: oncegate claims ls --held",
			config.ModeObserve: "observed; duplicates still reach the app, and oncegate stats counts them",
			config.ModeOff:     "off; everything passes",
		}[route.Mode])
	}
	if plan.Mode != config.ModeEnforce && !slices.ContainsFunc(plan.Config.Routes, func(r *config.Route) bool { return r.Mode == config.ModeEnforce }) {
		fmt.Fprintln(p.stdout, "To stop duplicates: oncegate init --mode enforce --apply")
	}
	return nil
}
