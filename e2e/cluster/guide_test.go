package cluster

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A guide contains the commands of the main setup in docs/guides/kubernetes.md, in their order.
type guide struct {
	createSecret, writeConfig, writeScript string
	deploy, check, status                  string
	addChannel, enforce, confirm           string
	undoRouting, remove                    string
}

func (s *site) readGuide() (g guide) {
	s.readSection("Before you start", &g.createSecret, &g.writeConfig)
	s.readSection("Deploy with inject", &g.writeScript, &g.deploy, &g.check, &g.status,
		&g.addChannel, &g.enforce, &g.confirm, &g.undoRouting, &g.remove)
	return g
}

// readSection sets steps to the blocks of commands in a section of the guide, with the site's
// addresses and secrets.
func (s *site) readSection(heading string, steps ...*string) {
	s.readBlocks("sh", heading, steps...)
}

// readBlocks is like readSection, for the blocks in any language.
func (s *site) readBlocks(language, heading string, steps ...*string) {
	page, err := os.ReadFile("../../docs/guides/kubernetes.md")
	if err != nil {
		s.t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	section = strings.NewReplacer(
		"whsec_...", firstSecret,
		"postgres://oncegate:PASSWORD@postgres.example/oncegate", s.storeURL("postgres"),
		"https://shop.example", s.url(),
		"--admin https://oncegate.corp.example", "--admin "+s.adminURL(),
		"https://oncegate.corp.example", "https://admin."+s.host,
		"https://hooks.slack.com/services/...", "http://"+s.tools+":8000",
		"\noncegate doctor", "\noutside oncegate doctor",
	).Replace(section)
	blocks := regexp.MustCompile("(?ms)^```"+language+"\n(.*?)^```").FindAllStringSubmatch(section, -1)
	if len(blocks) != len(steps) {
		s.t.Fatalf("the guide's section %q has %d blocks of %s, want %d", heading, len(blocks), language, len(steps))
	}
	for i, step := range steps {
		*step = blocks[i][1]
	}
}

// guideByIngress follows the guide on a site whose PHP-FPM pool has an open_basedir. The site
// switches to server-side apply on the way.
func guideByIngress(s *site) {
	const basedir = "/app:/usr/share/php:/tmp"
	s.setSecret("shop", "OPEN_BASEDIR", basedir)
	g, alone := s.installByGuide()
	s.countDuplicates()
	s.switchToServerSideApply(&g)
	s.enforceByGuide(g)

	s.scenario("agent that breaks pages", withoutInbox, func() {
		old := s.pods()
		s.loadAgent()
		s.await("kubectl logs -l app=shop -c oncegate --ignore-errors", "if you set open_basedir")
		s.wantOutput(`kubectl get pods -l app=shop -o 'jsonpath={..initContainerStatuses[?(@.name=="oncegate")].ready}'`, "false")
		s.wantOutput("kubectl get "+strings.Join(old, " ")+" -o 'jsonpath={..conditions[?(@.type==\"Ready\")].status}'", "True True")
		s.setSecret("shop", "OPEN_BASEDIR", basedir+":/oncegate")
		s.rollOut(1)
	})
	s.replacePodsDuringOutage()
	s.removeByGuide(g, alone)
}

// guideByHTTPRoute follows the guide on a site that has a NetworkPolicy.
func guideByHTTPRoute(s *site) {
	s.run(`sed -i '/^resources:/s/]/, httproute.yaml]/' shop/kustomization.yaml
		echo '- patch: "{$patch: delete, apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shop}}"' >>shop/kustomization.yaml`)
	g, alone := s.installByGuide()
	s.blockTheSidecar(g)
	s.enforceByGuide(g)
	s.scenario("agent", withoutInbox, func() {
		s.loadAgent()
		s.awaitRollout()
	})
	s.useWrongStoreURL()
	s.replacePodsDuringOutage()
	s.removeByGuide(g, alone)
}

// installByGuide starts the app, and follows the guide until oncegate observes. It also returns the
// app's pages from before that.
func (s *site) installByGuide() (g guide, alone string) {
	g = s.readGuide()
	s.run("kubectl apply -k shop")
	s.awaitRollout()
	s.awaitSite()
	alone = s.pages()

	s.run(g.createSecret + g.writeConfig + g.writeScript)
	// The default limit would delay the events of replaced pods by minutes.
	s.run("sed -i '/^mode:/a app_limit: 30s' oncegate.yaml")
	s.wantFailure(checkPublic, "not from oncegate")
	s.deployAgainstQuota(g)
	s.scenario("add", withoutDuplicates, func() {
		s.t.Log(s.run(g.deploy))
		s.awaitRouting()
		s.awaitRollout()
		s.run(g.check)
	})
	s.await(g.status, "ready to enforce")
	s.wantPages("while observing", alone)
	return g, alone
}

// deployAgainstQuota tries the first deployment while a quota blocks the new pods. The commands
// must fail, and the app must keep receiving its webhooks.
func (s *site) deployAgainstQuota(g guide) {
	s.run(`kubectl create quota cpu --hard=limits.cpu=100
		kubectl wait --for=jsonpath={.status.hard} --timeout=5m quota/cpu
		kubectl patch deployment shop -p '{"spec":{"progressDeadlineSeconds":15}}'`)
	s.scenario("quota", withoutDuplicates, func() {
		// A reader's shell continues after a failed command.
		s.wantFailure("set +e +o pipefail\n"+g.deploy, "exceeded its progress deadline")
		s.wantOutput("kubectl events --types=Warning", "must specify limits.cpu")
	})
	s.run(`kubectl patch deployment shop -p '{"spec":{"progressDeadlineSeconds":null}}'
		kubectl apply -k shop
		kubectl delete quota cpu`)
	s.await(rolloutStatus, "successfully rolled out")
}

// switchToServerSideApply changes the deployment script and the guide's removal step, as the guide
// describes. The switch must cause no conflict.
func (s *site) switchToServerSideApply(g *guide) {
	s.run(`sed -i 's/kubectl apply/& --server-side/' deploy.sh
		sh deploy.sh`)
	g.remove = strings.Replace(g.remove, "kubectl apply", "kubectl apply --server-side", 1)
}

func (s *site) enforceByGuide(g guide) {
	s.scenario("enforce", withoutDuplicates, func() {
		s.run(g.addChannel + g.enforce)
		s.awaitRollout()
		s.wantOutput(g.confirm, "fresh", "replay")
	})
}

func (s *site) removeByGuide(g guide, alone string) {
	s.wantPages("with the agent", alone)
	s.drain()
	s.scenario("remove", withoutDuplicates, func() {
		s.run(g.undoRouting)
		s.awaitNoRouting()
		s.run(g.remove)
		s.awaitRollout()
	})
	s.wantOutput("kubectl get pods -l oncegate=sidecar", "No resources found")
	s.wantPages("after the removal", alone)
	s.wantOneEffectEach()
}

// loadAgent starts a rollout with the PHP agent, as the reference describes.
func (s *site) loadAgent() {
	s.run(`sed -i '/provider: stripe/a\    agent: track' oncegate.yaml
		sed -i 's/--workload shop/& --php-container php-fpm/' deploy.sh
		sh deploy.sh`)
}

// countDuplicates sends each event twice while oncegate observes. Traefik sends the copies to
// either pod.
func (s *site) countDuplicates() {
	const duplicates = "oncegate_duplicates_total"
	before, sent := s.metric(duplicates), len(s.events)
	s.scenario("observe", withoutInbox, func() { time.Sleep(15 * time.Second) })
	want := before + len(s.events) - sent
	s.events = s.events[:sent] // these events took effect twice
	s.awaitMetric(duplicates, func(n int) bool { return n == want })
}

// metric returns the sum of the pods' values of a metric that has one series.
func (s *site) metric(name string) (sum int) {
	series := regexp.MustCompile(`(?m)^` + name + `\S* (\d+)$`)
	for _, pod := range s.pods() {
		metrics := s.run("kubectl get --raw /api/v1/namespaces/$NAMESPACE/pods/" + strings.TrimPrefix(pod, "pod/") + ":9180/proxy/metrics")
		if match := series.FindStringSubmatch(metrics); match != nil {
			n, _ := strconv.Atoi(match[1]) // only digits match
			sum += n
		}
	}
	return sum
}

func (s *site) awaitMetric(name string, wanted func(int) bool) {
	s.t.Helper()
	for deadline := time.Now().Add(time.Minute); !wanted(s.metric(name)); time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			s.t.Fatalf("%s stays at %d", name, s.metric(name))
		}
	}
}

