package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/install/setup"
	"oncegate/transport/agentproto"
)

// apacheDir is the folder of Apache's configuration on Debian.
const apacheDir = "/etc/apache2"

type initFlags struct {
	setup.Options
	laravel, wordpress, php string
	copyAgent, copyAll      string
	checkAgent              string
	container               bool
	nginx, out              string
	fpm                     []string
	apply, force            bool
}

func (p *program) initCommand() *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Set up oncegate for a PHP app on this server",
		Long: `Find the app's webhooks, nginx site and PHP-FPM pool, report existing problems, and
show the proposed changes to oncegate.yaml, nginx and systemd as a diff. Signing secrets
are copied from the app's .env. To find webhooks, init starts a Laravel or WordPress
app as the user that PHP-FPM or Apache runs it as, and never as root.

With --apply, write the files, start or restart oncegate, reload nginx, and probe the
public URL. If a step before the probe fails, all changes are rolled back.

When init enforces a Laravel site, it loads the PHP agent and reloads PHP. A failed
event then runs again if it changed nothing, and is held if it stopped halfway.

init exits with status 1 if a check finds an error, even if it applied the changes.

You can run init again at any time. It remembers your earlier choices, and keeps your
edits and comments in oncegate.yaml. oncegate undo reverts its changes.

To protect several sites on one server, run init for each app's folder. After that,
choose a site with --site.

If the site has several servers, run init with the same --store on each. That also
moves a site's events from SQLite. See docs/guides/several-servers.md.

For an app without PHP, see docs/guides/other-frameworks.md.`,
		Example: `  # Preview the changes.
  oncegate init --laravel /home/forge/shop

  # Apply them. At first, duplicates are only counted.
  oncegate init --laravel /home/forge/shop --apply

  # For another PHP shop, paste the URL that you gave the provider.
  oncegate init --php /var/www/shop --route 'mollie-classic=/index.php?route=payment/mollie/webhook'

  # Block duplicates, and report problems to Slack.
  oncegate init --mode enforce --notify - --apply <<<"$SLACK_WEBHOOK_URL"

  # On each of several servers, use the app's database as the store.
  oncegate init --laravel /home/forge/shop --store laravel --apply

  # Let all requests through again.
  oncegate init --mode off --apply`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case f.copyAgent != "":
				return p.copyAgent(cmd, f.copyAgent)
			case f.copyAll != "":
				return copyAll(cmd, f.copyAll)
			case f.checkAgent != "":
				return p.checkAgent(cmd, f.checkAgent)
			case f.container:
				return p.setUpContainer(cmd)
			}
			return p.setUp(cmd.Context(), &f)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.laravel, "laravel", "", "the `folder` of a Laravel app")
	flags.StringVar(&f.wordpress, "wordpress", "", "the `folder` of a WordPress site")
	flags.StringVar(&f.php, "php", "", "the `folder` of any other PHP app; name its webhooks with --route")
	flags.StringVar((*string)(&f.Mode), "mode", "", "the `mode` of the routes: observe (the default on the first run), enforce or off")
	flags.StringVar(&f.Public, "public", "", "the site's public `URL`, without a path (default: from APP_URL and nginx)")
	flags.StringArrayVar(&f.Routes, "route", nil, "add a webhook, as `PROVIDER=URL`; PROVIDER may be a provider file, or NAME:turns to leave verification to the app (repeatable)")
	flags.StringVar(&f.RunAs, "run-as", "", "start the app as this `user`, who must be the one that already runs it (default: the user of its PHP-FPM pool or Apache)")
	flags.DurationVar(&f.AppLimit, "app-limit", 0, "make PHP-FPM terminate any request in the site's pool after this time")
	flags.StringVar(&f.nginx, "nginx", "/etc/nginx/nginx.conf", "nginx's main configuration `file`")
	flags.StringArrayVar(&f.fpm, "php-fpm", []string{SystemRoot + fpmPools}, "a glob `pattern` for PHP-FPM pool files (repeatable)")
	flags.StringVar(&f.out, "out", "", "write the files to this `folder` so that you can install them yourself")
	flags.StringVar(&f.Notify, "notify", "", "also report problems to this email (smtp://), Slack or webhook `URL`, or with - to those on standard input; --apply sends a test message")
	flags.StringVar(&f.Store, "store", "", "the `store` that the site's servers share: laravel for the app's database, or - for the URL on standard input")
	flags.BoolVar(&f.force, "force", false, "continue even if enforcing would reject observed requests that the app accepted, or the store seems to be the wrong one")
	flags.StringVar((*string)(&f.Agent), "agent", "", "the `mode` of the PHP agent for webhooks: track (the default for an enforced Laravel site), transaction or off")
	flags.StringVar(&f.copyAgent, "copy-agent", "", "write the PHP agent, its ini file and a key to this `folder`, then exit (for init containers)")
	flags.StringVar(&f.copyAll, "copy-all", "", "like --copy-agent, but also write this program to the `folder` (for Compose)")
	flags.StringVar(&f.checkAgent, "check-agent", "", "fail if an open_basedir in this container hides the agent in this `folder` from PHP (for Compose)")
	flags.BoolVar(&f.container, "container", false, "write nginx's files to "+setup.ContainerDir+" for the current configuration, then exit (for with-oncegate)")
	flags.BoolVar(&f.apply, "apply", false, "make the changes instead of only showing them")
	return cmd
}

