package cli

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/user"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/api"
	"oncegate/admin/health"
	"oncegate/cmd/oncegate/internal/server"
	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

// adminAPI is implemented by localAdmin, which opens the store directly, and by
// api.Client, which calls a running oncegate.
type adminAPI interface {
	Find(ctx context.Context, q admin.Query) (admin.Page, error)
	ShowKey(ctx context.Context, scope, key string, body bool) ([]*admin.History, error)
	Plan(ctx context.Context, d admin.Decision) (*admin.Plan, error)
	Retry(ctx context.Context, d admin.Decision, report func(admin.Progress)) error
	Decide(ctx context.Context, d admin.Decision) ([]admin.Outcome, error)
	Decisions(ctx context.Context, q admin.AuditQuery) (admin.AuditPage, error)
	ObjectLocks(ctx context.Context) (admin.ObjectLocks, error)
	Stats(ctx context.Context, within time.Duration) (*admin.Stats, error)
	Request(ctx context.Context, scope string, digest lock.Digest) (*admin.Request, error)
	Inboxes(ctx context.Context) ([]admin.Inbox, error)
	Queues(ctx context.Context) ([]admin.QueueStatus, error)
	Control(ctx context.Context, c admin.Control) (scope string, err error)
	Health(ctx context.Context) (*health.Report, error)
	RejectedDeliveries(ctx context.Context) ([]fleet.RejectedDelivery, error)
}

// A localAdmin implements adminAPI on a store that the command has opened itself.
type localAdmin struct{ *admin.Service }

func (a localAdmin) Health(ctx context.Context) (*health.Report, error) {
	return health.Check(ctx, a.Service), nil
}

// adminFlags choose between opening the store and calling the admin API.
type adminFlags struct {
	configFlags
	admin, tokenFile string
	asJSON           bool
	scans            bool        // the command may read every event
	untimed          bool        // the command may take any time
	apiClient        *api.Client // see [program.client]
}

func (f *adminFlags) add(cmd *cobra.Command) {
	f.addConnection(cmd)
	cmd.Flags().BoolVar(&f.asJSON, "json", false, "print JSON, one object per line")
}

// addConnection is like add, for a command that has no JSON output.
func (f *adminFlags) addConnection(cmd *cobra.Command) {
	f.configFlags.add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.admin, "admin", "", "use the admin API at this `URL` instead of opening the store; needs no configuration")
	flags.StringVar(&f.tokenFile, "token-file", "", "a `file` with the admin token (default $ONCEGATE_ADMIN_TOKEN, or the token in the state folder)")
}

// errAskRunning is appended to the error when a command cannot load the configuration.
// Loading often fails only because the operator's shell lacks the service's environment
// variables, and --admin works without a configuration.
var errAskRunning = errors.New("to query a running oncegate instead, pass --admin http://127.0.0.1:9181")

// withAdmin calls do with a client for the admin API if --admin is set, and otherwise with a
// Service that opens the store directly. The context passed to do has a time limit.
func (p *program) withAdmin(ctx context.Context, f *adminFlags, do func(context.Context, adminAPI) error) error {
	ctx, cancel := context.WithTimeout(ctx, f.timeLimit())
	defer cancel()
	if f.admin != "" {
		client, err := p.client(f)
		if err != nil {
			return err
		}
		return do(ctx, client)
	}
	return p.withLocalAdmin(ctx, &f.configFlags, func(ctx context.Context, svc *admin.Service) error { return do(ctx, localAdmin{svc}) })
}

// withLocalAdmin calls do with a Service that opens the store directly.
func (p *program) withLocalAdmin(ctx context.Context, f *configFlags, do func(context.Context, *admin.Service) error) error {
	c, err := p.loadForAdmin(f)
	if err != nil {
		return fmt.Errorf("%w; %w", err, errAskRunning)
	}
	return stores.WithExisting(ctx, c, func(ctx context.Context, store stores.Backend) error {
		deliveryLog, err := stores.OpenExistingDeliveryLog(ctx, c)
		if err != nil {
			return err
		}
		direct := server.NewAdmin(store, store, func() *config.Config { return c })
		direct.Controlled = func(_ string, _ admin.Control, auditErr error) {
			if auditErr != nil {
				fmt.Fprintln(p.stderr, "warning: the change was made, but", auditErr)
			}
		}
		if deliveryLog == nil {
			return do(ctx, direct)
		}
		direct.DeliveryLog = deliveryLog
		return errors.Join(do(ctx, direct), deliveryLog.Close())
	})
}

