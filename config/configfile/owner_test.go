//go:build integration

package configfile

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// sharedServer returns a folder that contains an installed configuration in etc, root's folder app,
// and the folder site, which belongs to nobody. It makes app the working directory, and runs script
// there. In the script, "site COMMAND" runs a command as nobody.
func sharedServer(t *testing.T, script string) string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can become another user")
	}
	dir := testenv.CallersDir(t)
	cmd := exec.Command("sh", "-ec", `umask 022
site() { setpriv --reuid=65534 --regid=65534 --clear-groups "$@"; }
mkdir etc app site; chmod 755 .; chown 65534 site
echo '{upstream: "http://127.0.0.1:1", routes: {a: {path: /a, run: turns}}}' > etc/oncegate.yaml
echo STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only > etc/env
cd app
`+script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Chdir(dir + "/app")
	return dir
}

func findAndLoad(o Options, system string) error {
	o.Env = append(o.Env, "HOME=/home/user")
	Find(&o, system)
	_, err := Load(o)
	return err
}

func routeFlags(route string) Flags {
	return Flags{Upstream: "http://127.0.0.1:1", Routes: []string{route}}
}

func TestFoundFileMustNotBeAnotherUsers(t *testing.T) {
	// Each script puts the content of $from at $file.
	for name, c := range map[string]struct {
		script  string
		refused bool
	}{
		"the site's file":               {"chmod 1777 .; site cp $from $file", true},
		"the site's folder":             {"cp $from $file; chown 65534 .", true},
		"the site's link":               {"chmod 1777 .; site ln -s $from $file", true},
		"the site's dangling link":      {"chmod 1777 .; site ln -s missing $file", true},
		"the site's pipe":               {"chmod 1777 .; site mkfifo $file", true},
		"a link to the site's file":     {"site cp $from ../site/f; ln -s ../site/f $file", true},
		"a link to the site's link":     {"site ln -s $from ../site/f; ln -s ../site/f $file", true},
		"a link through the site":       {"site ln -s ../etc ../site/etc; ln -s $PWD/../site/etc/${from##*/} $file", true},
		"a hard link to a writable log": {"chmod 1777 .; install -m 666 $from log; site ln log $file", true},
		"a file of the site's group":    {"cp $from f; chgrp -R 65534 .; chmod -R g+w .; site mv f $file", true},
		"root's file":                   {"cp $from $file", false},
		"root's file with umask 002":    {"install -m 664 -g 0 $from $file", false},
		"root's link":                   {"ln -s $from $file", false},
		"a ConfigMap with an fsGroup": {
			"chgrp 65534 .; chmod 3777 .; mkdir ..1; cp $from ..1/$file; ln -s ..1 ..data; ln -s ..data/$file .", false,
		},
	} {
		for _, f := range []struct {
			file, setUp, system, flag string
			options                   Options
		}{
			{DefaultPath, "from=../etc/oncegate.yaml", "/etc", "--config", Options{}},
			{".env", "from=../etc/env", "/etc", "--env-file", Options{Flags: routeFlags("stripe=/a")}},
			{"env", "from=../etc/env; cp ../etc/oncegate.yaml .", "/app", "--env-file", Options{Path: DefaultPath}},
		} {
			t.Run(name+" as "+f.file, func(t *testing.T) {
				dir := sharedServer(t, "file="+f.file+"; "+f.setUp+"; "+c.script)
				err := findAndLoad(f.options, dir+f.system)
				if want := "name it with " + f.flag; c.refused && !strings.Contains(fmt.Sprint(err), want) {
					t.Errorf("got the error %v, want one with %q", err, want)
				}
				if !c.refused && err != nil {
					t.Errorf("got the error %v, want none", err)
				}
			})
		}
	}
}

func TestAnotherUsersFolderIsUsable(t *testing.T) {
	for name, o := range map[string]Options{
		"--config":                    {Path: DefaultPath},
		"ONCEGATE_CONFIG":             {Env: []string{"ONCEGATE_CONFIG=" + DefaultPath}},
		"--env-file":                  {EnvFile: ".env", Flags: routeFlags("stripe=/a")},
		"a secret in the environment": {Env: []string{"STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only"}, Flags: routeFlags("stripe=/a")},
		"a route that takes turns":    {Flags: routeFlags("stripe:turns=/a")},
		"a provider without a secret": {Flags: routeFlags("mollie-classic=/a")},
	} {
		t.Run(name, func(t *testing.T) {
			dir := sharedServer(t, "chown 65534 .; site cp ../etc/oncegate.yaml .; site cp ../etc/env .env")
			if err := findAndLoad(o, dir+"/etc"); err != nil {
				t.Error(err)
			}
		})
	}
	t.Run("mounted as the system folder", func(t *testing.T) {
		dir := sharedServer(t, "rm ../etc/env; chown -R 65534 . ../etc")
		if err := findAndLoad(Options{}, dir+"/etc"); err != nil {
			t.Error(err)
		}
	})
}

func TestAnotherUserCannotMoveTheState(t *testing.T) {
	sharedServer(t, "chown 65534 .; echo APP_ENV=local | site tee .env")
	const want = "/state/oncegate"
	if got, err := StateDir(Options{Env: []string{"XDG_STATE_HOME=/state"}}); got != want {
		t.Errorf("got %q, %v; want %s", got, err, want)
	}
}