func (p *program) copyAgent(cmd *cobra.Command, dir string) error {
	if cmd.Flags().NFlag() > 1 || !filepath.IsAbs(dir) {
		return &usageError{errors.New("--copy-agent needs an absolute path and cannot be used with other flags")}
	}
	if err := setup.CopyAgent(dir); err != nil {
		return err
	}
	_, err := fmt.Fprintf(p.stdout, "Copied the PHP agent. To load it, append :%s to the app's PHP_INI_SCAN_DIR.\n", filepath.Join(dir, "ini"))
	return err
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
	case !slices.Contains([]agentproto.Mode{"", agentproto.Track, agentproto.Transaction, agentproto.Off}, f.Agent):
		return errors.New("--agent must be track, transaction or off")
	case f.AppLimit < 0 || f.AppLimit%time.Second != 0:
		return errors.New("--app-limit must be a whole number of seconds, such as 60s")
	case f.apply && f.out != "":
		return errors.New("--apply and --out cannot be used together")
	case f.Public != "" && doctor.ParsePublic(f.Public) != nil:
		return fmt.Errorf("--public %w", doctor.ParsePublic(f.Public))
	}
	for _, url := range f.Channels() {
		if _, err := config.ParseChannel(url); err != nil {
			return fmt.Errorf("--notify %w; docs/guides/monitoring.md has examples", err)
		}
	}
	f.nginx, err = filepath.Abs(f.nginx)
	return err
}

// readURLs replaces a - for --store or --notify with the URLs on standard input, which has one on each
// line. The store's comes first. They are secrets, and every local user can read a program's arguments.
func (p *program) readURLs(f *initFlags) error {
	switch {
	case !slices.Contains([]string{"", "-", setup.AppDatabase}, f.Store):
		return errors.New("--store must be laravel, or - for a URL on standard input; other users can read a command's arguments")
	case f.Store != "" && f.Mode == config.ModeOff:
		return errors.New("--store and --mode off cannot be used together")
	case f.Store != "-" && f.Notify != "-":
		return nil
	}
	text, err := p.readFile("-")
	if err != nil {
		return err
	}
	var urls []string
	for line := range strings.Lines(string(configfile.DecodeText(text))) {
		if url := strings.TrimSpace(line); url != "" {
			urls = append(urls, url)
		}
	}
	if f.Store == "-" {
		if urls == nil || !strings.Contains(urls[0], "://") {
			return errors.New("--store - needs the URL on standard input, such as postgres://USER:PASSWORD@HOST/DATABASE")
		}
		f.Store, urls = urls[0], urls[1:]
	}
	switch {
	case f.Notify != "-" && len(urls) > 0:
		return errors.New("--store - needs one URL, but standard input has more lines")
	case f.Notify == "-" && len(urls) == 0:
		return errors.New("--notify - needs the URL on standard input, on a line of its own")
	case f.Notify == "-":
		f.Notify = strings.Join(urls, "\n")
	}
	return nil
}

