package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin/doctor"
	"oncegate/cmd/oncegate/internal/server"
	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/internal/strictyaml"
	"oncegate/internal/untrusted"
)

type doctorFlags struct {
	configFlags
	fpm, nginx []string
	defaultFPM bool // --php-fpm was not given
	apache     []string
	public     string
	laravel    string
	artisan    string
	runAs      string
	onlyPublic bool
	skipPublic bool
	asJSON     bool
	verbose    bool
}

func (p *program) doctorCommand() *cobra.Command {
	var flags doctorFlags
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check the configuration and dependencies, and suggest fixes",
		Long: `Check the configuration, the store, the clocks, the app and the permissions of secret
files, and suggest a fix for each problem.

If the upstream is PHP-FPM or a web server such as nginx, also check PHP-FPM's pools.
To check them for any other upstream, pass --php-fpm.

The report also includes the problems that "oncegate status" finds.

If public_url or --public is set, also test that webhooks cannot bypass oncegate. This
sends a probe to each URL variant of each route, over HTTP and HTTPS. A probe that
bypasses oncegate reaches the app as an unsigned request without a body.

--only-public sends only these probes, and fails unless every route's public URL
reaches oncegate. It needs the configuration file, but no secrets and no store, so
you can run it on your own machine. In Kubernetes, doctor is always this strict.

doctor does not fix anything itself. It exits with status 1 if it finds an error.
Run it as root or as the user that runs oncegate.`,
		Example: `  oncegate doctor
  oncegate doctor --public https://shop.example --nginx /etc/nginx/sites-enabled/shop
  oncegate doctor --config oncegate.yaml --only-public`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			flags.defaultFPM = !cmd.Flags().Changed("php-fpm")
			return p.doctor(cmd.Context(), &flags)
		},
	}
	flags.add(cmd)
	cmd.Flags().StringArrayVar(&flags.fpm, "php-fpm", []string{SystemRoot + fpmPools}, "a glob `pattern` for PHP-FPM pool files (repeatable)")
	cmd.Flags().StringArrayVar(&flags.nginx, "nginx", nil, "a glob `pattern` for nginx configuration files (repeatable)")
	cmd.Flags().StringArrayVar(&flags.apache, "apache", []string{SystemRoot + "/etc/apache2/*-enabled/*.conf"}, "a glob `pattern` for Apache configuration files (repeatable)")
	cmd.Flags().StringVar(&flags.laravel, "laravel", "", "check the queue settings of the Laravel app in this `folder`; boots the app, for which root needs --run-as")
	cmd.Flags().StringVar(&flags.runAs, "run-as", "", "with --laravel: boot the app as this `user`, who must be the one that runs its queue workers")
	cmd.Flags().StringVar(&flags.artisan, "artisan", "/usr/share/oncegate/artisan", "with --laravel: the `path` of oncegate's artisan wrapper")
	cmd.Flags().StringVar(&flags.public, "public", "", "the site's public `URL`, without a path (default: public_url)")
	cmd.Flags().BoolVar(&flags.onlyPublic, "only-public", false, "check only that the public URL reaches oncegate")
	cmd.Flags().BoolVar(&flags.skipPublic, "skip-public", false, "check everything except the public URL")
	cmd.MarkFlagsMutuallyExclusive("skip-public", "only-public")
	cmd.MarkFlagsMutuallyExclusive("skip-public", "public")
	cmd.Flags().BoolVarP(&flags.verbose, "verbose", "v", false, "list every URL that was tested, not only those with problems")
	cmd.Flags().BoolVar(&flags.asJSON, "json", false, "print JSON")
	return cmd
}

