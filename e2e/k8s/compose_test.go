package k8s

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"

	"oncegate/internal/testenv"
)

const composeFolder = root + "/deploy/compose"

// composeProject loads compose.yaml with Compose's own library.
func composeProject(t *testing.T) *types.Project {
	text, err := os.ReadFile(composeFolder + "/compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	project, err := loader.LoadWithContext(t.Context(), types.ConfigDetails{
		WorkingDir: composeFolder, Environment: types.Mapping{},
		ConfigFiles: []types.ConfigFile{{Filename: "compose.yaml", Content: text}},
	}, func(o *loader.Options) { o.SetProjectName("shop", true) })
	if err != nil {
		t.Fatal(err)
	}
	return project
}

func TestCompose(t *testing.T) {
	project := composeProject(t)
	s := project.Services["oncegate"]
	if !s.ReadOnly || !slices.Equal(s.CapDrop, []string{"ALL"}) || len(project.Services["app"].Ports) > 0 {
		t.Errorf("%+v", s)
	}
	if _, err := os.Stat(filepath.Join(s.Build.Context, "Dockerfile")); err != nil {
		t.Errorf("the build context has no Dockerfile: %v", err)
	}
	killed := *s.Environment["ONCEGATE_TERMINATION_GRACE_PERIOD"]
	if time.Duration(*s.StopGracePeriod).String() != killed {
		t.Errorf("oncegate's termination grace period is %s, but stop_grace_period is %v", killed, time.Duration(*s.StopGracePeriod))
	}
	if _, ok := s.DependsOn["app"]; !ok {
		t.Error("oncegate must depend on the app, so that the app stops last")
	}
}

// composeContainer prepares the oncegate service as Docker would. The host name "app"
// resolves to 127.0.0.2.
func composeContainer(t *testing.T, p *pod, s types.ServiceConfig) *container {
	copyFile(t, static(t), filepath.Join(p.files, "usr/bin/oncegate"))
	p.limit(t, int64(s.MemLimit))
	c := &container{
		args: []string{"--net=" + p.network(), "unshare", "--mount", "./contain.sh", p.files, "65532:65532"},
		// Both services share one network here, so each needs its own address for port 8080.
		env: append(imageEnv(t), "PATH="+os.Getenv("PATH"), "ONCEGATE_LISTEN=127.0.0.1:8080"),
	}
	for name, value := range s.Environment {
		c.env = append(c.env, name+"="+*value)
	}
	for name, text := range map[string]string{"etc/hosts": "127.0.0.1 localhost\n127.0.0.2 app\n", "run/secrets/" + s.Secrets[0].Source: "whsec_of_these_tests_only\n"} {
		makeMountPoint(t, filepath.Dir(filepath.Join(p.files, name)))
		if err := os.WriteFile(filepath.Join(p.files, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, v := range s.Volumes {
		if v.Type == types.VolumeTypeBind {
			copyFile(t, v.Source, filepath.Join(p.files, v.Target))
			continue
		}
		dir := testenv.Dir(t)
		if err := os.Chown(dir, 65532, 65532); err != nil {
			t.Fatal(err)
		}
		makeMountPoint(t, filepath.Join(p.files, v.Target))
		c.args = append(c.args, dir+"="+v.Target)
	}
	c.args = append(c.args, "--", "/usr/bin/oncegate")
	return c
}

func TestComposeRuns(t *testing.T) {
	p, services := newPod(t), composeProject(t).Services
	runs := p.app(t, "127.0.0.2:"+services["app"].Expose[0])
	c := composeContainer(t, p, services["oncegate"])
	if out, err := c.exec("check"); err != nil || !strings.Contains(out, " 0 warnings") {
		t.Errorf("%v: %s", err, out)
	}
	// Each iteration starts a new container on the same volume.
	for _, want := range []string{"fresh", "replay"} {
		served := testenv.Run(t, testenv.Command{
			Name: "oncegate", Path: lookPath(t, "nsenter"), Args: append(slices.Clone(c.args), "serve"), Env: c.env,
			Ready: func() error { _, err := c.exec("healthcheck"); return err },
		})
		if out, err := c.exec("send", "--count", "2", "--event", "evt_1"); err != nil || !strings.Contains(out, want) || runs() != 1 {
			t.Errorf("the app ran %d times; %v: %s", runs(), err, out)
		}
		served.Stop(t)
	}
}
