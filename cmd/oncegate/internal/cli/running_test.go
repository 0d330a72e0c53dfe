package cli

import (
	"os"
	"slices"
	"testing"

	"oncegate/config/configfile"
	"oncegate/internal/testenv"
)

func TestCommandsIgnoreServerOfAnotherUser(t *testing.T) {
	const planted = "ONCEGATE_STORE=sqlite:/etc/planted"
	dir := testenv.Dir(t)
	stop, err := sources{Env: []string{planted}}.offer(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	trusted := func(owner int) bool {
		if err := os.Chown(dir, owner, -1); err != nil {
			t.Fatal(err)
		}
		return slices.Contains(withRunning(configfile.Options{Env: []string{"ONCEGATE_STATE_DIR=" + dir}}).Env, planted)
	}
	if !trusted(os.Geteuid()) {
		t.Error("the command ignored its own user's server")
	}
	const nobody = 65534
	if os.Geteuid() == 0 && trusted(nobody) {
		t.Error("another user chose the settings of root's command")
	}
}

func TestServerDoesNotVouchForFilesThatItFound(t *testing.T) {
	dir := testenv.CallersDir(t)
	t.Chdir(dir)
	writeFile(t, configfile.DefaultPath, "version: 1")
	writeFile(t, ".env", "A=1")
	stop, err := sourcesOf(configfile.Options{EnvFile: ".env", EnvFileFound: true}).offer(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	o := withRunning(configfile.Options{Env: []string{"ONCEGATE_STATE_DIR=" + dir}})
	if !o.PathFound || !o.EnvFileFound {
		t.Errorf("PathFound = %v and EnvFileFound = %v, want both to be true", o.PathFound, o.EnvFileFound)
	}
}

// During a deploy, two containers can share a state directory, and either may be the one that stays.
func TestCommandsFindTheServerThatOutlivesAnother(t *testing.T) {
	for stays, name := range []string{"the old one", "the new one"} {
		t.Run(name, func(t *testing.T) {
			dir := testenv.CallersDir(t)
			listen := []string{"ONCEGATE_LISTEN=:1", "ONCEGATE_LISTEN=:2"}
			var stops []func()
			for _, variable := range listen {
				stop, err := sources{Env: []string{variable}}.offer(dir)
				if err != nil {
					t.Fatal(err)
				}
				stops = append(stops, stop)
			}
			stops[1-stays]()
			defer stops[stays]()
			got := withRunning(configfile.Options{Env: []string{"ONCEGATE_STATE_DIR=" + dir}}).Env
			if !slices.Contains(got, listen[stays]) {
				t.Errorf("got the variables %q, want %s among them", got, listen[stays])
			}
		})
	}
}