// loadForAdmin loads the configuration for an administrative command. Unless f.needSecrets
// is set, it skips the signing secrets, so that operators who cannot read them can still run
// the command.
func (p *program) loadForAdmin(f *configFlags) (*config.Config, error) {
	o := p.find(f.options(p.env))
	p.searched = o.Path
	if f.needSecrets {
		return configfile.Load(o)
	}
	c, err := configfile.Load(o, configfile.WithoutSecrets)
	if err != nil && f.allowInvalid {
		if partial, _ := configfile.Load(o, configfile.ForPages); partial != nil && partial.Disabled.Store == nil {
			return partial, nil
		}
	}
	return c, err
}

// commandTimeout limits a command that opens the store directly. apiTimeout limits one that
// calls the admin API or searches the whole store. It is longer because a search can read
// gigabytes.
const (
	commandTimeout = 30 * time.Second
	apiTimeout     = 10 * time.Minute
)

func (f *adminFlags) timeLimit() time.Duration {
	switch {
	case f.untimed:
		return math.MaxInt64
	case f.admin != "" || f.scans:
		return apiTimeout
	}
	return commandTimeout
}

// adminURL parses --admin.
func (f *adminFlags) adminURL() (*url.URL, error) {
	at, err := url.Parse(f.admin)
	if err != nil || !config.IsWebScheme(at.Scheme) || at.Host == "" {
		return nil, &usageError{errors.New("--admin must be a URL, such as http://127.0.0.1:9181")}
	}
	return at, nil
}

// client returns a client for the admin API at --admin. It creates only one, because finding the
// token reads the configuration, and a command can make many calls.
func (p *program) client(f *adminFlags) (*api.Client, error) {
	if f.apiClient != nil {
		return f.apiClient, nil
	}
	at, err := f.adminURL()
	if err != nil {
		return nil, err
	}
	token, err := p.token(f)
	if err != nil {
		return nil, err
	}
	f.apiClient = &api.Client{URL: at, Token: token, HTTP: http.DefaultClient}
	return f.apiClient, nil
}

// token returns the admin token from --token-file, the environment or the state folder, in
// that order.
func (p *program) token(f *adminFlags) (string, error) {
	if f.tokenFile != "" {
		text, err := os.ReadFile(f.tokenFile)
		if err != nil {
			return "", &usageError{fmt.Errorf("--token-file: %w", err)}
		}
		return strings.TrimSpace(string(configfile.DecodeText(text))), nil
	}
	if token := p.getenv("ONCEGATE_ADMIN_TOKEN"); token != "" {
		return strings.TrimSpace(token), nil
	}
	dir, err := configfile.StateDir(p.find(f.options(p.env)))
	if err != nil {
		return "", err
	}
	token, err := api.ReadToken(dir)
	if err != nil {
		return "", fmt.Errorf("%w; provide the token with --token-file or ONCEGATE_ADMIN_TOKEN, or its folder with ONCEGATE_STATE_DIR", err)
	}
	return token, nil
}

// throughAPI defaults --admin to the configured admin address. It is for operations that
// only a running oncegate can perform.
func (p *program) throughAPI(f *adminFlags) error {
	if f.admin != "" {
		return nil
	}
	c, err := p.loadForAdmin(&f.configFlags)
	if err != nil {
		return fmt.Errorf("%w; %w", err, errAskRunning)
	}
	f.admin = admin.LocalURL(c.Admin)
	return nil
}

// operatorName returns the name to record in the audit log: that of the user who ran sudo, or else
// of the current user.
func operatorName() string {
	if name := os.Getenv("SUDO_USER"); name != "" {
		return name
	}
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return fmt.Sprintf("uid %d", os.Getuid())
}

// adminError wraps an error from an adminAPI so that it maps to the right exit code.
func adminError(err error) error {
	switch {
	case errors.Is(err, admin.ErrQuery):
		return &usageError{err}
	case errors.Is(err, admin.ErrNotFound):
		return fmt.Errorf("%w: %w", errNotFound, err)
	}
	return err
}

// dialAddress converts a listen address to one that can be dialed, by replacing a wildcard
// host with localhost.
func dialAddress(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}
	return net.JoinHostPort(host, port)
}
