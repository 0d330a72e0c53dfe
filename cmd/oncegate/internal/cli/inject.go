package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/inject"
	"oncegate/config"
)

func (p *program) injectCommand() *cobra.Command {
	var o inject.Options
	cmd := &cobra.Command{
		Use:   "inject",
		Short: "Add the oncegate sidecar to Kubernetes manifests",
		Long: `Read manifests from standard input, add the sidecar, and write them to standard
output. This also works as a Helm post-renderer. See docs/guides/helm.md.

A workload gets the sidecar if you name it with --workload or label it
oncegate: sidecar. Each Service that targets the app's port gets a second Service,
NAME-webhooks, and the Ingress sends the routes' paths to it. With --whole-site,
the app's own Service targets the sidecar instead.

The configuration is checked and copied into the pod template. Changing it starts a
rollout, during which the old pods keep the old configuration.

If a route has the agent setting, the PHP agent is loaded too. Its deliveries then use
the path /_oncegate/agent, so your web server's access rules for the webhook's path
no longer apply. If the app's image sets PHP_INI_SCAN_DIR, repeat its value in the
container's env.`,
		Example: `  oncegate inject --config oncegate.yaml --image registry.example/oncegate --workload shop < shop.yaml`,
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if o.Image == "" {
				return &usageError{errors.New("--image is required")}
			}
			text, err := os.ReadFile(o.File)
			if err != nil {
				return fmt.Errorf("%w; name the sidecar's configuration with --config", err)
			}
			o.Config = string(text)
			out := p.stdout
			if plain, ok := out.(*plainWriter); ok && !isTerminal(out) {
				out = plain.w // escaping would corrupt ConfigMap data
			}
			return inject.Run(p.stdin, out, o)
		},
	}
	flags := cmd.Flags()
	flags.StringVarP(&o.File, "config", "c", config.DefaultPath, "the sidecar's configuration `file`")
	flags.StringVar(&o.Image, "image", "", "oncegate's `image` in your registry")
	flags.StringArrayVar(&o.Workloads, "workload", nil, "the `name` of a Deployment, StatefulSet, Rollout or Job (repeatable)")
	flags.IntVar(&o.AppPort, "app-port", 0, "the `port` of the pod's web server, if upstream is not a local HTTP address")
	flags.BoolVar(&o.PodsOnly, "pods-only", false, "send no traffic to the sidecar; use this as the first step on a live site")
	flags.BoolVar(&o.WholeSite, "whole-site", false, "send all of the site's traffic through the sidecar, not only its webhooks")
	flags.StringArrayVar(&o.PHPContainers, "php-container", nil, "the `name` of the container that gets the agent, if a pod has several (repeatable)")
	return cmd
}
