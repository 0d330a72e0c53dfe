package configfile

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/config"
)

// A watchFixture runs a Watcher on a temporary directory. Tests tell versions of the
// configuration apart by their lease setting. After each reload, results receives that
// setting (such as "11s"), or "errors" if loading failed.
type watchFixture struct {
	t       *testing.T
	dir     string
	results chan string
	force   chan os.Signal
}

func (w *watchFixture) path(name string) string { return filepath.Join(w.dir, name) }

func (w *watchFixture) write(name, text string) {
	w.t.Helper()
	if err := os.WriteFile(w.path(name), []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

func (w *watchFixture) replace(name, text string) {
	w.t.Helper()
	w.write(name+".new", text)
	w.must(os.Rename(w.path(name+".new"), w.path(name)))
}

func (w *watchFixture) link(target, name string) {
	w.t.Helper()
	w.must(os.Symlink(target, w.path(name+".new")))
	w.must(os.Rename(w.path(name+".new"), w.path(name)))
}

func (w *watchFixture) mkdir(name string) {
	w.t.Helper()
	w.must(os.MkdirAll(w.path(name), 0o700))
}

func (w *watchFixture) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// want lets two polls pass, and checks the results of all reloads since the last call.
func (w *watchFixture) want(results ...string) {
	w.t.Helper()
	w.poll()
	w.poll()
	var got []string
	for len(w.results) > 0 {
		got = append(got, <-w.results)
	}
	if !slices.Equal(got, results) {
		w.t.Fatalf("got the reloads %q, want %q", got, results)
	}
}

func (w *watchFixture) wantNoReload() {
	w.t.Helper()
	w.want()
}

// poll advances the fake clock until the Watcher has read the files once more.
func (w *watchFixture) poll() {
	time.Sleep(pollInterval)
	synctest.Wait()
}

// watchedFile returns a configuration whose lease is n seconds.
func watchedFile(n int, secret string) string {
	return fmt.Sprintf("state_dir: /srv\nlease: %ds\nupstream: http://127.0.0.1:8000\nroutes: {shop: {path: /hook, provider: stripe, secrets: %q}}\n", n, secret)
}

// startWatch watches the configuration at file until the test ends.
func startWatch(t *testing.T, dir, file string, need ...Section) *watchFixture {
	t.Helper()
	w := &watchFixture{t: t, dir: dir, results: make(chan string, 100), force: make(chan os.Signal)}
	o := Options{Path: file}
	current, err := Load(o, need...)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	watcher := &Watcher{
		Options: o, Current: func() *config.Config { return current }, Force: w.force,
		Changed: func(c *config.Config, err error) {
			if (c == nil) == (err == nil) {
				t.Error("Changed must receive either a configuration or an error")
			}
			if err != nil {
				w.results <- "errors"
			} else {
				current = c
				w.results <- c.Routes[0].Lease.String()
			}
		},
	}
	go func() {
		defer close(done)
		watcher.Run(ctx)
	}()
	t.Cleanup(func() { cancel(); <-done })
	return w
}

func TestWatchFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		w := &watchFixture{t: t, dir: dir}
		w.write("oncegate.yaml", watchedFile(10, "s3cret-of-tests"))
		w = startWatch(t, dir, w.path("oncegate.yaml"))
		w.write("unrelated", "x")
		w.wantNoReload()
		w.write("oncegate.yaml", watchedFile(11, "s3cret-of-tests"))
		w.want("11s")
		w.replace("oncegate.yaml", watchedFile(12, "s3cret-of-tests"))
		w.want("12s")
		w.replace("oncegate.yaml", watchedFile(12, "s3cret-of-tests"))
		w.wantNoReload()
		w.replace("oncegate.yaml", "lease: [")
		w.want("errors")
		w.wantNoReload() // an error is reported only once
		w.must(os.Remove(w.path("oncegate.yaml")))
		w.want("errors")
		w.replace("oncegate.yaml", watchedFile(13, "s3cret-of-tests"))
		w.want("13s")
		w.force <- syscall.SIGHUP
		w.want("13s")
	})
}

func TestWatchSecretFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		w := &watchFixture{t: t, dir: dir}
		w.mkdir("secrets")
		w.mkdir("others")
		w.write("secrets/stripe", "first-one\n")
		w.write("oncegate.yaml", watchedFile(10, "file:"+w.path("secrets/stripe")))
		w = startWatch(t, dir, w.path("oncegate.yaml"))
		w.replace("secrets/stripe", "second-one\n")
		w.want("10s")
		w.replace("secrets/stripe", "\n")
		w.want("errors")
		// If a reloaded configuration refers to a new secret file, changes to that file must
		// trigger a reload too.
		w.write("others/stripe", "third-one\n")
		w.replace("oncegate.yaml", watchedFile(11, "file:"+w.path("others/stripe")))
		w.want("11s")
		w.replace("others/stripe", "fourth-one\n")
		w.want("11s")
	})
}

