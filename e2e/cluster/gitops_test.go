package cluster

import (
	"regexp"
	"slices"
	"strings"
)

// A gitTeam changes a site only by committing to its chart, and never runs "kubectl exec". It has
// the guide's commands for such a team.
type gitTeam struct {
	*site
	checkChart, status, show, markDone string
	// These are the guide's lines for a pod, the container that runs PHP, a worker's container and oncegate.yaml.
	includes, agent, worker, claims string

	helmFlags string
}

const adminToken = "token_of_alice_in_the_cluster_tests"

// guideByChart takes the chart of "helm create" from adoption to removal. Each event is always sent
// twice. "helm upgrade" stands in for Argo CD or Flux.
func guideByChart(s *site) {
	g := &gitTeam{site: s}
	g.createChart()
	s.awaitRollout()
	s.awaitSite()
	alone := s.pages()

	s.scenario("adoption", withoutInbox, g.adopt)
	s.wantRepeatsButNoLoss()
	s.wantPages("while enforcing", alone)

	s.scenario("enforced", withoutInbox, func() {
		g.upgradeAndRevert()
		g.resendEvent()
		g.resolveHeldEvent()
	})
	s.wantOneEffectEach()
	s.wantOutput(g.operator("oncegate events list --status running,unknown,held,failed --admin "+s.adminURL()), "no events")
	s.events = nil

	s.scenario("removal", withoutInbox, g.remove)
	s.wantRepeatsButNoLoss()
	s.wantOutput("kubectl get pods -l oncegate=sidecar", "No resources found")
	s.wantFailure("kubectl get service shop-webhooks", "not found")
	s.wantPages("after the removal", alone)
}

// createChart deploys the app without oncegate.
func (g *gitTeam) createChart() {
	var hook string
	g.readBlocks("yaml", "Before you start", &hook)
	g.run(`rm -r shop
		helm create shop
		git init --quiet
		git config user.name shop
		git config user.email shop@example.com`)
	const pod, container = "\n    spec:\n", "          ports:\n"
	g.edit(deployment, pod, pod+"      terminationGracePeriodSeconds: 80\n      hostAliases: [{ip: 10.0.2.15, hostnames: ["+g.host+"]}]\n")
	g.edit(deployment, container, `          command: [sh, -ec, "php-fpm -c /etc/php.ini --fpm-config /etc/php-fpm.conf; exec nginx -e stderr"]
          envFrom: [{secretRef: {name: shop}}]
          `+hook+container)
	g.commit("Add the shop")
}

const (
	deployment = "shop/templates/deployment.yaml"
	production = "production.yaml"
)

func (g *gitTeam) commit(subject string) {
	g.t.Helper()
	g.run("git add shop production.yaml; git commit --quiet -m '" + subject + "'")
	g.sync()
}

func (g *gitTeam) revert() {
	g.t.Helper()
	g.run("git revert --no-edit HEAD")
	g.sync()
}

// sync runs the guide's check, as CI would, and deploys the chart. The check must print no warning.
func (g *gitTeam) sync() {
	g.t.Helper()
	if g.checkChart != "" {
		g.wantOutput(g.checkChart, ", 0 warnings")
	}
	g.run("helm upgrade --install shop ./shop -f production.yaml " + g.helmFlags)
}

// operator returns a script that runs an oncegate command on a machine outside the cluster.
func (g *gitTeam) operator(command string) string {
	return "export ONCEGATE_ADMIN_TOKEN=" + adminToken + " STRIPE_WEBHOOK_SECRET=" + firstSecret + "\noutside " + command
}

// awaitProbe repeats the reference's check of the routing until it prints want.
func (g *gitTeam) awaitProbe(want string) {
	g.t.Helper()
	const exportValues = `export $(sed -nE 's/^ +(ONCEGATE_\w+): /\1=/p' production.yaml); `
	g.await(exportValues+checkPublic+" --config shop/oncegate.yaml", want)
}

// addTemplates makes the guide's changes to the chart.
func (g *gitTeam) addTemplates() {
	var createSecret, writeConfig, copyFiles, values, service, path string
	g.readSection("Before you start", &createSecret, &writeConfig)
	g.readSection("Your own chart", &copyFiles, &g.checkChart)
	g.readBlocks("yaml", "Your own chart", &values, &g.includes, &service, &path, &g.agent, &g.claims, &g.worker)
	g.run(createSecret + writeConfig + copyFiles)
	g.append(production, values+"    ONCEGATE_TERMINATION_GRACE_PERIOD: 80s\n    ONCEGATE_DRAIN_TIMEOUT: 25s\n")

	for field, value := range map[string]string{"annotations": "podAnnotations", "volumes": "volumes"} {
		with := "      {{- with .Values." + value + " }}\n"
		g.edit(deployment, with+"      "+field+":\n", g.include(field)+with)
	}
	g.edit(deployment, "      labels:\n", g.include("labels"))
	g.edit(deployment, "      containers:\n", g.include("initContainers")+"      containers:\n")
	g.write("shop/templates/webhooks.yaml", service)
	g.edit("shop/templates/ingress.yaml", "        paths:\n", "        paths:\n"+path)
}

