package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"oncegate/admin/notify"
	"oncegate/cmd/oncegate/internal/server"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/install/inject"
	"oncegate/queue/consume"
)

func (p *program) checkCommand() *cobra.Command {
	var flags serveFlags
	var checkBrokers, checkKeys, checkNotify, withoutSecrets bool
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Validate the configuration",
		Long: `Load the configuration exactly as serve does, and report all errors with their
file, line and field. If there are none, print a summary of each route.

By default, this command does not contact the store or the app. Use doctor for that.
To test the notification channels, add --notify.

In CI, add --without-secrets. A setting whose secret file or variable does not exist then
causes only a warning, and no summary is printed.`,
		Example: `  oncegate check --config oncegate.yaml`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if withoutSecrets && (checkBrokers || checkKeys || checkNotify) {
				return &usageError{errors.New("--without-secrets cannot be used with --brokers, --keys or --notify, which need the secrets")}
			}
			o := p.find(flags.options(p.env))
			c, err := configfile.Load(o)
			forPod := needsPod(err) && len(o.Flags.Routes) == 0
			if withoutSecrets {
				o.SecretsOptional = true
				c, err = configfile.Load(o)
			}
			if err != nil && forPod {
				c, err = p.checkOutsidePod(o)
			}
			if err != nil {
				return err
			}
			warnings, problems := checkQueues(cmd.Context(), c, checkBrokers)
			warnings = slices.Concat(c.Warnings, warnings)
			for _, w := range warnings {
				fmt.Fprintln(p.stderr, "warning:", w)
			}
			if checkKeys {
				problems = errors.Join(problems, p.checkKeyRules(cmd.Context(), c))
			}
			if checkNotify {
				problems = errors.Join(problems, p.checkChannels(cmd.Context(), c))
			}
			if problems != nil {
				return problems
			}
			served := count(len(c.Routes), "route")
			if len(c.Queues) > 0 {
				served += ", " + count(len(c.Queues), "queue")
			}
			if withoutSecrets { // the summary would describe a route without its secret as unverified
				_, err = fmt.Fprintf(p.stdout, "ok: %s, %s; missing secrets were not checked\n", served, count(len(warnings), "warning"))
				return err
			}
			if err := describe(p.stdout, c, c.Listen, c.Health, c.Admin); err != nil {
				return err
			}
			_, err = fmt.Fprintf(p.stdout, "ok: %s, %s\n", served, count(len(warnings), "warning"))
			return err
		},
	}
	flags.add(cmd)
	cmd.Flags().BoolVar(&checkBrokers, "brokers", false, "also connect to each queue's broker and check its retention and dead-letter settings")
	cmd.Flags().BoolVar(&checkKeys, "keys", false, "also connect to the store and check that no key rule has changed")
	cmd.Flags().BoolVar(&checkNotify, "notify", false, "also send a test message to each notification channel")
	cmd.Flags().BoolVar(&withoutSecrets, "without-secrets", false, "accept secret files and variables that do not exist on this machine, as in CI")
	return cmd
}

func (p *program) checkChannels(ctx context.Context, c *config.Config) error {
	if err := notify.TestAll(ctx, c); err != nil {
		return fmt.Errorf("could not send a test message: %w", err)
	}
	_, err := fmt.Fprintln(p.stdout, "Sent a test message to each channel. Check that it has arrived.\n"+
		"If you added or changed a channel after oncegate started, restart it.")
	return err
}

// needsPod reports whether loading failed because the configuration names a sidecar's secret, and
// this machine lacks the whole folder of those secrets.
func needsPod(loadErr error) bool {
	if _, err := os.Stat(inject.SecretsDir); err == nil {
		return false
	}
	errs, _ := errors.AsType[configfile.Errors](loadErr)
	return slices.ContainsFunc(errs, func(e configfile.Error) bool {
		file, ok := errors.AsType[*fs.PathError](e.ReadErr)
		return ok && errors.Is(file, fs.ErrNotExist) && filepath.Dir(file.Path) == inject.SecretsDir
	})
}

// checkOutsidePod loads o's file as a sidecar would. Unless secrets are optional, it fails even if
// the file is valid, because serve could not use it on this machine.
func (p *program) checkOutsidePod(o configfile.Options) (*config.Config, error) {
	fmt.Fprintf(p.stderr, "oncegate: %s does not exist here, so the file is checked as a Kubernetes sidecar's\n", inject.SecretsDir)
	sidecar := inject.SidecarOptions(o.Path)
	sidecar.PathFound = o.PathFound
	sidecar.SecretsOptional = o.SecretsOptional
	c, err := configfile.Load(sidecar)
	if err != nil || o.SecretsOptional {
		return c, err
	}
	return nil, errors.New("the settings are valid for a sidecar, but its secrets can only be checked in the pod; " +
		"add --without-secrets, or deploy it and run `kubectl exec deployment/NAME -c oncegate -- oncegate check`")
}

// checkQueues runs the checks that a consumer runs on its broker at startup. It does nothing
// unless checkBrokers is set.
func checkQueues(ctx context.Context, c *config.Config, checkBrokers bool) (warnings []string, problems error) {
	if !checkBrokers {
		return nil, nil
	}
	for _, q := range c.Queues {
		ctx, cancel := context.WithTimeout(ctx, consume.BrokerTimeout)
		found, err := server.Brokers()[q.Provider].Check(ctx, &q.Consumer)
		cancel()
		for _, warning := range found {
			warnings = append(warnings, "queue "+q.Name+": "+warning)
		}
		if err != nil {
			problems = errors.Join(problems, fmt.Errorf("queue %s: %w", q.Name, err))
		}
	}
	return warnings, problems
}
