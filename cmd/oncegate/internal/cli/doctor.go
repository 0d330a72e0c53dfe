package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin/doctor"
	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/internal/strictyaml"
)

type doctorFlags struct {
	configFlags
	fpm, nginx []string
	public     string
	laravel    string
	artisan    string
	asJSON     bool
	verbose    bool
}

func (p *program) doctorCommand() *cobra.Command {
	var flags doctorFlags
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Look at everything that oncegate hangs on, and say what to put right",
		Long: `doctor reads the configuration as serve does, and then looks around: whether the
store answers, keeps what it promises and lets claims be written, how far its clock
is from this one, whether the app can be reached, whether claims outlive the
sender's retries, whether PHP-FPM can work longer than app_limit, what file system
SQLite lies on, who can read the secrets.

With --public it probes every route, enforced or observed, in every spelling of its
path, by http and https, and says who answered. oncegate answers a probe itself. One
that goes round it reaches the app, unsigned and without a body.

  oncegate doctor --public https://shop.example --nginx /etc/nginx/sites-enabled/shop

It repairs nothing, and ends with 1 where there is a fault. Run it as the user that
serves, or as root.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.doctor(cmd.Context(), &flags)
		},
	}
	flags.add(cmd)
	cmd.Flags().StringArrayVar(&flags.fpm, "php-fpm", []string{fpmPools}, "`files` of PHP-FPM's pools; may be repeated")
	cmd.Flags().StringArrayVar(&flags.nginx, "nginx", nil, "`files` of nginx's configuration; may be repeated")
	cmd.Flags().StringVar(&flags.laravel, "laravel", "", "the `folder` of an app whose queue is to be looked at; it is started, as its owner")
	cmd.Flags().StringVar(&flags.artisan, "artisan", "/usr/share/oncegate/artisan", "with --laravel: the `file` of oncegate's artisan")
	cmd.Flags().StringVar(&flags.public, "public", "", "the `URL` that senders were told, as far as the host")
	cmd.Flags().BoolVarP(&flags.verbose, "verbose", "v", false, "with --public: a line for each spelling, also for those that are well")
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
	if flags.public != "" {
		if err := doctor.ParsePublic(flags.public); err != nil {
			return &usageError{fmt.Errorf("--public %w", err)}
		}
	}
	c, err := config.Load(p.find(flags.options(p.env)))
	var faults strictyaml.Faults
	if errors.As(err, &faults) {
		return p.printReport(reportOf(faults), flags.asJSON)
	} else if err != nil {
		return err
	}
	o := doctor.Options{Config: c, FPM: fpm, Nginx: nginx, Public: flags.public, Verbose: flags.verbose}
	o.Laravel, o.Artisan, o.ClaimsToken = flags.laravel, flags.artisan, p.variable("ONCEGATE_CLAIMS_TOKEN")
	ctx, cancel := context.WithTimeout(ctx, doctorTime)
	defer cancel()
	if c.Store.Kind == "sqlite" {
		if _, err := os.Stat(c.Store.Path); errors.Is(err, os.ErrNotExist) {
			return p.printReport(doctor.Examine(ctx, o), flags.asJSON)
		}
	}
	looking := c.Store
	looking.Migrate = "never" // it repairs nothing
	store, err := stores.New(looking, c.LargestKept())
	if err != nil {
		return err
	}
	o.Store = store
	report := doctor.Examine(ctx, o)
	if err := store.Close(); err != nil {
		return err
	}
	return p.printReport(report, flags.asJSON)
}

// doctorTime bounds all of it.
const doctorTime = 5 * time.Minute

// reportOf is what there is to say where the configuration is wrong: nothing
// else can be looked at.
func reportOf(faults strictyaml.Faults) (report doctor.Report) {
	for _, f := range faults {
		report = append(report, doctor.Finding{What: "config", Where: placeOf(f), Verdict: doctor.Fault, Found: f.Msg})
	}
	return report
}

// placeOf is where in the configuration a fault lies.
func placeOf(f strictyaml.Fault) string {
	where := f.File
	if f.Line > 0 {
		where = fmt.Sprintf("%s:%d", where, f.Line)
	}
	return orDash(strings.TrimSpace(where + " " + f.Field))
}

func (p *program) printReport(report doctor.Report, asJSON bool) error {
	var err error
	if asJSON {
		err = json.NewEncoder(p.stdout).Encode(map[string]any{"findings": report, "faults": report.Faults()})
	} else {
		err = writeReport(p.stdout, report)
	}
	if err == nil && report.Faults() > 0 {
		return fmt.Errorf("%s: %w", count(report.Faults(), "fault"), errReported)
	}
	return err
}

// writeReport writes a table: one line a finding, and what to do about it below.
func writeReport(w io.Writer, report doctor.Report) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "VERDICT\tWHAT\tWHERE\tFOUND")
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
	_, err := fmt.Fprintf(w, "\n%s, %s\n", count(report.Faults(), "fault"), count(warnings, "warning"))
	return err
}
