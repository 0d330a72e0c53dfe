package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/server"
	"oncegate/config/configfile"
)

func (p *program) healthcheckCommand() *cobra.Command {
	var flags configFlags
	cmd := &cobra.Command{
		Use:    "healthcheck",
		Hidden: true,
		Short:  "Check that oncegate is ready, for container health checks",
		Long: `Request /readyz from a running oncegate, and exit with status 0 if it returns 200.

The address comes from ONCEGATE_HEALTH or the configuration, in that order.
If the configuration is invalid, the default address is used, so that a bad edit
does not by itself make a running container unhealthy.`,
		Example: `  oncegate healthcheck`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.probe(cmd.Context(), "http://"+dialAddress(p.healthAddress(&flags))+"/readyz")
		},
	}
	flags.add(cmd)
	return cmd
}

const defaultHealth = "127.0.0.1:9180"

func (p *program) healthAddress(flags *configFlags) string {
	if address := p.getenv("ONCEGATE_HEALTH"); address != "" {
		return address
	}
	o := flags.options(p.env)
	// Call configfile.Find directly, because p.find would print the file's name, and health
	// checks run every few seconds.
	configfile.Find(&o, p.systemDir)
	if c, err := configfile.Load(o, configfile.ForPages); err == nil {
		return c.Health
	}
	return defaultHealth
}

func (p *program) probe(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return &usageError{err}
	}
	// Use a new Transport to ignore HTTP_PROXY.
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("no response from the health listener: %w", err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, 4<<10))
	if err != nil {
		return fmt.Errorf("could not read the health listener's response: %w", err)
	}
	text := strings.TrimSpace(string(body))
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("not healthy: %s returned %s %s", url, response.Status, text)
	}
	_, err = fmt.Fprintln(p.stdout, text)
	return err
}

func (p *program) preStopCommand() *cobra.Command {
	var flags configFlags
	cmd := &cobra.Command{
		Use:    "prestop",
		Hidden: true,
		Short:  "Tell a sidecar that its pod is terminating",
		Long: `This is the sidecar's preStop hook. Kubernetes sends SIGTERM to a native sidecar
only after the app has exited, which is too late to stop sending work to the app.

The sidecar stops starting inbox events and queue messages, ends keep-alive
connections, and reports that it is not ready. It serves requests until SIGTERM.`,
		Example: `  oncegate prestop`,
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			dir, err := configfile.StateDir(p.find(flags.options(p.env)))
			if err != nil {
				return err
			}
			return server.PreStop(dir)
		},
	}
	flags.add(cmd)
	return cmd
}
