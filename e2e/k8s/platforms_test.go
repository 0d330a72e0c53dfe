package k8s

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// visitor is the address of a client on the internet.
const visitor = "203.0.113.7"

// A host is a laptop or a pod. It has its own network and home
// directory, and runs commands in the folder of a Laravel shop.
type host struct {
	*pod
	shop *harness.Shop
	home string
	env  []string
}

// newProject returns a shop with a .env file.
func newProject(t *testing.T, appEnv string) *harness.Shop {
	shop := harness.NewShop(t, harness.ShopOptions{Work: time.Millisecond, Children: 1, Overlay: "testdata/project"})
	dotenv := "APP_ENV=" + appEnv + "\n"
	for name, value := range shop.Env() {
		dotenv += name + "=" + value + "\n"
	}
	writeFiles(t, shop.Root, map[string]string{".env": dotenv})
	return shop
}

func newHost(t *testing.T, shop *harness.Shop, env ...string) *host {
	h := &host{pod: newPod(t), shop: shop, home: testenv.Dir(t)}
	path := strings.Join([]string{filepath.Dir(static(t)), shop.Root, os.Getenv("PATH"), "/usr/sbin"}, ":")
	h.env = append([]string{"HOME=" + h.home, "TMPDIR=" + h.home, "PATH=" + path}, env...)
	h.run(t, "chmod +x start; ip address add "+visitor+" dev lo")
	return h
}

func (h *host) bash(script string) []string {
	return []string{"--net=" + h.network(), "bash", "-ec", script}
}

// run runs a script and returns its output.
func (h *host) run(t *testing.T, script string) string {
	t.Helper()
	out, err := h.try(script)
	if err != nil {
		t.Fatalf("the script failed:\n%s\n%s%v", script, out, err)
	}
	return out
}

func (h *host) try(script string) (string, error) {
	cmd := exec.Command("nsenter", h.bash(script)...)
	cmd.Dir = h.shop.Root
	cmd.Env = h.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// serve starts a command and waits until the shop's home page works at address.
func (h *host) serve(t *testing.T, command, address string) *testenv.Process {
	t.Helper()
	return testenv.Run(t, testenv.Command{
		Name: command, Path: lookPath(t, "nsenter"), Args: h.bash("exec " + command), Dir: h.shop.Root, Env: h.env, FailOnCrash: true,
		DeathSignal: syscall.SIGTERM,
		Ready: func() error {
			_, err := h.try("curl --fail http://" + address)
			return err
		},
	})
}

// wantVisitorSeen checks that Laravel sees the visitor's address, and that a page for local
// clients stays closed. curl is the command that sends the visitor's requests.
func (h *host) wantVisitorSeen(t *testing.T, curl, address string) {
	t.Helper()
	if got := h.run(t, curl+" --silent http://"+address+"/address"); got != visitor {
		t.Errorf("Laravel sees the address %q, want %s", got, visitor)
	}
	wantTexts(t, h.run(t, curl+" --silent http://"+address+"/local"), "403 Forbidden")
}

const (
	directVisitor  = "curl --interface " + visitor + " -H 'X-Forwarded-For: 127.0.0.1'"
	proxiedVisitor = "curl --interface 10.0.0.9 -H 'X-Forwarded-For: " + visitor + "'"
)

// deliver sends the provider's event number n to address, and checks the result.
func (h *host) deliver(t *testing.T, address string, n int, want string) {
	t.Helper()
	got := harness.NewSenderOver(h.client()).Send(t.Context(), "http://"+address+harness.WebhookPath, harness.NewEvent(n).Delivery())
	if !got.OK() || got.Result() != want {
		t.Fatalf("event %d: got %v, want %s", n, got, want)
	}
}

// finishGuide runs a guide's last commands. They must stop a duplicate and open the dashboard.
// The route must count as protected only after the provider has delivered an event to address.
func (h *host) finishGuide(t *testing.T, commands, address string) {
	t.Helper()
	const protected = "1 protected"
	out := h.run(t, commands)
	wantTexts(t, out, "fresh", "replay")
	if n := h.shop.Payments(t); n != 1 || strings.Contains(out, protected) {
		t.Errorf("want one payment and an unconfirmed route, got %d payments and:\n%s", n, out)
	}

	browser := h.client()
	browser.Jar, _ = cookiejar.New(nil)
	link := strings.TrimSpace(out[strings.LastIndex(out, "http://"):])
	page, err := browser.Get(link)
	if err != nil {
		t.Fatal(err)
	}
	defer page.Body.Close()
	if body, _ := io.ReadAll(page.Body); page.StatusCode != http.StatusOK || !strings.Contains(string(body), "stripe") {
		t.Errorf("the dashboard returned %s: %s", page.Status, body)
	}

	h.deliver(t, address, 1, "fresh")
	status := regexp.MustCompile(`.* status`).FindString(commands)
	testenv.Eventually(t, "the route is protected", func() bool { return strings.Contains(h.run(t, status), protected) })
}

func wantTexts(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("%q is missing from:\n%s", text, got)
		}
	}
}

// codeBlocks returns the code blocks of a page by language.
func codeBlocks(t *testing.T, page string) map[string][]string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	blocks := map[string][]string{}
	for _, m := range regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```").FindAllStringSubmatch(string(text), -1) {
		blocks[m[1]] = append(blocks[m[1]], m[2])
	}
	return blocks
}

func TestLaptopGuide(t *testing.T) {
	t.Parallel()
	steps := codeBlocks(t, "docs/guides/laptop.md")["sh"]
	const address = "127.0.0.1:8080"
	// Both projects share a home directory, and each must run the provider's first event.
	home := testenv.Dir(t)
	for range 2 {
		h := newHost(t, newProject(t, "local"), append(testenv.AcceptEphemeral(""), "HOME="+home)...)
		h.run(t, "chown $(id -u) .")                         // a developer owns the project's folder
		h.serve(t, "timeout 1h "+steps[0], "127.0.0.1:8000") // timeout passes signals to the child processes
		h.serve(t, steps[1], address)
		h.finishGuide(t, steps[2], address)
		h.run(t, "oncegate doctor")
	}
}

const localStore = "postgres://oncegate:PASSWORD@127.0.0.1/oncegate"

func TestSidecarKeepsTheWebServersAddressRules(t *testing.T) {
	t.Parallel()
	h := newHost(t, newProject(t, "production"), "SITE=listen 127.0.0.1:8080; set_real_ip_from 10.0.0.0/8; real_ip_header X-Forwarded-For;")
	h.run(t, "ip address add 10.0.0.9 dev lo")
	h.serve(t, "./start", "127.0.0.1:8080")
	h.relay(t, "127.0.0.1:5432", postgres(t))
	m := mustBuild(t, examples+"laravel/postgres")
	h.start(t, m, m.Workloads[0].Template, map[string]string{"stripe": harness.Secret, "store": localStore})

	for name, port := range map[string]int{"alone": 8080, "with the sidecar": 9179} {
		t.Run(name, func(t *testing.T) {
			h.wantVisitorSeen(t, proxiedVisitor, fmt.Sprint("127.0.0.1:", port))
			h.wantVisitorSeen(t, directVisitor, fmt.Sprint("127.0.0.1:", port))
		})
	}
	if h.inside(func() error { return checkDial(net.JoinHostPort(podIP, "8080")) }) == nil {
		t.Error("the app's port is open on the pod's address")
	}
}