func (p *program) setUp(ctx context.Context, f *initFlags) error {
	if err := p.readURLs(f); err != nil {
		return &usageError{err}
	}
	if err := f.complete(); err != nil {
		return &usageError{err}
	}
	if err := p.requireOneSite(); err != nil && f.Dir == "" {
		return err
	}
	pools, err := globs("--php-fpm", f.fpm)
	if err != nil {
		return err
	}
	host := setup.Host{
		ConfigDir: p.systemDir, UnitDir: SystemRoot + setup.SystemUnitDir, PHPDir: SystemRoot + setup.PHPDir,
		Nginx: f.nginx, Apache: SystemRoot + apacheDir, Pools: pools, Environ: p.env, HasUnfinished: p.hasUnfinished,
	}
	plan, err := host.Plan(ctx, f.Options)
	if errors.Is(err, setup.ErrNoApp) {
		return &usageError{err}
	}
	if err != nil {
		return p.initFailed(plan, f, err)
	}
	p.systemDir = plan.ConfigDir()
	if f.Mode != config.ModeOff { // switching off must not depend on the store
		if err := p.checkStore(ctx, plan, f); err != nil {
			return err
		}
	}
	if !f.force {
		if err := p.checkSafeToEnforce(ctx, plan); err != nil {
			return err
		}
	}
	if f.apply {
		return p.applyPlan(ctx, plan, f)
	}
	if err := p.printPreview(plan); err != nil {
		return err
	}
	if f.movesStore(plan.Config) {
		fmt.Fprintf(p.stdout, "With --apply, init copies the events from SQLite to %s. %s\n", plan.Config.Store, outageNotice(plan))
	}
	if f.out != "" {
		fmt.Fprintf(p.stdout, "Writing the files to %s. Nothing else is changed.\n", f.out)
		return cmp.Or(plan.Export(f.out), errorsIn(plan.Report))
	}
	_, err = fmt.Fprintln(p.stdout, "Nothing was changed. Add --apply to make these changes. To remove the whole setup later, run oncegate undo.")
	return cmp.Or(err, errorsIn(plan.Report))
}

// initFailed reports that the plan could not be made or applied. If it was an emergency stop,
// initFailed names undo, which needs neither a valid configuration nor a running oncegate.
func (p *program) initFailed(plan *setup.Plan, f *initFlags, err error) error {
	err = errors.Join(err, p.printFindings(plan.Report))
	sites, _ := setup.Host{ConfigDir: p.systemDir}.Sites() // undo would fail with the same error
	i := slices.IndexFunc(sites, func(s setup.Site) bool { return s.ConfigDir == p.systemDir })
	if f.Mode != config.ModeOff || i < 0 {
		return err
	}
	command := "oncegate undo"
	if len(sites) > 1 && f.Dir == "" { // a folder may belong to another site, so let undo ask
		command += " --site " + sites[i].Name
	}
	p.printError(err)
	fmt.Fprintln(p.stderr, "The routes were not switched off. To send webhooks straight to the app, run: "+command)
	return errors.Join(err, errReported)
}

// printPreview prints the routes that the plan would set up, then its findings, and then its diff.
func (p *program) printPreview(plan *setup.Plan) error {
	fmt.Fprintf(p.stdout, "With --apply, %s will have these routes:\n", plan.Name)
	for _, route := range plan.Config.Routes {
		fmt.Fprintf(p.stdout, "  %s (%s), mode: %s, agent: %s\n", route.Name, &route.Pattern, route.ModeName(), cmp.Or(route.Agent, agentproto.Off))
	}
	p.printLimits(plan)
	if err := p.printFindings(plan.Report); err != nil {
		return err
	}
	_, err := fmt.Fprintf(p.stdout, "\n%s\n", cmp.Or(plan.Diff(), "All files are up to date.\n"))
	return err
}

func (p *program) printLimits(plan *setup.Plan) {
	for _, limit := range plan.Limits() {
		fmt.Fprintf(p.stdout, "\n%s\n", limit)
	}
}

func (p *program) printFindings(report doctor.Report) error {
	if len(report) == 0 {
		return nil
	}
	fmt.Fprintln(p.stdout)
	return writeReport(p.stdout, report)
}
