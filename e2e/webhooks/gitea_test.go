//go:build gitea

package webhooks

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// TestGitea checks the preset gitea-forgejo against the deliveries of a real Gitea, which must be
// in the PATH. "make long SUITE=gitea" downloads it.
func TestGitea(t *testing.T) {
	g := startGitea(t)
	for _, format := range []string{"json", "form"} {
		t.Run(format, func(t *testing.T) {
			h := g.newHook(t, format, format, harness.Secret)
			h.openIssue(t, "Zoë & co: 100% + more")
			h.await(t, "fresh", 1)
			first := h.app.Requests()[0]

			h.resendCopy(t, first)
			h.wantRuns(t, "after a copy of the delivery", 1)

			h.openIssue(t, "another issue")
			h.await(t, "fresh", 2)
			h.wantRuns(t, "after another event", 2)

			// The preset's notes and "oncegate status" tell users about this limit.
			h.redeliver(t, first)
			h.await(t, "fresh", 3)
			h.wantRuns(t, "after Redeliver, which has a new ID", 3)
		})
	}
	t.Run("wrong secret", func(t *testing.T) {
		h := g.newHook(t, "forged", "json", "guessed")
		h.openIssue(t, "an issue")
		h.await(t, "unverified", 1)
		h.wantRuns(t, "after a wrong signature", 0)
	})
}

const giteaUser, giteaPassword = "shop", "password-of-the-shop"

// A gitea is a running server, and a browser that is signed in to it.
type gitea struct {
	*testenv.Process
	url     string
	browser *http.Client
}

func startGitea(t *testing.T) *gitea {
	path, err := exec.LookPath("gitea")
	if err != nil {
		t.Fatal("gitea is not installed; run make long SUITE=gitea")
	}
	dir, port := testenv.Dir(t), testenv.Port(t)
	config := fmt.Sprintf(`WORK_PATH = %s
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = %d
ROOT_URL = http://127.0.0.1:%[2]d/
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
[webhook]
ALLOWED_HOST_LIST = loopback
DELIVER_TIMEOUT = 60
[cron.update_checker]
ENABLED = false
`, dir, port)
	file := dir + "/app.ini"
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := testenv.Own(file); err != nil {
		t.Fatal(err)
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	g := &gitea{url: fmt.Sprintf("http://127.0.0.1:%d", port), browser: &http.Client{Jar: jar}}
	env := []string{"HOME=" + dir, "PATH=" + os.Getenv("PATH")}
	g.Process = testenv.Run(t, testenv.Command{
		Name: "gitea", Path: path, Args: []string{"--config", file, "web"}, Dir: dir, Env: env, Unprivileged: true,
		Ready: func() error {
			resp, err := g.browser.Get(g.url + "/user/login")
			if err != nil {
				return err
			}
			return resp.Body.Close()
		},
	})

	addUser := testenv.UnprivilegedCommand(dir, path, "--config", file, "admin", "user", "create",
		"--username", giteaUser, "--password", giteaPassword, "--email", "shop@example.com", "--must-change-password=false")
	addUser.Env = env
	if output, err := addUser.CombinedOutput(); err != nil {
		t.Fatalf("cannot add a user: %v\n%s", err, output)
	}
	g.submit(t, "/user/login", url.Values{"user_name": {giteaUser}, "password": {giteaPassword}})
	return g
}

// submit posts a form of Gitea's website.
func (g *gitea) submit(t *testing.T, path string, form url.Values) {
	t.Helper()
	site, err := url.Parse(g.url)
	if err != nil {
		t.Fatal(err)
	}
	for _, cookie := range g.browser.Jar.Cookies(site) {
		if cookie.Name == "_csrf" {
			form.Set("_csrf", cookie.Value)
		}
	}
	resp, err := g.browser.PostForm(g.url+path, form)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("POST %s: status = %d, want 200", path, resp.StatusCode)
	}
}

// create posts JSON to Gitea's API, and returns the ID of the new object.
func (g *gitea) create(t *testing.T, path, body string) (id int) {
	t.Helper()
	var created struct{ ID int }
	g.post(t, path, body, &created)
	return created.ID
}

// post posts JSON to Gitea's API, and decodes the new object into created.
func (g *gitea) post(t *testing.T, path, body string, created any) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, g.url+"/api/v1"+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.SetBasicAuth(giteaUser, giteaPassword)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusCreated {
		t.Fatalf("POST %s: status = %d, want 201", path, resp.StatusCode)
	}
	if err := json.NewDecoder(resp.Body).Decode(created); err != nil {
		t.Fatal(err)
	}
}

// A giteaHook is a repository whose webhook leads through oncegate to an app.
type giteaHook struct {
	gitea *gitea
	repo  string // with its owner
	id    int
	gate  *harness.Gate
	app   *harness.App
}

// newHook creates a repository whose webhook sends issues as "json" or "form", signed with secret.
func (g *gitea) newHook(t *testing.T, repo, format, secret string) *giteaHook {
	h := &giteaHook{gitea: g, repo: giteaUser + "/" + repo}
	h.app = harness.NewApp(t, testenv.Port(t), func(*harness.Request) harness.Reply { return harness.Reply{} })
	h.gate = binary.Serve(t, harness.Config{
		Upstream: h.app.URL,
		Routes:   "\n  gitea: {path: /gitea, provider: gitea-forgejo, secrets: " + harness.Secret + "}\n",
	})
	g.create(t, "/user/repos", fmt.Sprintf(`{"name":%q}`, repo))
	h.id = g.create(t, "/repos/"+h.repo+"/hooks", fmt.Sprintf(
		`{"type":"gitea","active":true,"events":["issues"],"config":{"url":"%s/gitea","content_type":%q,"secret":%q}}`, h.gate.URL, format, secret))
	return h
}

func (h *giteaHook) openIssue(t *testing.T, title string) {
	t.Helper()
	h.gitea.create(t, "/repos/"+h.repo+"/issues", fmt.Sprintf(`{"title":%q}`, title))
}

// redeliver presses the Redeliver button of a delivery.
func (h *giteaHook) redeliver(t *testing.T, r *harness.Request) {
	t.Helper()
	h.gitea.submit(t, fmt.Sprintf("/%s/settings/hooks/%d/replay/%s", h.repo, h.id, r.Header.Get("X-Gitea-Delivery")), url.Values{})
}

// resendCopy sends a delivery again with its own ID, as a proxy that retries would.
func (h *giteaHook) resendCopy(t *testing.T, r *harness.Request) {
	t.Helper()
	again := harness.Delivery{Header: http.Header{}, Body: r.Body}
	for name, values := range r.Header {
		if !strings.HasPrefix(name, "Oncegate-") {
			again.Header[name] = values
		}
	}
	harness.WantSuccess(t, harness.NewSender().Send(t.Context(), h.gate.URL+"/gitea", again), "replay")
}

// await waits until oncegate has finished n deliveries with a result.
func (h *giteaHook) await(t *testing.T, result string, n float64) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("%v deliveries are %s", n, result), func() bool {
		return h.gate.Metric(t, "oncegate_deliveries_total", "result="+result) >= n
	})
}

func (h *giteaHook) wantRuns(t *testing.T, when string, want int) {
	t.Helper()
	if got := len(h.app.Requests()); got != want {
		t.Errorf("%s, the handler has run %d times, want %d", when, got, want)
	}
}
