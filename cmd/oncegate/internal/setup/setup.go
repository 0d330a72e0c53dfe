// Package setup puts oncegate in front of a PHP app on one server with nginx and
// systemd, and takes it out again.
//
//	plan, err := host.Plan(ctx, setup.Options{Kind: setup.Laravel, Dir: "/home/forge/shop"})
//	fmt.Print(plan.Diff())
//	err = plan.Apply(ctx)
//	...
//	diff, err := host.Undo(ctx, false)
//
// # What it makes
//
// Each server block of the site gets one line, which includes a snippet that sends the
// webhooks' paths to oncegate. oncegate forwards them to a copy of the site's server
// block on the loopback interface, so that the site's own rules hold for them as before.
//
// # Changes can be repeated and taken back
//
// A plan says how files are to be, so a second one finds nothing to do. What was written
// is noted in a record before it is written. Of somebody else's file the record holds the
// added line alone, so that Undo leaves later edits standing. If nginx, PHP-FPM or
// oncegate does not take the new files, they are put back.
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
)

// A Kind says how an app's webhooks are found.
type Kind string

// The kinds of apps.
const (
	Laravel   Kind = "laravel"
	WordPress Kind = "wordpress"
	PHP       Kind = "php"
)

// Options are what a person says. What is left out is as it was last applied, and else
// found out.
type Options struct {
	Kind Kind   `json:"kind"`
	Dir  string `json:"dir"` // the app's folder, absolute
	// Mode is observe at first.
	Mode config.Mode `json:"mode"`
	// Public is the address that senders were told, as far as the host.
	Public string `json:"public,omitempty"`
	// Routes are webhooks as PROVIDER=PATH, beside those that are found or in their place.
	Routes []string `json:"routes,omitempty"`
	// AppLimit becomes the pool's request_terminate_timeout. 0 leaves the pool alone.
	AppLimit time.Duration `json:"app_limit,omitempty"`
}

func (o Options) over(last Options) Options {
	routes := slices.DeleteFunc(slices.Clone(last.Routes), func(r string) bool { return slices.Contains(o.Routes, r) })
	return Options{
		Kind: cmp.Or(o.Kind, last.Kind), Dir: cmp.Or(o.Dir, last.Dir), Mode: cmp.Or(o.Mode, last.Mode, config.ModeObserve),
		Public: cmp.Or(o.Public, last.Public), Routes: append(routes, o.Routes...), AppLimit: cmp.Or(o.AppLimit, last.AppLimit),
	}
}

// SystemUnitDir is where an administrator's units and drop-ins go.
const SystemUnitDir = "/etc/systemd/system"

// A Host is the server that is set up.
type Host struct {
	ConfigDir string   // oncegate's: /etc/oncegate
	UnitDir   string   // systemd's: /etc/systemd/system
	Nginx     string   // nginx's main file
	Pools     []string // the files of PHP-FPM's pools
}

func (h Host) configFile() string { return filepath.Join(h.ConfigDir, config.DefaultPath) }
func (h Host) envFile() string    { return filepath.Join(h.ConfigDir, "env") }
func (h Host) recordFile() string { return filepath.Join(h.ConfigDir, "init.json") }
func (h Host) dropIn() string     { return filepath.Join(h.UnitDir, "oncegate.service.d", "init.conf") }
func (h Host) snippet() string {
	return filepath.Join(filepath.Dir(h.Nginx), "snippets", "oncegate.conf")
}
func (h Host) innerFile() string {
	return filepath.Join(filepath.Dir(h.Nginx), "conf.d", "oncegate.conf")
}

// run runs one of the server's programs. Its error holds what that printed.
func run(ctx context.Context, command ...string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}