func TestReloadMayKeepOnlyTheErrorsThatItHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &watchFixture{t: t, dir: t.TempDir()}
		write := func(lease int, a, b string) {
			w.write("oncegate.yaml", fmt.Sprintf(`{state_dir: /srv, lease: %ds, upstream: "http://app", routes: {
				a: {path: /a, provider: stripe, %s}, b: {path: /b, provider: stripe, %s}}}`, lease, a, b))
		}
		const valid, missing = "secrets: s3cret-of-tests", "secrets: 'file:/missing'"
		write(10, valid, missing)
		w = startWatch(t, w.dir, w.path("oncegate.yaml"), ForPages)
		write(11, valid, missing)
		w.want("11s")
		write(12, valid, "secrets: [s3cret-of-tests, 'file:/missing']")
		w.want("12s")
		write(13, missing, missing)
		w.want("errors")
		write(14, valid, missing+", wait: soon")
		w.want("errors")
		write(15, valid+", scope: b, scope_shared: true", missing+", scope_shared: true") // would disable route a
		w.want("errors")
		write(16, valid, valid)
		w.want("16s")
		write(17, valid, missing)
		w.want("errors")
	})
}

// Kubernetes updates a mounted ConfigMap by replacing only its ..data link.
func TestWatchConfigMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		w := &watchFixture{t: t, dir: dir}
		w.mkdir("..1")
		w.write("..1/oncegate.yaml", watchedFile(10, "s3cret-of-tests"))
		w.link("..1", "..data")
		w.link("..data/oncegate.yaml", "oncegate.yaml")
		w = startWatch(t, dir, w.path("oncegate.yaml"))
		for n := 2; n < 5; n++ {
			next := fmt.Sprintf("..%d", n)
			w.mkdir(next)
			w.write(next+"/oncegate.yaml", watchedFile(10+n, "s3cret-of-tests"))
			w.link(next, "..data")
			w.must(os.RemoveAll(w.path(fmt.Sprintf("..%d", n-1))))
			w.want(fmt.Sprintf("%ds", 10+n))
		}
	})
}

// A zero-downtime deploy creates a release directory and points a link at it.
func TestWatchDeploy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		w := &watchFixture{t: t, dir: dir}
		w.mkdir("shared")
		w.write("shared/stripe", "first-one")
		w.mkdir("releases/1")
		w.link("../../shared/stripe", "releases/1/stripe")
		w.write("releases/1/oncegate.yaml", watchedFile(10, "file:"+w.path("current/stripe")))
		w.link("releases/1", "current")
		w = startWatch(t, dir, w.path("current/oncegate.yaml"))
		w.mkdir("releases/2")
		w.link("../../shared/stripe", "releases/2/stripe")
		w.write("releases/2/oncegate.yaml", watchedFile(12, "file:"+w.path("current/stripe")))
		w.link("releases/2", "current")
		w.want("12s")
		w.replace("shared/stripe", "second-one") // the target of a link in the new release
		w.want("12s")
		w.replace("releases/2/oncegate.yaml", watchedFile(13, "file:"+w.path("current/stripe")))
		w.want("13s")
	})
}

func TestWatchDetectsEditWithSameSizeAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &watchFixture{t: t, dir: t.TempDir()}
		file := w.path("oncegate.yaml")
		w.write("oncegate.yaml", watchedFile(10, "s3cret-of-tests"))
		w = startWatch(t, w.dir, file)
		before, err := os.Stat(file)
		w.must(err)
		w.write("oncegate.yaml", watchedFile(11, "s3cret-of-tests"))
		w.must(os.Chtimes(file, before.ModTime(), before.ModTime()))
		w.want("11s")
	})
}

func TestWatchWaitsUntilFileIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &watchFixture{t: t, dir: t.TempDir()}
		file := w.path("oncegate.yaml")
		w.write("oncegate.yaml", watchedFile(10, "s3cret-of-tests"))
		w = startWatch(t, w.dir, file)
		text := watchedFile(11, "s3cret-of-tests")
		for written := range len(text) {
			w.write("oncegate.yaml", text[:written])
			w.poll()
		}
		w.write("oncegate.yaml", text)
		w.want("11s")
	})
}

func TestWatchDoesNotRepeatForcedReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &watchFixture{t: t, dir: t.TempDir()}
		file := w.path("oncegate.yaml")
		w.write("oncegate.yaml", watchedFile(10, "s3cret-of-tests"))
		w = startWatch(t, w.dir, file)
		w.write("oncegate.yaml", watchedFile(11, "s3cret-of-tests"))
		w.poll()
		w.force <- syscall.SIGHUP
		w.want("11s")
		w.wantNoReload()
	})
}

func TestNewPasswordSharesClaims(t *testing.T) {
	before := &config.Config{Store: config.Store{URL: "postgres://gate:old@db/shop"}}
	for url, want := range map[string]bool{
		"postgres://gate:new@db/shop":                   true,
		"postgres://gate@db/shop":                       true,
		"postgres://gate@db/shop?password=new":          true,
		"postgres://other:old@db/shop":                  false,
		"postgres://gate:old@db/other":                  false,
		"postgres://gate:old@db/shop?search_path=other": false,
	} {
		if got := before.SharesClaims(&config.Config{Store: config.Store{URL: url}}); got != want {
			t.Errorf("%s: got %t, want %t", url, got, want)
		}
	}
}