func (p *program) doctor(ctx context.Context, flags *doctorFlags) error {
	fpm, err := globs("--php-fpm", flags.fpm)
	if err != nil {
		return err
	}
	nginx, err := globs("--nginx", flags.nginx)
	if err != nil {
		return err
	}
	apache, err := globs("--apache", flags.apache)
	if err != nil {
		return err
	}
	if flags.public != "" {
		if err := doctor.ParsePublic(flags.public); err != nil {
			return &usageError{fmt.Errorf("--public %w", err)}
		}
	}
	need := configfile.AllSections
	if flags.onlyPublic {
		need = configfile.SectionPaths | configfile.SectionMode | configfile.SectionProbes
	}
	c, err := configfile.Load(p.find(flags.options(p.env)), need)
	var configErrs configfile.Errors
	if errors.As(err, &configErrs) {
		return p.printReport(reportOf(configErrs), flags.asJSON)
	} else if err != nil {
		return err
	}
	o := doctor.Options{Config: c, FPM: fpm, Nginx: nginx, Apache: apache, Public: flags.public, Verbose: flags.verbose}
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	if flags.onlyPublic {
		return p.printReport(doctor.ExaminePublic(ctx, o), flags.asJSON)
	}
	o.DefaultFPM = flags.defaultFPM
	o.SkipPublic = flags.skipPublic
	o.Site = p.checkSite(&flags.configFlags)
	o.Laravel = flags.laravel
	o.Artisan = flags.artisan
	if flags.runAs != "" {
		if o.RunAs, err = untrusted.LookupUser(flags.runAs, ""); err != nil {
			return &usageError{fmt.Errorf("--run-as: %w", err)}
		}
	}
	o.ClaimsToken = p.getenv("ONCEGATE_CLAIMS_TOKEN")
	if c.Store.IsFile() {
		if _, err := os.Stat(c.Store.Path); errors.Is(err, os.ErrNotExist) {
			return p.printReport(doctor.Examine(ctx, o), flags.asJSON)
		}
	}
	noMigrate := *c
	noMigrate.Store.Migrate = "never" // doctor must not change the schema
	store, err := stores.Open(&noMigrate)
	if err != nil {
		return err
	}
	o.Store = store
	o.Service = server.NewAdmin(store, store, func() *config.Config { return c })
	report := doctor.Examine(ctx, o)
	if err := store.Close(); err != nil {
		return err
	}
	return p.printReport(report, flags.asJSON)
}

// doctorTimeout is the time limit for all checks together.
const doctorTimeout = 5 * time.Minute

// reportOf converts configuration errors to a report. No other check can run without a valid
// configuration.
func reportOf(configErrs configfile.Errors) (report doctor.Report) {
	for _, e := range configErrs {
		finding := doctor.Finding{What: "config", Where: placeOf(e.FieldError), Verdict: doctor.Error, Found: e.Msg}
		if errors.Is(e.ReadErr, fs.ErrPermission) {
			finding.Advice = deniedAdvice
		}
		report = append(report, finding)
	}
	return report
}

// placeOf returns the file, line and field of a configuration error.
func placeOf(f strictyaml.FieldError) string {
	where := f.File
	if f.Line > 0 {
		where = fmt.Sprintf("%s:%d", where, f.Line)
	}
	return orDash(strings.TrimSpace(where + " " + f.Field))
}

func (p *program) printReport(report doctor.Report, asJSON bool) error {
	var err error
	if asJSON {
		err = json.NewEncoder(p.stdout).Encode(map[string]any{"findings": report, "errors": report.Errors()})
	} else {
		err = writeReport(p.stdout, report)
	}
	return cmp.Or(err, errorsIn(report))
}

// errorsIn returns the error with which a command exits after it has printed the report, or nil.
func errorsIn(report doctor.Report) error {
	if report.Errors() == 0 {
		return nil
	}
	return fmt.Errorf("%s: %w", count(report.Errors(), "error"), errReported)
}

// writeReport writes a table with one row per finding, followed by its suggested fix.
func writeReport(w io.Writer, report doctor.Report) error {
	table := newProseTable(w)
	fmt.Fprintln(table, "RESULT\tCHECK\tWHERE\tDETAILS")
	warnings := 0
	for _, f := range report {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", printable(string(f.Verdict)), printable(f.What), printable(f.Where), printable(f.Found))
		if f.Advice != "" {
			fmt.Fprintf(table, "\t\t\t-> %s\n", printable(f.Advice))
		}
		if f.Verdict == doctor.Warning {
			warnings++
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\n%s, %s\n", count(report.Errors(), "error"), count(warnings, "warning"))
	return err
}
