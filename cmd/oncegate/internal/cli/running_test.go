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
