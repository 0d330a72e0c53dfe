// Package setup installs oncegate in front of a PHP app on a server with nginx and systemd,
// and can undo the installation.
//
//	plan, err := host.Plan(ctx, setup.Options{Kind: setup.Laravel, Dir: "/home/forge/shop"})
//	fmt.Print(plan.Diff())
//	err = plan.Apply(ctx)
//	...
//	diff, err := host.Undo(ctx, false)
//
// # The nginx configuration
//
// Each of the site's server blocks gets one new line. It includes a snippet that sends webhook
// requests to oncegate. oncegate forwards them to the "inner server", a copy of the site's
// server block on the loopback interface, so the site's own rules still apply.
//
// If one server block only proxies to another that runs PHP, as on CloudPanel, the snippet is
// included only in the block that runs PHP.
//
// # Several sites
//
// Each site has its own oncegate process, secrets and store. The first site uses /etc/oncegate
// and oncegate.service. An additional site uses /etc/oncegate/sites/NAME and
// oncegate@NAME.service, where NAME is its host name.
//
// # Several servers
//
// Each server is set up by itself, with the same Options.Store. [Plan.MoveStore] switches a
// server from SQLite to that store. A new server can start from another one's oncegate.yaml.
//
// # Starting the app
//
// Plan starts a Laravel or WordPress app to ask for its webhooks. The app may be hacked, so its
// user and its folder come from the configuration of the web server and PHP-FPM, or from the
// operator. The owners of files never count. Nothing but Plan starts the app.
//
// # The PHP agent
//
// For the agent, init generates prepend.php, called the loader. The loader runs the site's
// previous auto_prepend_file and then, if the request has a ticket, the agent. A new ini file
// (or an Apache file, with mod_php) makes the loader the auto_prepend_file for the site's
// folders.
//
// Every page fails if PHP cannot open the loader. Plan therefore checks PHP's settings first,
// and neither Undo nor a rollback deletes the loader.
//
// # Repeating and undoing changes
//
// A plan describes the desired content of each file, so applying it twice changes nothing.
// Changes are recorded before they are made. For existing files, only the added line is
// recorded, so Undo preserves later edits. If nginx, PHP-FPM or oncegate rejects the new
// files, Apply restores the old ones.
package setup

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/transport/agentproto"
)

// A Kind is a type of app. It determines how webhooks are found.
type Kind string

// The kinds of apps.
const (
	Laravel   Kind = "laravel"
	WordPress Kind = "wordpress"
	PHP       Kind = "php"
)

// Options contains the user's choices. An empty field keeps its value from the last applied
// plan, or is detected.
type Options struct {
	Kind Kind   `json:"kind"`
	Dir  string `json:"dir"` // absolute path of the app
	// Mode defaults to observe.
	Mode config.Mode `json:"mode"`
	// Public is the site's public URL, without a path.
	Public string `json:"public,omitempty"`
	// Routes lists webhooks as PROVIDER=URL, where PROVIDER is a name or a provider file, and may
	// end in ":turns". They are added to the detected webhooks, replacing any with the same URL.
	Routes []string `json:"routes,omitempty"`
	// AppLimit, if not 0, becomes the pool's request_terminate_timeout.
	AppLimit time.Duration `json:"app_limit,omitempty"`
	// Agent is the PHP agent's mode on all routes that support it. The default is track for an
	// enforced Laravel site, and otherwise off.
	Agent agentproto.Mode `json:"agent,omitempty"`
	// RunAs is the user who starts the app. The default is the user who runs its pages.
	RunAs string `json:"run_as,omitempty"`
	// Notify has the URLs of notification channels to add, one on each line. Each is saved in its own file.
	Notify string `json:"-"`
	// Store is the URL of a store that several servers share, or [AppDatabase]. The URL is saved in its
	// own file.
	Store string `json:"-"`
}

func (o Options) over(last Options) Options {
	routes := slices.DeleteFunc(slices.Clone(last.Routes), func(r string) bool { return slices.Contains(o.Routes, r) })
	if o.Dir != "" && o.Dir != last.Dir {
		last.RunAs = "" // a link can make another app look like the one for which the user was named
	}
	return Options{
		Kind: cmp.Or(o.Kind, last.Kind), Dir: cmp.Or(o.Dir, last.Dir), Mode: cmp.Or(o.Mode, last.Mode, config.ModeObserve),
		Public: cmp.Or(o.Public, last.Public), Routes: append(routes, o.Routes...), AppLimit: cmp.Or(o.AppLimit, last.AppLimit),
		Agent: cmp.Or(o.Agent, last.Agent), RunAs: cmp.Or(o.RunAs, last.RunAs),
	}
}

// SystemUnitDir is where an administrator's units and drop-ins go.
const SystemUnitDir = "/etc/systemd/system"

// A Host is the server that is set up.
type Host struct {
	ConfigDir string   // /etc/oncegate, or the ConfigDir of a [Site]
	UnitDir   string   // usually /etc/systemd/system
	Nginx     string   // nginx's main file
	Apache    string   // Apache's configuration folder, which need not exist
	PHPDir    string   // contains the PHP agent; usually [PHPDir]
	Pools     []string // PHP-FPM pool files
	Environ   []string // init's own environment, as NAME=VALUE

	// HasUnfinished reports whether a route of the given configuration file has unfinished events.
	HasUnfinished func(ctx context.Context, configFile, route string) (bool, error)

	snippetPattern string // how server blocks include the snippet, in a [Container]
}

func (h Host) configFile() string { return filepath.Join(h.ConfigDir, configfile.DefaultPath) }
func (h Host) envFile() string    { return filepath.Join(h.ConfigDir, "env") }
func (h Host) recordFile() string { return filepath.Join(h.ConfigDir, configfile.InitRecord) }
func (h Host) unit() string       { return "oncegate" + h.suffix("@") + ".service" }
func (h Host) timer() string      { return "oncegate-attention" + h.suffix("@") + ".timer" }
func (h Host) dropIn() string     { return filepath.Join(h.UnitDir, h.unit()+".d", "init.conf") }
func (h Host) stateDir() string   { return "/var/lib/oncegate" + h.suffix("-") }
func (h Host) upstream() string   { return "oncegate" + h.suffix("-") }
func (h Host) snippet() string    { return cmp.Or(h.snippetPattern, h.nginxFile("snippets")) }

func (h Host) nginxFile(folder string) string {
	return filepath.Join(filepath.Dir(h.Nginx), folder, h.upstream()+".conf")
}

// run runs a command. If it fails, the error includes its output.
func run(ctx context.Context, command ...string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}
