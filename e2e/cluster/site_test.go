package cluster

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// nodePID is the ID of the first process in the node's namespaces.
var nodePID = os.Getenv("CLUSTER_NODE_PID")

const (
	firstSecret  = "whsec_first_of_the_cluster_tests"
	secondSecret = "whsec_second_of_the_cluster_tests"

	appPort, storePort = 5432, 5433
	waitLimit          = 5 * time.Minute
)

// A site is a namespace with a copy of the app, and a directory with its manifests.
type site struct {
	t              *testing.T
	dir, namespace string
	host           string         // replaces shop.example in all files, because the sites share one Traefik
	tools          string         // the IP address of the pod "tools"
	wholeSite      bool           // pages pass through the sidecar too
	replacesNginx  bool           // the sidecar connects to PHP-FPM, so nginx's own pages are not served
	secret         string         // signs the webhooks
	loadInput      io.WriteCloser // the standard input of the running load generator

	events      []string            // the IDs of all events that were sent
	failedPages map[string][]string // by scenario
}

func newSite(t *testing.T) *site {
	t.Helper()
	if nodePID == "" {
		t.Fatal(`no cluster is running; run "make long SUITE=cluster"`)
	}
	s := &site{t: t, dir: t.TempDir(), secret: firstSecret, failedPages: map[string][]string{}}
	s.namespace = strings.ToLower("oncegate-" + filepath.Base(t.Name()) + "-" + rand.Text()[:4])
	for from, to := range map[string]string{"testdata": "", "../../deploy": "oncegate/deploy"} {
		if err := os.CopyFS(filepath.Join(s.dir, to), os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
	}
	kubeconfig, err := os.ReadFile(os.Getenv("KUBECONFIG"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(s.dir+"/kubeconfig", kubeconfig, 0o600); err != nil {
		t.Fatal(err)
	}
	s.host = s.namespace + ".example"
	s.run(`grep -rlF shop.example . | xargs sed -i "s/shop\.example/$HOST/g"
		kubectl config set-context oncegate-test --namespace $NAMESPACE
		kubectl create namespace $NAMESPACE`)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(s.try(`kubectl get pods; kubectl events --types=Warning | tail; kubectl logs tools --tail=10
				kubectl logs -l 'app in (shop,worker)' --all-containers --ignore-errors --prefix`))
		}
		s.run("kubectl delete namespace $NAMESPACE --timeout=5m")
	})
	s.run(`kubectl label namespace $NAMESPACE pod-security.kubernetes.io/{enforce,warn}=restricted
		kubectl wait --for=create --timeout=5m serviceaccount/default`)
	return s
}

// watchLogs fails the test if one of the site's containers reports a panic.
func (s *site) watchLogs() {
	testenv.WatchLogs(s.t, fmt.Sprintf("/proc/%s/root/var/log/pods/%s_*/*/*.log", nodePID, s.namespace))
}

// startDatabases starts PostgreSQL, and creates the app's Secret.
func (s *site) startDatabases() {
	s.t.Helper()
	s.run("kubectl apply -f tools.yaml; kubectl wait --for=condition=Ready --timeout=5m pod/tools")
	s.tools = s.run("kubectl get pod tools -o jsonpath={.status.podIP}")
	s.run("kubectl create secret generic shop --from-literal=DB_{CONNECTION=pgsql,HOST=" + s.tools + ",DATABASE=postgres,USERNAME=postgres}")
}

func (s *site) storeURL(user string) string {
	return fmt.Sprintf("postgres://%s@%s:%d/postgres", user, s.tools, storePort)
}

// createSecrets creates oncegate's Secrets. The sidecar's database user has only the privileges
// that the documentation grants, so a migration must create the tables.
func (s *site) createSecrets() {
	s.t.Helper()
	s.run("kubectl create secret generic oncegate-migrate --from-literal=store=" + s.storeURL("postgres"))
	s.run("kubectl create secret generic oncegate --from-literal=store=" + s.storeURL("oncegate") + " --from-literal={stripe,stripe-old}=" + firstSecret)
	page, err := os.ReadFile("../../docs/guides/stores.md")
	grants := regexp.MustCompile(`(?s)-- PostgreSQL.*?\n(.*?)-- MariaDB`).FindSubmatch(page)
	if grants == nil {
		s.t.Fatalf("the documentation has no GRANT statements (read error: %v)", err)
	}
	s.sql(storePort, "CREATE ROLE oncegate LOGIN; "+string(grants[1]))
}