// blockTheSidecar applies a NetworkPolicy that inject has not seen, and then recovers as the guide
// describes.
func (s *site) blockTheSidecar(g guide) {
	// The node does not enforce policies. A firewall rule drops Traefik's connections to the sidecars
	// until the policy lists their port.
	const openPort = `for ip in $(kubectl get pods -l app=shop -o jsonpath={..podIP}); do
		node iptables -D OUTPUT -d $ip -p tcp --dport 9179 -j DROP
	done`
	closePort := strings.Replace(openPort, "-D", "-I", 1)
	const policyPorts = "kubectl get networkpolicy shop -o jsonpath={..port}"

	s.scenario("blocked port", pagesOnly, func() {
		s.run("kubectl apply -f shop/policy.yaml\n" + closePort)
		s.wantFailure(g.check, "admits port 9179")
		s.wantFailure(inSidecar+"oncegate doctor", "admits port 9179")
		s.run(g.undoRouting)
		s.awaitNoRouting()

		s.run("sed -i '/^resources:/s/]/, policy.yaml]/' shop/kustomization.yaml\n" + g.deploy)
		s.wantOutput(policyPorts, "8080", "9179")
		s.run(openPort)
		s.awaitRouting()
		s.run(inSidecar + "oncegate doctor")
	})
}

// replacePodsDuringOutage replaces every pod while the store is down, and some have outcomes that
// they could not save. The agent must settle those events without an operator.
func (s *site) replacePodsDuringOutage() {
	s.await(inSidecar+"oncegate doctor --skip-public", "the agent is loaded and its table exists")
	s.scenario("replaced during an outage", withoutInbox, func() {
		s.await(inSidecar+"oncegate events list --status running", "evt_replaced")
		s.run(stopStore)
		s.awaitMetric("oncegate_journal_depth", func(n int) bool { return n > 0 })
		s.rollOut(1)
		s.run(startStore)
	})
	s.await(inSidecar+"oncegate events list --status running,unknown", "no events")
	s.drain()
}

// useWrongStoreURL checks that this mistake, which does not stop a rollout, is reported. It must
// precede any outage, which causes the same notification.
func (s *site) useWrongStoreURL() {
	s.scenario("wrong store URL", withoutInbox, func() {
		s.setSecret("oncegate", "store", s.storeURL("nobody"))
		s.rollOut(1)
		s.wantFailure(inSidecar+"oncegate doctor --skip-public", "nobody")
		s.await("kubectl logs tools", "The store is unreachable")
		s.setSecret("oncegate", "store", s.storeURL("postgres"))
		s.rollOut(1)
	})
}
