package k8s

import (
	"crypto/x509"
	"database/sql"
	"debug/elf"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	_ "modernc.org/sqlite"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// TestImage checks the image's metadata and contents, and that the image runs without any
// files from the host.
func TestImage(t *testing.T) {
	f := newImageFixture(t)
	here := filepath.Join(f.dir, "source")
	copyBuildContext(t, here)
	f.build(t, here, "first", "amd64")
	one := f.push(t, "first")

	t.Run("metadata", func(t *testing.T) { testImageConfig(t, one) })

	if *whole {
		testRebuilds(t, f, here, one)
	}

	files := f.unpack(t, "first")
	t.Run("contents", func(t *testing.T) {
		wantFiles(t, files, imageFiles(t)...)
		file, err := elf.Open(filepath.Join(files, "usr/bin/oncegate"))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if file.Section(".interp") != nil {
			t.Error("the binary is dynamically linked")
		}
		pem, err := os.ReadFile(filepath.Join(files, "etc/ssl/certs/ca-certificates.crt"))
		if err != nil {
			t.Fatal(err)
		}
		if !x509.NewCertPool().AppendCertsFromPEM(pem) {
			t.Error("the image has no CA certificates")
		}
	})
	t.Run("runs", func(t *testing.T) { testImageRuns(t, files, one) })
	t.Run("demo", func(t *testing.T) { testImageRunsTheDemo(t, files, one) })
}

// testRebuilds builds the source in the directory here again, and compares the result with one.
func testRebuilds(t *testing.T, f *imageFixture, here string, one image) {
	t.Run("reproducible build", func(t *testing.T) {
		elsewhere := filepath.Join(f.dir, "else", "where")
		if err := os.CopyFS(elsewhere, os.DirFS(here)); err != nil {
			t.Fatal(err)
		}
		f.build(t, elsewhere, "second", "amd64")
		two := f.push(t, "second")
		if !reflect.DeepEqual(one, two) {
			t.Errorf("%+v and %+v", one, two)
		}
	})

	t.Run("is built for arm64 too", func(t *testing.T) {
		f.build(t, here, "arm", "arm64")
		if i := f.push(t, "arm"); i.Architecture != "arm64" {
			t.Errorf("architecture %s", i.Architecture)
		}
		files := f.unpack(t, "arm")
		file, err := elf.Open(filepath.Join(files, "usr/bin/oncegate"))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if file.Machine != elf.EM_AARCH64 {
			t.Errorf("machine %v", file.Machine)
		}
	})
}

func testImageConfig(t *testing.T, one image) {
	c := one.Config
	if c.User != "65532:65532" || !reflect.DeepEqual(c.Entrypoint, []string{"/usr/bin/oncegate"}) {
		t.Errorf("user %q, entrypoint %q", c.User, c.Entrypoint)
	}
	if !reflect.DeepEqual(c.Healthcheck.Test, []string{"CMD", "/usr/bin/oncegate", "healthcheck"}) {
		t.Errorf("health check %q", c.Healthcheck.Test)
	}
	for _, port := range []string{"8080/tcp", "9180/tcp"} {
		if _, ok := c.ExposedPorts[port]; !ok {
			t.Errorf("port %s is not exposed: %v", port, c.ExposedPorts)
		}
	}
	for label, want := range map[string]string{"title": "oncegate", "version": "1.2.3", "revision": "abc", "licenses": "Apache-2.0"} {
		if got := c.Labels["org.opencontainers.image."+label]; got != want {
			t.Errorf("label %s is %q, want %q", label, got, want)
		}
	}
}

func imageFiles(t *testing.T) []string {
	files := []string{
		"etc/ssl/certs/ca-certificates.crt",
		"usr/bin/oncegate",
		"usr/share/doc/oncegate/LICENSE",
		"usr/share/doc/oncegate/THIRD_PARTY_LICENSES",
	}
	err := fs.WalkDir(os.DirFS(root+"/php"), ".", func(path string, _ fs.DirEntry, err error) error {
		if path == "tests" || path == "vendor" {
			return fs.SkipDir
		}
		if path == "artisan" || strings.HasSuffix(path, ".php") {
			files = append(files, "usr/share/oncegate/"+path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return append(files, "var/lib/oncegate")
}

// unpack returns the folder that holds an image's files.
func (f *imageFixture) unpack(t *testing.T, tag string) string {
	t.Helper()
	container := f.buildah(t, f.dir, "from", tag)
	t.Cleanup(func() { f.buildah(t, f.dir, "rm", container) })
	return f.buildah(t, f.dir, "mount", container)
}

// wantFiles checks that dir contains exactly the given files and empty directories.
func wantFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	var got []string
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			if inside, err := os.ReadDir(path); err != nil || len(inside) > 0 {
				return err
			}
		}
		name, err := filepath.Rel(dir, path)
		got = append(got, name)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the image contains %q, want %q", got, want)
	}
}

// testImageRuns starts oncegate from the image and tests deliveries and the health check.
func testImageRuns(t *testing.T, files string, i image) {
	for _, made := range []string{"etc/oncegate", "etc/hosts"} { // mount points, which a container runtime would create
		makeMountPoint(t, filepath.Join(files, made))
	}
	app := harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{Body: []byte("done")} })
	config, state := imageVolumes(t, app)

	// Use the image's environment, but with free ports and the PATH that contain.sh needs.
	listen, health := testenv.Port(t), testenv.Port(t)
	env := append(slices.Clone(i.Config.Env), "PATH="+os.Getenv("PATH"), fmt.Sprintf("ONCEGATE_LISTEN=127.0.0.1:%d", listen), fmt.Sprintf("ONCEGATE_HEALTH=127.0.0.1:%d", health), "ONCEGATE_ADMIN=127.0.0.1:0")
	inside := func(command ...string) (string, []string) {
		args := []string{"--mount", "./contain.sh", files, i.Config.User, "/etc/hosts=/etc/hosts=ro", config + "=/etc/oncegate=ro", state + "=/var/lib/oncegate", "--"}
		return "unshare", slices.Concat(args, i.Config.Entrypoint, command)
	}
	check := func() error {
		path, args := inside("healthcheck")
		cmd := exec.Command(path, args...)
		cmd.Env = env
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	}
	path, args := inside(i.Config.Cmd...)
	served := testenv.Run(t, testenv.Command{
		Name: "the image", Path: lookPath(t, path), Args: args, Env: env, FailOnCrash: true,
		Ready: check,
	})
	url := fmt.Sprintf("http://127.0.0.1:%d%s", listen, harness.WebhookPath)
	sender := harness.NewSender()
	defer sender.Close()
	for _, want := range []string{"fresh", "replay"} {
		if resp := sender.Send(t.Context(), url, harness.NewEvent(1).Delivery()); resp.Result() != want {
			t.Errorf("%v, want %s\n%s", resp, want, served.Output().Tail(2000))
		}
	}
	if n := len(app.Requests()); n != 1 {
		t.Errorf("the app ran %d times", n)
	}
	if _, err := os.Stat(filepath.Join(state, "oncegate.db")); err != nil {
		t.Errorf("the database is not on the volume: %v", err)
	}
	served.Signal(t, 15)
	if code := served.Wait(t, 20*time.Second); code != 0 {
		t.Errorf("exit code %d", code)
	}
	t.Run("counts more claims than SQLite sorts in memory", func(t *testing.T) { testCountsMoreClaimsThanSQLiteSortsInMemory(t, state, inside, env) })
	if err := check(); err == nil || !strings.Contains(err.Error(), "no response") {
		t.Errorf("unexpected health check result after exit: %v", err)
	}
}

