package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/config/configfile"
)

// configFlags locate the configuration. Every command that reads it has these flags.
type configFlags struct {
	path, envFile string
	// needSecrets makes loadForAdmin require the signing secrets.
	needSecrets bool
	// allowInvalid makes loadForAdmin leave out invalid routes instead of failing.
	allowInvalid bool
}

func (f *configFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVarP(&f.path, "config", "c", "", "the configuration `file` (default $ONCEGATE_CONFIG, ./"+configfile.DefaultPath+", "+configfile.SystemDir+"/"+configfile.DefaultPath+")")
	flags.StringVar(&f.envFile, "env-file", "", "a `file` of environment variables, such as Laravel's .env (default "+configfile.SystemDir+"/env, if the configuration is in that folder)")
}

func (f *configFlags) options(env []string) configfile.Options {
	return configfile.Options{Path: f.path, EnvFile: f.envFile, Env: env, ValidateStore: checkStoreURL}
}

// find returns the options with which a command other than serve loads the configuration. If o
// names no configuration, it looks in the default locations and asks a running server.
func (p *program) find(o configfile.Options) configfile.Options {
	if o.Path != "" || len(o.Flags.Routes) > 0 {
		return p.findFile(o)
	}
	return withRunning(p.findFile(o))
}

// findFile looks for a configuration in the default locations if o names none, and tells the
// user once which file it found.
func (p *program) findFile(o configfile.Options) configfile.Options {
	if configfile.Find(&o, p.systemDir) && o.Path != p.announced {
		p.announced = o.Path
		which := o.Path
		if o.EnvFile != "" {
			which += ", " + o.EnvFile
		}
		if len(p.candidates) > 1 {
			which += " (choose another site with --site: " + siteNames(p.candidates) + ")"
		}
		fmt.Fprintln(p.stderr, "oncegate: reading", which)
	}
	return o
}

const deniedAdvice = "run the command with sudo, or as a user who may read the file"

// isConfigDenied reports whether loading the configuration failed because the user may not read
// one of its files.
func isConfigDenied(err error) bool {
	errs, _ := errors.AsType[configfile.Errors](err)
	return slices.ContainsFunc(errs, func(e configfile.Error) bool { return errors.Is(e.ReadErr, fs.ErrPermission) })
}

// checkStoreURL returns an error if the driver cannot parse the store's URL and options. It
// does not connect.
func checkStoreURL(s config.Store) error {
	if s.IsFile() {
		return nil
	}
	store, err := stores.New(s, 0)
	if err != nil {
		return err
	}
	return store.Close()
}

// serveFlags adds the flags that override settings in the configuration file.
type serveFlags struct {
	configFlags
	overrides configfile.Flags
}

func (f *serveFlags) add(cmd *cobra.Command) {
	f.configFlags.add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.overrides.Upstream, "upstream", "", "the app's `URL`, such as http://127.0.0.1:8000")
	flags.StringArrayVar(&f.overrides.Routes, "route", nil, "define a route as `NAME=PATH`; --route stripe=/stripe/webhook reads STRIPE_WEBHOOK_SECRET (repeatable; default $ONCEGATE_ROUTES)")
	flags.StringVar(&f.overrides.Listen, "listen", "", "the `address` on which to accept public traffic")
	flags.StringVar(&f.overrides.Mode, "mode", "", "the default `mode` of routes: enforce, inbox, observe or off")
}

func (f *serveFlags) options(env []string) configfile.Options {
	o := f.configFlags.options(env)
	o.Flags = f.overrides
	o.NoFileHint = "use flags instead: --upstream http://127.0.0.1:8000 --route stripe=/stripe/webhook"
	return o
}
