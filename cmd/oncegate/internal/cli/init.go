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
		Short: "Set up oncegate for a PHP app on this server",
		Long: `Find the app's webhooks, nginx site and PHP-FPM pool, report existing problems, and
show the proposed changes to oncegate.yaml, nginx and systemd as a diff. Secrets stay
in the app's .env. To list Laravel's routes, init runs the app as its owner, never
as root.

With --apply, write the files, start or restart oncegate, reload nginx, and probe the
public URL. If a step before the probe fails, all changes are rolled back.

You can run init again at any time. It remembers your earlier choices, and does not
overwrite an oncegate.yaml that you have edited. oncegate undo reverts its changes.`,
		Example: `  # Preview the changes.
  oncegate init --laravel /home/forge/shop

  # Apply them. At first, duplicates are only counted.
  oncegate init --laravel /home/forge/shop --apply

  # Start stopping duplicates.
  oncegate init --mode enforce --apply`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return p.setUp(cmd.Context(), &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.laravel, "laravel", "", "the `folder` of a Laravel app")
	flags.StringVar(&f.wordpress, "wordpress", "", "the `folder` of a WordPress site")
	flags.StringVar(&f.php, "php", "", "the `folder` of any other PHP app")
	flags.StringVar((*string)(&f.Mode), "mode", "", "the `mode` of the routes: observe (the default on the first run), enforce or off")
	flags.StringVar(&f.Public, "public", "", "the site's public `URL`, without a path (default: from APP_URL and nginx)")
	flags.StringArrayVar(&f.Routes, "route", nil, "add a webhook that init did not detect, as `PROVIDER=PATH` (repeatable)")
	flags.DurationVar(&f.AppLimit, "app-limit", 0, "make PHP-FPM terminate any request in the site's pool after this time")
	flags.StringVar(&f.nginx, "nginx", "/etc/nginx/nginx.conf", "nginx's main configuration `file`")
	flags.StringArrayVar(&f.fpm, "php-fpm", []string{fpmPools}, "a glob `pattern` for PHP-FPM pool files (repeatable)")
	flags.StringVar(&f.out, "out", "", "write the files to this `folder` so that you can install them yourself")
	flags.BoolVar(&f.apply, "apply", false, "make the changes instead of only showing them")
	return cmd
}

func (f *initFlags) complete() (err error) {
	for kind, dir := range map[setup.Kind]string{setup.Laravel: f.laravel, setup.WordPress: f.wordpress, setup.PHP: f.php} {
		if dir != "" && f.Kind != "" {
			return errors.New("use only one of --laravel, --wordpress and --php")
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
		return errors.New("--app-limit must be a whole number of seconds, such as 60s")
	case f.apply && f.out != "":
		return errors.New("--apply and --out cannot be used together")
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
		fmt.Fprint(p.stdout, "All files are up to date.\n\n")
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
		fmt.Fprintf(p.stdout, "\nWriting the files to %s. Nothing else is changed.\n", f.out)
		return plan.Export(f.out)
	}
	_, err = fmt.Fprintln(p.stdout, "\nNothing was changed. Add --apply to make these changes. You can revert them with oncegate undo.")
	return err
}

func (p *program) applyPlan(ctx context.Context, plan *setup.Plan) error {
	// Catch signals so that Ctrl-C or a dropped SSH connection causes a rollback.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := plan.Apply(ctx); err != nil {
		return err
	}
	p.printUnprotectedRoutes(ctx, plan.Config.Routes)
	fmt.Fprint(p.stdout, "\noncegate is running and nginx was reloaded. Probing the public URL:\n\n")
	if err := p.printReport(plan.Probe(ctx), false); err != nil {
		fmt.Fprintln(p.stdout, "\nThe changes were applied, but some probes did not reach oncegate. If the URL "+
			"is wrong, set --public. To revert, run oncegate undo.")
		return err
	}
	fmt.Fprintln(p.stdout)
	for _, route := range plan.Config.Routes {
		fmt.Fprintf(p.stdout, "%s: %s\n", route.Path, map[config.Mode]string{
			config.ModeEnforce: "protected. To see whether any events need attention, run oncegate status",
			config.ModeObserve: "observed; duplicates still reach the app, and oncegate status counts them",
			config.ModeOff:     "off; all requests are passed through",
		}[route.Mode])
	}
	if plan.Mode != config.ModeEnforce && !slices.ContainsFunc(plan.Config.Routes, func(r *config.Route) bool { return r.Mode == config.ModeEnforce }) {
		fmt.Fprintln(p.stdout, "To stop duplicates: oncegate init --mode enforce --apply")
	}
	return nil
}
