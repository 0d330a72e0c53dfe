package k8s

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"oncegate/internal/testenv"
)

// TestGuide runs the commands in docs/guides/kubernetes.md against a fake cluster.
func TestGuide(t *testing.T) {
	c := cluster{t.TempDir()}
	dir := guideDir(t)
	// Start with the shop already deployed.
	shell(t, c, dir, "kubectl apply -k shop")
	store := postgres(t)
	var forwarded func() int
	for _, block := range blocks(t) {
		if strings.Contains(block, "kubectl rollout status") {
			forwarded = c.rollOut(t, store)
		}
		// Fill in the placeholder secret.
		out := shell(t, c, dir, strings.ReplaceAll(block, "whsec_...", "whsec_of_the_reader_of_the_page"))
		if strings.Contains(block, "--count 2") {
			if !strings.Contains(out, "fresh") || !strings.Contains(out, "replay") {
				t.Errorf("two deliveries of one event: %s", out)
			}
			if n := forwarded(); n != 1 {
				t.Errorf("the app ran %d times", n)
			}
		}
	}
	if forwarded == nil {
		t.Fatal("nothing was applied")
	}
	c.checkNoDowntime(t)
}

// checkNoDowntime checks that the guide routed only webhooks through oncegate and then removed
// it, and that the Services stayed reachable at every step.
func (c cluster) checkNoDowntime(t *testing.T) {
	t.Helper()
	states, err := c.states()
	if err != nil {
		t.Fatal(err)
	}
	var steps []*Manifests
	for _, s := range states {
		m, err := s.manifests()
		if err != nil {
			t.Fatal(err)
		}
		steps = append(steps, m)
	}
	var webhooks []string
	for i, next := range steps[1:] {
		if err := checkTransition(steps[i], next); err != nil {
			t.Errorf("step %d: %v", i+1, err)
		}
		if got := next.targetOf("/"); got != "http" {
			t.Errorf("step %d: pages go to port %s, want http", i+1, got)
		}
		webhooks = append(webhooks, next.targetOf("/stripe/webhook"))
	}
	if got, want := slices.Compact(webhooks), []string{"http", "9179", "http"}; !slices.Equal(got, want) {
		t.Errorf("webhooks went to the ports %q, want %q", got, want)
	}
	if _, there := Sidecar(&steps[len(steps)-1].Workloads[0].Template.Spec); there {
		t.Error("the sidecar was not removed")
	}
}

// rollOut starts a pod from the latest applied manifests, with an app and the PostgreSQL
// server at the address store.
func (c cluster) rollOut(t *testing.T, store string) (forwarded func() int) {
	t.Helper()
	states, err := c.states()
	if err != nil {
		t.Fatal(err)
	}
	m, err := states[len(states)-1].manifests()
	if err != nil {
		t.Fatal(err)
	}
	var secrets map[string]map[string]string
	if err := c.read(secretFile, &secrets); err != nil {
		t.Fatal(err)
	}
	p := newPod(t)
	p.hosts = "127.0.0.1 postgres.example\n"
	p.relay(t, "127.0.0.1:5432", store)
	forwarded = p.app(t, "127.0.0.1:8080")
	run := p.start(t, m, m.Workloads[0].Template, secrets["oncegate"])
	command := slices.Concat([]string{lookPath(t, "env"), "-i"}, run.env, []string{lookPath(t, "nsenter")}, run.args)
	if err := c.write(execFile, command); err != nil {
		t.Fatal(err)
	}
	return forwarded
}

// blocks returns the shell code blocks that add, check and remove the sidecar.
func blocks(t *testing.T) (blocks []string) {
	t.Helper()
	blocks = codeBlocks(t, "docs/guides/kubernetes.md")["sh"]
	if len(blocks) != 10 {
		t.Fatalf("%d blocks of commands", len(blocks))
	}
	return blocks
}

// guideDir creates the directory layout that the guide starts from.
func guideDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for from, to := range map[string]string{"examples/laravel/before": "shop", "": "oncegate/deploy/k8s"} {
		if err := os.CopyFS(filepath.Join(dir, to), os.DirFS(filepath.Join(root, "deploy/k8s", from))); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func shell(t *testing.T, c cluster, dir, commands string) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	programs := t.TempDir()
	if err := os.Symlink(self, filepath.Join(programs, "kubectl")); err != nil {
		t.Fatal(err)
	}
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	// The fake "kubectl exec" runs contain.sh from the working directory, so link the script
	// there.
	if err := os.Symlink(filepath.Join(here, "contain.sh"), filepath.Join(dir, "contain.sh")); err != nil && !os.IsExist(err) {
		t.Fatal(err)
	}
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", commands)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PATH="+programs+":"+os.Getenv("PATH"), clusterVariable+"="+c.dir)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("the commands failed:\n%s\n%s%v", commands, out, err)
	}
	return string(out)
}

// postgres starts a server with the guide's user and database, and returns its address.
func postgres(t *testing.T) string {
	t.Helper()
	p := testenv.Postgres(t)
	p.Exec(t, "postgres", "CREATE ROLE oncegate LOGIN PASSWORD 'PASSWORD'")
	p.Exec(t, "postgres", "CREATE DATABASE oncegate OWNER oncegate")
	host, _, _ := strings.Cut(strings.SplitN(p.URL("oncegate"), "@", 2)[1], "/")
	return host
}

// relay carries connections from an address in the pod to one outside of it.
func (p *pod) relay(t *testing.T, inside, outside string) {
	t.Helper()
	l := p.listen(t, inside)
	ctx, stop := context.WithCancel(context.Background())
	var carrying sync.WaitGroup
	t.Cleanup(func() {
		stop()
		l.Close()
		carrying.Wait()
	})
	carry := func(to, from net.Conn) {
		defer context.AfterFunc(ctx, func() { to.Close() })()
		_, _ = io.Copy(to, from) // ends when either side does
		to.Close()
	}
	carrying.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return // closed
			}
			far, err := net.Dial("tcp", outside)
			if err != nil {
				near.Close()
				continue
			}
			carrying.Go(func() { carry(near, far) })
			carrying.Go(func() { carry(far, near) })
		}
	})
}