// command returns a bash command in which kubectl and helm use the site's namespace. Its
// function "node" runs a command on the node, and "outside" runs one as on an operator's machine.
// That machine has no DNS, so it names Traefik as its proxy.
func (s *site) command(script string) *exec.Cmd {
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", `
		node() { nsenter --target "$CLUSTER_NODE_PID" --all "$@"; }
		outside() { HTTP_PROXY=http://10.0.2.15 NO_PROXY= nsenter --target "$CLUSTER_NODE_PID" --net "$@"; }
		export HELM_{CACHE,CONFIG,DATA}_HOME="$PWD/helm"
		`+script)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "KUBECONFIG="+s.dir+"/kubeconfig", "HOST="+s.host, "NAMESPACE="+s.namespace)
	return cmd
}

func (s *site) try(script string) (string, error) {
	out, err := s.command(script).CombinedOutput()
	return string(out), err
}

func (s *site) run(script string) string {
	s.t.Helper()
	out, err := s.try(script)
	if err != nil {
		s.t.Fatalf("%s\n%s%v", script, out, err)
	}
	return out
}

// await repeats a script until its output contains want.
func (s *site) await(script, want string) {
	s.t.Helper()
	for deadline := time.Now().Add(waitLimit); ; time.Sleep(3 * time.Second) {
		out, err := s.try(script)
		if strings.Contains(out, want) {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("%s\nnever printed %q; last output: %s (error: %v)", script, want, out, err)
		}
	}
}

func (s *site) write(name, text string) {
	s.t.Helper()
	name = filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) read(name string) string {
	s.t.Helper()
	text, err := os.ReadFile(filepath.Join(s.dir, name))
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

func (s *site) append(name, text string) {
	s.t.Helper()
	s.write(name, s.read(name)+text)
}

// edit replaces a text that must occur once in the file.
func (s *site) edit(name, from, to string) {
	s.t.Helper()
	text := s.read(name)
	if n := strings.Count(text, from); n != 1 {
		s.t.Fatalf("%s contains %q %d times, want once", name, from, n)
	}
	s.write(name, strings.Replace(text, from, to, 1))
}

func (s *site) sql(port int, statements string) string {
	s.t.Helper()
	return s.run(fmt.Sprintf("kubectl exec tools -- psql -At -p %d -c '%s'", port, statements))
}

func (s *site) pods() []string {
	s.t.Helper()
	return strings.Fields(s.run("kubectl get pods -l app=shop -o name"))
}

const rolloutStatus = "kubectl rollout status --timeout=5m deployment/shop"

// awaitRollout waits until the new pods are ready and the old ones are gone.
func (s *site) awaitRollout() {
	s.t.Helper()
	s.run(rolloutStatus)
	s.await("kubectl get pods -l app=shop -o 'jsonpath=terminating:{.items[*].metadata.deletionTimestamp};'", "terminating:;")
}

func (s *site) setSecret(name, key, value string) {
	s.t.Helper()
	s.run(fmt.Sprintf(`kubectl patch secret %s -p '{"stringData":{%q:%q}}'`, name, key, value))
}

// wantOutput runs a script, which must succeed and print each of the texts.
func (s *site) wantOutput(script string, texts ...string) {
	s.t.Helper()
	out := s.run(script)
	for _, text := range texts {
		if !strings.Contains(out, text) {
			s.t.Errorf("%s\nprinted no %q:\n%s", script, text, out)
		}
	}
}

// wantFailure runs a script, which must fail and print text.
func (s *site) wantFailure(script, text string) {
	s.t.Helper()
	if out, err := s.try(script); err == nil || !strings.Contains(out, text) {
		s.t.Errorf("%s\nended with %v, want a failure with %q:\n%s", script, err, text, out)
	}
}
