package containers

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"oncegate/e2e/harness"
)

// readFrameworksGuide returns the code blocks in one section of docs/guides/other-frameworks.md.
func readFrameworksGuide(t *testing.T, heading string) map[string][]string {
	t.Helper()
	return readSection(t, "other-frameworks.md", heading)
}

// configureExpress writes the guide's oncegate.yaml with the given upstream. It returns the
// variable for notifications, as NAME=VALUE.
func (s *site) configureExpress(t *testing.T, upstream string) string {
	const notify = "ONCEGATE_NOTIFY=https://hooks.slack.com/services/T000/B000/XXXX\n"
	variable, config, _ := strings.Cut(s.notifications(t, notify+readFrameworksGuide(t, "1. Configure")["yaml"][0]), "\n")
	s.add(t, "oncegate.yaml", config)
	s.replace(t, "oncegate.yaml", "http://127.0.0.1:8000", upstream)
	return variable
}

// adviceAboutPHP matches a line that makes no sense to the operator of a Node app.
var adviceAboutPHP = regexp.MustCompile(`(?im)^.*(\bphp\b|laravel|\bagent\b).*$`)

// observeAndEnforce follows the guide from step 3. operate turns the guide's commands into a script
// for this site, and apply puts a changed oncegate.yaml into effect.
func (s *site) observeAndEnforce(t *testing.T, operate func(commands string) string, apply func()) {
	s.waitForGate(t)
	s.wantSamePages(t, allPages)
	s.wantRuns(t, 2)
	check := operate(readFrameworksGuide(t, "3. Observe")["sh"][0])
	s.waitFor(t, check, readyToEnforce)
	printed := s.run(t, check)

	s.replace(t, "oncegate.yaml", "mode: observe", "mode: enforce")
	apply()
	s.waitForGate(t)
	s.wantSamePages(t, allPages)
	trial := s.run(t, operate(readFrameworksGuide(t, "5. Enforce")["sh"][0]))
	wantTexts(t, trial, "fresh", "replay")
	if _, list, _ := strings.Cut(trial, "replay"); !strings.Contains(list, "evt_trial") {
		t.Errorf("the search for the payment did not list its event:\n%s", trial)
	}
	s.wantPayments(t, harness.Event{ID: "evt_trial"}, 1)

	done := s.wantDuplicatesStopped(t)
	s.deliver(providerIP, "/Stripe/WEBHOOK", done)
	s.wantPayments(t, done, 1)
	s.waitFor(t, check, protected)
	printed += trial + s.run(t, check)
	for _, line := range adviceAboutPHP.FindAllString(printed, -1) {
		t.Errorf("oncegate advised about PHP: %s", line)
	}
	s.wantNoNotification(t)

	// The claims survive a deploy.
	apply()
	s.waitForGate(t)
	s.wantReplay(t, done)
}

// stopInAnEmergency follows the guide's last section.
func (s *site) stopInAnEmergency(t *testing.T, apply func()) {
	s.replace(t, "oncegate.yaml", "mode: enforce", "mode: off")
	apply()
	s.wantTurnedOff(t)
}

// recreateOncegate is the guide's command for applying a change in Compose.
const recreateOncegate = "docker compose up -d --force-recreate oncegate\n"

// addOncegateService adds the guide's service to a Compose project, in compose.override.yaml. It
// returns a function that turns the guide's commands into a script.
func (s *site) addOncegateService(t *testing.T) (operate func(commands string) string) {
	guide := readSection(t, "compose.md", "Add the service")
	s.add(t, ".env", s.configureExpress(t, "http://web:8000"))
	s.add(t, "compose.override.yaml", guide["yaml"][0])
	s.replace(t, "compose.override.yaml", "9181:9181", fmt.Sprint(s.dashboardPort, ":9181"))
	// The other commands build the image, which already exists, and start the project.
	_, function, _ := strings.Cut(guide["sh"][0], "docker compose up -d\n")
	return func(commands string) string { return function + commands }
}

