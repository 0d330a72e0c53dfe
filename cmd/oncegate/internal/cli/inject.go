package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/inject"
)

func (p *program) injectCommand() *cobra.Command {
	var o inject.Options
	cmd := &cobra.Command{
		Use:   "inject",
		Short: "Add the sidecar to Kubernetes manifests; a post-renderer for Helm",
		Long: `inject copies manifests from standard input to standard output. Workloads that are
named, or have the label oncegate: sidecar, get the sidecar. A Service's port is
turned to it only if it leads to the app's port, in pods that all have it.
docs/guides/helm.md has the commands.`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if o.Image == "" || o.AppPort <= 0 && !o.PodsOnly {
				return &usageError{errors.New("--image and --app-port are needed")}
			}
			out := p.stdout
			if plain, ok := out.(*plainWriter); ok && !isTerminal(out) {
				out = plain.w // a ConfigMap's text must come through as it is
			}
			return inject.Run(p.stdin, out, o)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.Image, "image", "", "oncegate's `image` in your registry")
	flags.StringArrayVar(&o.Workloads, "workload", nil, "the `name` of a Deployment, StatefulSet, Rollout or Job; may be repeated")
	flags.IntVar(&o.AppPort, "app-port", 0, "the app's own `port` in the pod: that of upstream")
	flags.BoolVar(&o.PodsOnly, "pods-only", false, "leave Services alone: the first step where traffic flows already")
	return cmd
}
