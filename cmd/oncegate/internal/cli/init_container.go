package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"oncegate/admin/health"
	"oncegate/config/configfile"
	"oncegate/install/setup"
)

func copyAll(cmd *cobra.Command, dir string) error {
	if cmd.Flags().NFlag() > 1 || !filepath.IsAbs(dir) {
		return &usageError{errors.New("--copy-all needs an absolute path and cannot be used with other flags")}
	}
	return setup.CopyAll(dir)
}

// container describes the container that the program may be running in. nginx's file comes from a
// variable, because the start script, status and doctor must agree on it.
func (p *program) container() setup.Container {
	nginx := cmp.Or(p.getenv("NGINX_CONF"), "/etc/nginx/nginx.conf")
	return setup.Container{Dir: setup.ContainerDir, Nginx: nginx, PHPConfig: append([]string{nginx}, setup.PHPConfig...)}
}

func (p *program) checkAgent(cmd *cobra.Command, dir string) error {
	if cmd.Flags().NFlag() > 1 || !filepath.IsAbs(dir) {
		return &usageError{errors.New("--check-agent needs an absolute path and cannot be used with other flags")}
	}
	if err := setup.CheckBasedir(dir, p.container().PHPConfig); err != nil {
		return err
	}
	_, err := fmt.Fprintln(p.stdout, "ok: no open_basedir setting hides the agent")
	return err
}

func (p *program) setUpContainer(cmd *cobra.Command) error {
	if cmd.Flags().NFlag() > 1 {
		return &usageError{errors.New("--container cannot be used with other flags")}
	}
	c, err := configfile.Load(p.find(new(configFlags).options(p.env)), configfile.ForPages)
	if err != nil {
		return err
	}
	return p.container().Apply(cmd.Context(), c)
}

// checkContainer returns a problem if with-oncegate has run in this container, and nginx's files
// are missing or out of date. Otherwise it returns nil.
func (p *program) checkContainer(flags *configFlags) []health.Problem {
	if _, err := os.Stat(setup.ContainerDir); err != nil {
		return nil
	}
	o := p.find(flags.options(p.env))
	// Only a running oncegate can pass on this default of the start script.
	o.Env = append([]string{"ONCEGATE_LISTEN=127.0.0.1:9179"}, o.Env...)
	c, err := configfile.Load(o, configfile.ForPages)
	if err != nil {
		return nil // the caller reports an invalid configuration
	}
	if err := p.container().Check(c); err != nil {
		return []health.Problem{{
			Kind:     health.KindSite,
			Reason:   "nginx does not handle webhooks as configured: " + err.Error() + ".",
			NextStep: "Make any change that this asks for, and restart the container.",
		}}
	}
	return nil
}