// testImageRunsTheDemo gives the image only its own variables and its volume, as "docker run" does.
func testImageRunsTheDemo(t *testing.T, files string, i image) {
	state := testenv.Dir(t)
	if err := os.Chown(state, 65532, 65532); err != nil {
		t.Fatal(err)
	}
	contain := []string{"--mount", "./contain.sh", files, i.Config.User, state + "=/var/lib/oncegate", "--"}
	cmd := exec.Command("unshare", slices.Concat(contain, i.Config.Entrypoint, []string{"demo", "--once"})...)
	cmd.Env = append(slices.Clone(i.Config.Env), "PATH="+os.Getenv("PATH")) // for contain.sh
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("demo: %v\n%s", err, out)
	}
	wantTexts(t, string(out), "duplicates stopped by oncegate")
}

// imageVolumes makes the folders that are mounted into the container.
func imageVolumes(t *testing.T, app *harness.App) (config, state string) {
	config, state = testenv.Dir(t), testenv.Dir(t)
	text := "version: 1\nupstream: " + app.URL + "\nroutes:" + harness.StripeRoute
	if err := os.WriteFile(filepath.Join(config, "oncegate.yaml"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(config, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(state, 65532, 65532); err != nil {
		t.Fatal(err)
	}
	return config, state
}

// A copy begins by counting the claims. SQLite then needs a temporary file, and the image has no /tmp.
func testCountsMoreClaimsThanSQLiteSortsInMemory(t *testing.T, state string, inside func(command ...string) (string, []string), env []string) {
	multiply(t, filepath.Join(state, "oncegate.db"), 150_000)
	path, args := inside("store", "copy", "--config", "/etc/oncegate/oncegate.yaml")
	cmd := exec.Command(path, args...)
	cmd.Env = append(slices.Clip(env), "ONCEGATE_STORE=sqlite:/var/lib/oncegate/copy.db")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("store copy: %v\n%s", err, out)
	}
}

// multiply adds n copies of a claim to a SQLite database.
func multiply(t *testing.T, path string, n int) {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+path)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.Exec(`WITH RECURSIVE many(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM many WHERE i < ?)
		INSERT INTO claims (namespace, scope, digest, key_text, role, state, format, cause, record, version,
			lease_until, runs_until, first_seen, last_seen, written_at, expires_at)
		SELECT namespace, scope, randomblob(32), key_text, role, state, format, cause, record, version,
			lease_until, runs_until, first_seen, last_seen, written_at, expires_at
		FROM many, (SELECT * FROM claims WHERE scope = 'stripe' LIMIT 1)`, n); err != nil {
		t.Fatal(err)
	}
}

func lookPath(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}