func TestExpressInCompose(t *testing.T) {
	t.Parallel()
	s := newComposeSite(t, "express", "oncegate")
	s.run(t, up)
	s.recordAlone(t)

	operate := s.addOncegateService(t)
	s.replace(t, "compose.yaml", `    ports: ["${APP_PORT}:8000"]`+"\n", "")
	s.replace(t, "compose.override.yaml", "8000:8080", fmt.Sprint(s.port, ":8080"))
	s.run(t, up)
	s.waitForGate(t)
	s.wantDashboard(t, operate("oncegate dashboard"))
	wantTexts(t, s.run(t, operate("oncegate doctor")), "mode 0700") // the image has no chmod

	apply := func() { s.run(t, recreateOncegate) }
	s.observeAndEnforce(t, operate, apply)
	s.stopInAnEmergency(t, apply)
}

func TestExpressOnAPaaS(t *testing.T) {
	t.Parallel()
	guide := readSection(t, "paas.md", "Add oncegate")
	web := strings.TrimSpace(strings.TrimPrefix(guide["procfile"][0], "web: "))
	s := newSite(t, "express")
	s.balanced = true
	s.logs = "docker logs --tail 40 " + s.name
	s.cleanUp(t, "docker rm --force "+s.name)
	// Prisma's options would make a plain driver fail.
	database := postgres(t)
	database.RawQuery = strings.TrimPrefix(database.RawQuery+"&schema=public&connection_limit=5", "&")
	s.run(t, "sed -i /^DB_/d app.env")
	s.add(t, "app.env", "DATABASE_URL="+database.String())
	deploy := func(command string) {
		s.build(t)
		s.deployOnPaaS(t, command)
	}
	s.replace(t, "server.js", "  .post(", slowHandler+"  .post(")
	deploy(strings.TrimPrefix(web, "bin/behind-oncegate "))
	s.recordAlone(t)
	s.wantHandlerToOutlastSignals(t)

	s.addPrograms(t, "paas.md")
	s.add(t, "app.env", s.configureExpress(t, "http://127.0.0.1:9178"))
	s.add(t, "oncegate.yaml", readSection(t, "paas.md", "Rails, Django, Node or Spring")["yaml"][0])
	deploy(web)

	operate := func(commands string) string {
		return "oncegate() { docker exec --interactive " + s.name + ` bin/oncegate "$@"; }` + "\n" + commands
	}
	s.observeAndEnforce(t, operate, func() { deploy(web) })
	slow := s.wantHandlerToOutlastSignals(t)
	deploy(web)
	s.waitForGate(t)
	s.wantReplay(t, slow)
	s.stopInAnEmergency(t, func() { deploy(web) })
}

// slowHandler makes Express delay a slow event until the file /tmp/finish exists.
const slowHandler = `  .use(express.json(), async (request, response, next) => {
    while (request.body?.slow && !fs.existsSync("/tmp/finish")) {
      fs.writeFileSync("/tmp/started", "");
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    next();
  })
`

// newSlowEvent returns an event whose handler waits for the test.
func (s *site) newSlowEvent() harness.Event {
	e := s.newEvent()
	e.Body = append([]byte(`{"slow": true,`), e.Body[1:]...)
	return e
}

// wantHandlerToOutlastSignals stops an instance as Heroku may: every process receives SIGTERM twice.
// It returns the event that was running.
func (s *site) wantHandlerToOutlastSignals(t *testing.T) harness.Event {
	t.Helper()
	e := s.newSlowEvent()
	response := make(chan harness.Response, 1)
	go func() { response <- s.deliver(providerIP, harness.WebhookPath, e) }()
	s.waitFor(t, "docker exec "+s.name+" ls /tmp", "started")
	// The target -1 is every process except the caller and process 1. The pause exceeds the second
	// in which oncegate ignores all signals.
	out, _ := s.try("docker exec " + s.name + " sh -c 'for i in 1 2; do kill -TERM 1 -1; sleep 2; done; touch /tmp/finish'")
	if got := <-response; !got.OK() {
		t.Errorf("the running delivery: got %v, want a success\n%s", got, out)
	}
	s.waitFor(t, "docker inspect --format '{{.State.Status}} {{.State.ExitCode}}' "+s.name, "exited 0")
	return e
}