// include returns the guide's lines for a field of the pod.
func (g *gitTeam) include(field string) string {
	return regexp.MustCompile(`(?m)^ +` + field + `:\n.*\n`).FindString(g.includes)
}

// giveAccess follows the guide's section on operating without exec.
func (g *gitTeam) giveAccess() {
	var settings string
	g.readBlocks("yaml", "Operate without exec", &settings)
	g.readSection("Operate without exec", &g.status, &g.show, &g.markDone)
	g.setSecret("oncegate", "alice", adminToken)
	g.setSecret("oncegate", "notify", "http://"+g.tools+":8000")
	g.append("shop/oncegate.yaml", settings)
	g.run(`cp oncegate/deploy/k8s/admin/service.yaml shop/templates/admin.yaml
		kubectl create ingress admin --rule="admin.$HOST/*=oncegate-admin:http" --dry-run=client -o yaml >shop/templates/admin-ingress.yaml`)
}

func (g *gitTeam) adopt() {
	g.addTemplates()
	g.giveAccess()
	g.append("shop/oncegate.yaml", "on_unknown: hold\napp_limit: 30s\n")
	g.withoutRollout(func() { g.commit("Add the templates") })

	g.edit(production, "oncegate:\n", "oncegate:\n  enabled: true\n")
	g.commit("Add the sidecar")
	g.awaitRollout()
	g.awaitProbe("not from oncegate")

	g.edit(production, "oncegate:\n", "oncegate:\n  routeWebhooks: true\n")
	g.withoutRollout(func() { g.commit("Observe") })
	g.awaitProbe("\n0 errors")
	g.await(g.operator(g.status), "ready to enforce")

	g.append(production, "    ONCEGATE_MODE: enforce\n")
	g.commit("Enforce")
	g.awaitRollout()
	g.await(g.operator(g.status), "protected")
}

// upgradeAndRevert rolls out another tag of the same image. The new sidecars also run as the pod's
// user, as on OpenShift.
func (g *gitTeam) upgradeAndRevert() {
	const images = "kubectl get pods -l app=shop -o 'jsonpath={..spec.initContainers[*].image}'"
	const before, after = "registry.example/oncegate:0.1.0", "registry.example/oncegate:0.1.1"
	g.run("node ctr --namespace k8s.io images tag --force " + before + " " + after)

	g.edit(production, "oncegate:\n", "oncegate:\n  image: "+after+"\n  securityContext: "+withoutUser+"\n")
	g.commit("Upgrade")
	g.awaitRollout()
	g.wantOutput(images, after+" "+after)

	g.revert()
	g.awaitRollout()
	g.wantOutput(images, before+" "+before)
}

// send returns a script that delivers an event as its provider does.
func (g *gitTeam) send(flags string) string {
	return g.operator("oncegate send --provider stripe --url " + g.url() + "/stripe/webhook " + flags)
}

func (g *gitTeam) resendEvent() {
	const id = "evt_1NxV" // the guide's
	g.run(g.send("--event " + id + " --count 2"))
	g.events = append(g.events, id)
	g.await(g.operator(g.show), "replay")
	g.wantOutput(g.operator(g.show), "ran this event once")
}

// resolveHeldEvent sends an event that takes longer than app_limit, and marks it as done.
func (g *gitTeam) resolveHeldEvent() {
	const id = "evt_slow"
	g.write("slow.json", `{"id":"`+id+`","object":"event","type":"invoice.paid","seconds":32}`)
	send := g.send("--body slow.json")
	g.events = append(g.events, id)
	g.await(send, "held")
	g.run(g.operator(strings.Replace(g.markDone, "evt_1NxV", id, 1)))
	g.run(send)
}

// remove stops as in an emergency, reverts that, and then removes oncegate.
func (g *gitTeam) remove() {
	stop := func() {
		g.edit(production, "routeWebhooks: true", "routeWebhooks: false")
		g.commit("Undo the routing")
		g.awaitProbe("not from oncegate")
	}
	g.withoutRollout(func() {
		stop()
		g.revert()
		g.awaitProbe("\n0 errors")
		stop()
	})
	g.edit(production, "  enabled: true\n  env:", "  enabled: false\n  env:")
	g.commit("Remove the sidecar")
	g.awaitRollout()
}

// withoutRollout checks that do replaces no pod.
func (s *site) withoutRollout(do func()) {
	s.t.Helper()
	before := s.pods()
	do()
	s.awaitRollout()
	if after := s.pods(); !slices.Equal(after, before) {
		s.t.Errorf("the pods %s became %s", before, after)
	}
}
