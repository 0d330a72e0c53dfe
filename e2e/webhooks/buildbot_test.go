//go:build gitea

package webhooks

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// TestBuildbot has a real program at each end: Gitea sends its pushes to Buildbot's GitHub change
// hook. Both must be in the PATH. "make long SUITE=gitea" downloads them.
func TestBuildbot(t *testing.T) {
	g := startGitea(t)
	b := startBuildbot(t)

	t.Run("alone, four copies make four builds", func(t *testing.T) {
		repo := g.newRepository(t, "copies-alone", repeat(t, b.url, 4))
		b.wantBuilds(t, repo, repo.push(t), 4)
	})
	t.Run("with an inbox, four copies make one build", func(t *testing.T) {
		repo := g.newRepository(t, "copies-inbox", repeat(t, b.protect(t).URL, 4))
		b.wantBuilds(t, repo, repo.push(t), 1)
	})
	t.Run("alone, a push during a restart is lost", func(t *testing.T) {
		repo := g.newRepository(t, "restart-alone", b.url)
		b.Stop(t)
		commit := repo.push(t)
		testenv.Eventually(t, "Gitea's delivery has failed", func() bool {
			return bytes.Contains(g.Output().Bytes(), []byte("Unable to deliver webhook"))
		})
		b.Start(t)
		b.wantBuilds(t, repo, commit, 0)
	})
	t.Run("with an inbox, a push during a restart makes one build", func(t *testing.T) {
		gate := b.protect(t)
		repo := g.newRepository(t, "restart-inbox", gate.URL)
		b.Stop(t)
		commit := repo.push(t)
		testenv.Eventually(t, "the inbox has tried to deliver the push", func() bool {
			return gate.Metric(t, "oncegate_deliveries_total", "by=inbox") >= 1
		})
		b.Start(t)
		b.wantBuilds(t, repo, commit, 1)
	})
}

const changeHook = "/change_hook/github"

// repeat starts a relay that sends n copies of each request to url at once, and returns the
// relay's URL. Gitea itself never repeats a delivery.
func repeat(t *testing.T, url string, n int) string {
	sender := harness.NewSender()
	t.Cleanup(sender.Close)
	relay := harness.NewApp(t, testenv.Port(t), func(r *harness.Request) harness.Reply {
		var copies sync.WaitGroup
		for range n {
			copies.Go(func() {
				resp := sender.Send(context.Background(), url+r.Target, harness.Delivery{Header: r.Header, Body: r.Body})
				if !resp.OK() {
					t.Errorf("a copy got %v, want a 2xx", resp)
				}
			})
		}
		copies.Wait()
		return harness.Reply{}
	})
	return relay.URL
}

// A repository is one in Gitea whose pushes go to a change hook.
type repository struct {
	gitea *gitea
	name  string // with its owner
	files int
}

// newRepository creates a repository whose webhook leads to the change hook of the server at url.
func (g *gitea) newRepository(t *testing.T, name, url string) *repository {
	r := &repository{gitea: g, name: giteaUser + "/" + name}
	g.create(t, "/user/repos", fmt.Sprintf(`{"name":%q}`, name))
	g.create(t, "/repos/"+r.name+"/hooks", fmt.Sprintf(
		`{"type":"gitea","active":true,"events":["push"],"config":{"url":%q,"content_type":"json","secret":%q}}`, url+changeHook, harness.Secret))
	return r
}

// push adds a file to the repository, and returns the hash of the commit.
func (r *repository) push(t *testing.T) (commit string) {
	t.Helper()
	r.files++
	var created struct{ Commit struct{ SHA string } }
	// The message keeps the commits of different repositories apart.
	body := fmt.Sprintf(`{"content":"","message":"Add a file to %s"}`, r.name)
	r.gitea.post(t, fmt.Sprintf("/repos/%s/contents/%d.txt", r.name, r.files), body, &created)
	return created.Commit.SHA
}

// A buildbot is a running Buildbot with one worker.
type buildbot struct {
	*testenv.Process
	url string
}

func startBuildbot(t *testing.T) *buildbot {
	path, err := exec.LookPath("buildbot")
	if err != nil {
		t.Fatal("buildbot is not installed; run make long SUITE=gitea")
	}
	dir, port := testenv.Dir(t), testenv.Port(t)
	env := []string{"HOME=" + dir, "PATH=" + os.Getenv("PATH"), fmt.Sprint("PORT=", port), "SECRET=" + harness.Secret}
	create := testenv.UnprivilegedCommand(dir, path, "create-master", dir)
	create.Env = env
	if output, err := create.CombinedOutput(); err != nil {
		t.Fatalf("cannot create Buildbot's database: %v\n%s", err, output)
	}
	config, err := os.ReadFile("testdata/buildbot/master.cfg")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "master.cfg")
	if err := errors.Join(os.WriteFile(file, config, 0o600), testenv.Own(file)); err != nil {
		t.Fatal(err)
	}
	logFile := filepath.Join(dir, "twistd.log")
	t.Cleanup(func() {
		if log, err := os.ReadFile(logFile); err == nil && t.Failed() {
			t.Logf("Buildbot's log:\n%s", log)
		}
	})

	b := &buildbot{url: fmt.Sprintf("http://127.0.0.1:%d", port)}
	b.Process = testenv.Run(t, testenv.Command{
		Name: "buildbot", Path: path, Args: []string{"start", "--nodaemon", dir}, Dir: dir, Env: env, Unprivileged: true,
		Ready: func() error {
			_, err := b.builds()
			return err
		},
	})
	return b
}

// protect starts oncegate with an inbox in front of the change hook.
func (b *buildbot) protect(t *testing.T) *harness.Gate {
	return binary.Serve(t, harness.Config{
		Upstream: b.url,
		Routes:   "\n  gitea: {path: " + changeHook + ", provider: gitea-forgejo, mode: inbox, secrets: " + harness.Secret + "}\n",
	})
}

// builds returns the number of builds that have started, by commit.
func (b *buildbot) builds() (map[string]int, error) {
	resp, err := http.Get(b.url + "/api/v2/builds?property=revision")
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("list the builds: %s", resp.Status)
	}
	var list struct {
		Builds []struct {
			Properties struct{ Revision [2]string } // the value and its source
		}
	}
	if err := json.NewDecoder(resp.Body).Decode(&list); err != nil {
		return nil, fmt.Errorf("list the builds: %w", err)
	}
	counts := map[string]int{}
	for _, build := range list.Builds {
		counts[build.Properties.Revision[0]]++
	}
	return counts, nil
}

// wantBuilds checks the final number of builds of a commit in repo.
func (b *buildbot) wantBuilds(t *testing.T, repo *repository, commit string, want int) {
	t.Helper()
	count := func(commit string) int {
		counts, err := b.builds()
		if err != nil {
			t.Fatal(err)
		}
		return counts[commit]
	}
	testenv.Eventually(t, fmt.Sprintf("the commit has %d builds", want), func() bool { return count(commit) >= want })
	// The worker builds in order, so any further build of the commit comes before that of a later push.
	later := repo.push(t)
	testenv.Eventually(t, "a later push has a build", func() bool { return count(later) > 0 })
	if got := count(commit); got != want {
		t.Errorf("the commit has %d builds, want %d", got, want)
	}
}
