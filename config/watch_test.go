package config

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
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

func (w *watchFixture) want(result string) {
	w.t.Helper()
	select {
	case got := <-w.results:
		if got != result {
			w.t.Fatalf("got %s, want %s", got, result)
		}
	case <-time.After(20 * time.Second):
		w.t.Fatalf("timed out waiting for a reload with result %s", result)
	}
}

// watchedFile returns a configuration whose lease is n seconds.
func watchedFile(n int, secret string) string {
	return fmt.Sprintf("state_dir: /srv\nlease: %ds\nupstream: http://127.0.0.1:8000\nroutes: {shop: {path: /hook, provider: stripe, secrets: %q}}\n", n, secret)
}

// startWatch watches the configuration at file until the test ends.
func startWatch(t *testing.T, dir, file string) *watchFixture {
	t.Helper()
	w := &watchFixture{t: t, dir: dir, results: make(chan string, 100), force: make(chan os.Signal)}
	o := Options{Path: file}
	current, err := Load(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	watcher := &Watcher{
		Options: o, Current: current, Force: w.force, Quiet: 20 * time.Millisecond, Poll: time.Hour,
		Degraded: func(err error) { t.Errorf("degraded: %v", err) },
		Changed: func(c *Config, err error) {
			if (c == nil) == (err == nil) {
				t.Error("Changed must receive either a configuration or an error")
			}
			if err != nil {
				w.results <- "errors"
			} else {
				w.results <- c.Routes[0].Lease.String()
			}
		},
	}
	go func() {
		defer close(done)
		watcher.Run(ctx)
	}()
	t.Cleanup(func() { cancel(); <-done })
	// Force one reload to make sure that the watcher is running before the test changes
	// files.
	w.force <- syscall.SIGHUP
	<-w.results
	return w
}

func TestWatchFile(t *testing.T) {
	dir := t.TempDir()
	w := &watchFixture{t: t, dir: dir}
	w.write("oncegate.yaml", watchedFile(10, "s3cret-of-tests"))
	w = startWatch(t, dir, w.path("oncegate.yaml"))
	w.write("unrelated", "x")
	// The watcher may see an in-place write half finished, so skip intermediate results.
	w.write("oncegate.yaml", watchedFile(11, "s3cret-of-tests"))
	for got := ""; got != "11s"; {
		select {
		case got = <-w.results:
		case <-time.After(20 * time.Second):
			t.Fatal("the change was not seen")
		}
	}
	w.replace("oncegate.yaml", watchedFile(12, "s3cret-of-tests"))
	w.want("12s")
	w.replace("oncegate.yaml", watchedFile(12, "s3cret-of-tests")) // identical content causes no reload
	w.replace("oncegate.yaml", "lease: [")
	w.want("errors")
	w.must(os.Remove(w.path("oncegate.yaml")))
	w.want("errors")
	w.replace("oncegate.yaml", watchedFile(13, "s3cret-of-tests"))
	w.want("13s")
	w.force <- syscall.SIGHUP
	w.want("13s")
}

func TestWatchSecretFile(t *testing.T) {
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
}

// Kubernetes updates a mounted ConfigMap by replacing only its ..data link.
func TestWatchConfigMap(t *testing.T) {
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
}

// A zero-downtime deploy creates a release directory and points a link at it.
func TestWatchDeploy(t *testing.T) {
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
}

func TestWatchByPolling(t *testing.T) {
	dir := t.TempDir()
	w := &watchFixture{t: t, dir: dir, results: make(chan string, 100)}
	w.write("oncegate.yaml", watchedFile(10, "s3cret-of-tests"))
	o := Options{Path: w.path("oncegate.yaml")}
	current, err := Load(o)
	w.must(err)
	ctx, cancel := context.WithCancel(context.Background())
	run := watchRun{
		Watcher: &Watcher{Options: o, Current: current, Changed: func(c *Config, err error) {
			w.results <- fmt.Sprint(c.Routes[0].Lease)
			cancel()
		}},
		Quiet: time.Hour, Poll: 5 * time.Millisecond, sources: current.sources, watched: map[string]bool{},
	}
	w.replace("oncegate.yaml", watchedFile(11, "s3cret-of-tests"))
	run.loop(ctx, nil, nil)
	w.want("11s")
}

func TestPointsOf(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	w := &watchFixture{t: t, dir: dir}
	w.mkdir("a/b")
	w.write("a/b/file", "x")
	w.link("./a", "link")
	w.link(dir+"/link/b/../b/file", "absolute")
	w.link("loop", "loop")
	for path, want := range map[string]string{
		"a/b/file":    "a/b:file",
		"link/b/file": ":link a/b:file",
		"absolute":    ":absolute :link a/b:file",
		"a/b/no":      "a/b:no",
		"none/x/y":    ":none",
	} {
		var got []string
		for _, p := range pointsOf(w.path(path)) {
			folder, err := filepath.Rel(dir, p.folder)
			w.must(err)
			got = append(got, strings.TrimPrefix(folder, ".")+":"+p.name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
	if n := len(pointsOf(w.path("loop"))); n != maxLinks+1 {
		t.Errorf("a link loop gave %d points, want maxLinks+1", n)
	}
}
