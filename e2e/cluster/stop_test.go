package cluster

import (
	"fmt"
	"strings"
)

const worker = "shop/templates/worker.yaml"

// stopDuringOutage deploys a release and then the emergency stop while the store is down. The chart
// has the migration Job, the agent and a queue worker. As with Flux, each deployment must finish, or
// is rolled back.
func stopDuringOutage(s *site) {
	g := &gitTeam{site: s, helmFlags: "--wait --wait-for-jobs --rollback-on-failure"}
	g.createChart()
	g.run("cp worker.yaml " + worker)
	g.commit("Add the worker")
	s.awaitSite()
	g.adoptWithJob()
	const migration = "kubectl get jobs -o jsonpath={.items[*].metadata.uid}"
	firstMigration := s.run(migration)

	s.scenario("agent and worker", withoutInbox, func() {
		s.dispatch("adoption", 10, 1)
		g.addAgent()
		g.addWorker()
		g.commit("Add the agent, and protect the jobs")
		g.wantProtection("adopted")
	})

	s.scenario("stop during an outage", withoutDuplicates, func() {
		s.dispatch("outage", 10, 1)
		s.run(stopStore)
		g.release()
		s.await("kubectl logs deployment/worker -c worker", "taking no jobs: the store is unavailable")
		s.dispatch("waiting", 3, 1)

		g.edit(production, "routeWebhooks: true", "routeWebhooks: false")
		g.edit(production, "protectJobs: true", "protectJobs: false")
		g.commit("Stop in an emergency")
		g.awaitProbe("not from oncegate")
		s.awaitJobs()
	})
	// The store is still down.
	s.wantOneEffectEach()
	s.wantOutput("kubectl get deployment shop worker -o 'jsonpath={..spec.containers[*].image}'", newRelease+" "+newRelease)

	s.run(startStore)
	s.scenario("enforce again", withoutDuplicates, func() {
		s.dispatch("restored", 5, 1)
		g.revert()
		g.awaitProbe("\n0 errors")
	})
	s.scenario("enforced again", withoutInbox, func() { g.wantProtection("enforced") })

	s.scenario("removal with a worker", withoutDuplicates, func() {
		s.dispatch("removal", 10, 1)
		g.edit(production, "routeWebhooks: true", "routeWebhooks: false")
		g.commit("Undo the routing")
		g.awaitProbe("not from oncegate")
		g.edit(production, "  enabled: true\n  env:", "  enabled: false\n  env:")
		g.commit("Remove the sidecar")
		s.await("kubectl get pods -l oncegate=sidecar", "No resources found")
		s.dispatch("removed", 3, 1)
		s.awaitJobs()
	})
	s.wantOneEffectEach()
	if got := s.run(migration); got != firstMigration {
		s.t.Errorf("the migration Job %s became %s, want it to run only once", firstMigration, got)
	}
}

// adoptWithJob enforces the route. The sidecar's database user may not create tables.
func (g *gitTeam) adoptWithJob() {
	g.addTemplates()
	g.run("kubectl delete secret oncegate")
	g.createSecrets()
	g.giveAccess()
	g.append("shop/oncegate.yaml", "store: {migrate: never}\napp_limit: 30s\n")
	g.run("kubectl kustomize migrate >shop/templates/migrate.yaml")
	g.commit("Add the templates, and migrate")

	g.edit(production, "oncegate:\n", "oncegate:\n  enabled: true\n")
	g.append(production, "    ONCEGATE_MODE: enforce\n")
	g.commit("Add the sidecar")
	g.edit(production, "oncegate:\n", "oncegate:\n  routeWebhooks: true\n")
	g.commit("Enforce")
	g.awaitProbe("\n0 errors")
}

func (g *gitTeam) addAgent() {
	const ports = "          ports:\n"
	g.edit(deployment, ports, g.agent+ports)
	g.edit("shop/oncegate.yaml", "    provider: stripe\n", "    provider: stripe\n    agent: track\n")
	g.edit("shop/values.yaml", "\noncegate:\n", "\noncegate:\n  agent: true\n")
}

func (g *gitTeam) addWorker() {
	g.setSecret("oncegate", "workers", "token_of_the_workers_in_the_cluster_tests")
	// With the guide's limit, a job whose claim the outage interrupts would wait for ten minutes.
	g.append("shop/oncegate.yaml", strings.Replace(g.claims, "10m", "1m", 1))
	g.edit(worker, "      labels:\n", g.include("annotations")+"        oncegate/pod: worker\n"+g.include("labels"))
	g.edit(worker, "      containers:\n", g.include("initContainers")+g.include("volumes")+"      containers:\n")
	g.edit(worker, `          command: [php, artisan, "queue:work", --tries=3]`+"\n", g.worker)
	g.edit(production, "oncegate:\n", "oncegate:\n  protectJobs: true\n")
}

// wantProtection checks that the agent is loaded. It also queues each of a few jobs twice, so that
// they have two effects unless the worker claims them.
func (g *gitTeam) wantProtection(name string) {
	g.awaitPods()
	g.await(inSidecar+"oncegate doctor --skip-public", "the agent is loaded and its table exists")
	g.dispatch(name, 3, 2)
	g.awaitJobs()
	g.await(g.operator(g.status), "Duplicates are stopped")
	g.await(g.operator(g.status), "Duplicate jobs are skipped")
}

const newRelease = "registry.example/shop:43"

// release deploys another tag of the app's image.
func (g *gitTeam) release() {
	g.run("node ctr --namespace k8s.io images tag --force registry.example/shop:42 " + newRelease)
	g.edit(production, `tag: "42"`, `tag: "43"`)
	g.commit("Release the shop")
	g.awaitPods()
}

// awaitPods waits until the app's and the worker's old pods are gone.
func (s *site) awaitPods() {
	s.t.Helper()
	s.await("kubectl get pods -o 'jsonpath=terminating:{.items[*].metadata.deletionTimestamp};'", "terminating:;")
}

// dispatch queues count jobs, which become due one after another. Each is delivered copies times.
// Their effects are checked like those of events.
func (s *site) dispatch(name string, count, copies int) {
	s.t.Helper()
	var ids []string
	for i := range count {
		ids = append(ids, fmt.Sprintf("job_%s_%d", name, i))
	}
	s.wantOutput(fmt.Sprintf("kubectl exec tools -- load -url=%s '/dispatch?ids=%s&copies=%d'", s.url(), strings.Join(ids, ","), copies), `"queued"`)
	s.events = append(s.events, ids...)
}

// awaitJobs waits until the app's queue is empty.
func (s *site) awaitJobs() {
	s.t.Helper()
	s.await("kubectl exec tools -- psql -c 'SELECT id FROM jobs'", "(0 rows)")
}
