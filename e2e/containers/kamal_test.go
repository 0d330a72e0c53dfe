package containers

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A kamalSite is a Rails project that Kamal deploys to the server that kamal.sh has started.
type kamalSite struct{ *site }

func newKamalSite(t *testing.T) kamalSite {
	s := kamalSite{newSite(t, "rails")}
	// Kamal needs seconds for each command, so the frequent ones use Docker.
	s.exec = "docker exec --interactive $(docker ps --quiet --latest --filter label=service=shop --filter status=running)"
	s.logs = "docker ps --all --quiet --last 2 --filter label=service=shop | xargs -n 1 docker logs 2>&1 | grep -v request_id"
	s.cleanUp(t, "docker ps --all --quiet --filter network=kamal | xargs -r docker rm --force")
	s.replace(t, "config/deploy.yml", "http_port: 80", fmt.Sprint("http_port: ", s.port))
	s.run(t, "git init --quiet; git config core.compression 0; git config user.name Test; git config user.email test@shop.example")
	return s
}

func readKamalGuide(t *testing.T, heading string) map[string][]string {
	t.Helper()
	return readSection(t, "kamal.md", heading)
}

// commit returns the version by which Kamal knows the project's present files.
func (s kamalSite) commit(t *testing.T) string {
	t.Helper()
	return strings.TrimSpace(s.run(t, "git add --all; git commit --quiet --allow-empty --message Change; git rev-parse HEAD"))
}

func (s kamalSite) deploy(t *testing.T) (version string) {
	t.Helper()
	version = s.commit(t)
	s.run(t, "kamal deploy")
	return version
}

// configure appends settings to config/deploy.yml, and returns a function that removes them again.
// Settings that start with env continue the file's last section, which must have that name.
func (s kamalSite) configure(t *testing.T, settings string) (undo func()) {
	settings = strings.TrimPrefix(settings, "env:\n")
	s.add(t, "config/deploy.yml", settings)
	return func() { s.replace(t, "config/deploy.yml", settings, "") }
}

// operate turns a guide's commands into a script that runs them in the app's container.
func (s kamalSite) operate(commands string) string {
	return "oncegate() { " + s.exec + ` bin/oncegate "$@"; }` + "\n" + commands
}

// withoutFailedPages calls change under traffic, and returns the events' IDs.
func (s kamalSite) withoutFailedPages(t *testing.T, change func()) []string {
	t.Helper()
	result := s.underTraffic(t, change)
	if result.failedPages > 0 {
		t.Errorf("%d pages failed, want none", result.failedPages)
	}
	return result.events
}

func TestKamal(t *testing.T) {
	t.Parallel()
	s := newKamalSite(t)
	s.deploy(t)
	s.recordAlone(t)
	s.wantDownload(t)
	notify := s.configureExpress(t, "http://127.0.0.1:9178")
	// Each step continues with the site that the one before it has left.
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"the app alone", func(t *testing.T) { s.wantRepeats(t, s.deployAndRollBack(t)) }},
		{"observe and enforce", func(t *testing.T) { s.adopt(t, notify) }},
		{"deploy, failed deploy and rollback", func(t *testing.T) { s.wantEachOnce(t, s.deployAndRollBack(t)) }},
		{"dashboard", s.openDashboard},
		{"emergency stop", s.stopAndResume},
		{"slow inbox handler", s.deployDuringSlowHandler},
		{"backup and restore", s.backUpAndRestore},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

// deployAndRollBack deploys a new version and a broken one, and then returns to the running version.
// It does so under traffic, and returns the events' IDs.
func (s kamalSite) deployAndRollBack(t *testing.T) []string {
	first := strings.TrimSpace(s.run(t, "git rev-parse HEAD"))
	return s.withoutFailedPages(t, func() {
		second := s.deploy(t)
		wantTexts(t, s.run(t, s.inside("printenv KAMAL_VERSION")), second)

		// The broken version serves requests, so its oncegate opens the store too.
		s.replace(t, "config/routes.rb", `get "up"`, `get "down"`)
		undo := s.configure(t, "deploy_timeout: 20")
		s.commit(t)
		out, _ := s.try("kamal deploy")
		wantTexts(t, out, "target failed to become healthy")
		s.replace(t, "config/routes.rb", `get "down"`, `get "up"`)
		undo()

		s.run(t, "kamal rollback "+first)
		wantTexts(t, s.run(t, s.inside("printenv KAMAL_VERSION")), first)
	})
}

// wantDownload checks a page whose body Thruster reads from a file.
func (s kamalSite) wantDownload(t *testing.T) {
	t.Helper()
	wantTexts(t, s.page("/download"), "200 Your invoice")
}

// addSecret passes a variable to the app as the guide does. variable has the form NAME=VALUE.
func (s kamalSite) addSecret(t *testing.T, variable string) {
	name, _, _ := strings.Cut(variable, "=")
	s.add(t, ".kamal/secrets", variable)
	s.replace(t, "config/deploy.yml", "  secret:\n", "  secret:\n    - "+name+"\n")
}

func (s kamalSite) adopt(t *testing.T, notify string) {
	guide := readKamalGuide(t, "Add oncegate")
	s.addPrograms(t, "kamal.md")
	s.run(t, "sed -i '$d' Dockerfile; mkdir .kamal")
	s.add(t, "Dockerfile", guide["dockerfile"][0])
	s.add(t, "oncegate.yaml", guide["yaml"][0])
	s.add(t, ".kamal/secrets", "STRIPE_WEBHOOK_SECRET="+harness.Secret)
	s.configure(t, guide["yaml"][1])
	s.addSecret(t, notify)

	// A mistake fails the build.
	s.replace(t, "oncegate.yaml", "provider: stripe", "provider: strpie")
	s.commit(t)
	out, _ := s.try("kamal deploy")
	wantTexts(t, out, "unknown provider", "did not complete successfully")
	s.replace(t, "oncegate.yaml", "provider: strpie", "provider: stripe")

	s.deploy(t)
	s.observeAndEnforce(t, s.operate, func() { s.deploy(t) })
	s.wantDownload(t)
	done := s.wantRuns(t, 1)
	s.deliver(providerIP, harness.WebhookPath+".json", done)
	s.wantPayments(t, done, 1)
}

func (s kamalSite) openDashboard(t *testing.T) {
	address := s.run(t, "echo hostname -i | kamal shell 2>/dev/null | tail -n 1")
	forward := strings.NewReplacer("-L 9181", fmt.Sprint("-f -L ", s.dashboardPort), "ADDRESS", strings.TrimSpace(address), "SERVER", "127.0.0.1")
	s.run(t, "docker exec server "+forward.Replace(readKamalGuide(t, "Open the dashboard")["sh"][0]))
	s.wantDashboard(t, s.operate("oncegate dashboard"))
}

const boot = "kamal app boot"

func (s kamalSite) stopAndResume(t *testing.T) {
	done := s.wantRuns(t, 1)
	events := s.withoutFailedPages(t, func() {
		undo := s.configure(t, readKamalGuide(t, "Stop in an emergency")["yaml"][0])
		s.run(t, boot)
		undo()
	})
	s.wantNoneLost(t, events)
	s.wantTurnedOff(t)

	s.wantNoneLost(t, s.withoutFailedPages(t, func() { s.run(t, boot) }))
	s.wantReplay(t, done)
	s.wantDuplicatesStopped(t)
}

func (s kamalSite) wantNoneLost(t *testing.T, events []string) {
	t.Helper()
	runs := s.runs(t)
	for _, id := range events {
		if runs[id] == 0 {
			t.Errorf("%s never ran", id)
		}
	}
}

// sendToInbox delivers an event to the route for GitHub.
func (s kamalSite) sendToInbox(t *testing.T, id string, slow bool) {
	t.Helper()
	const send = `echo '{"id": "%s", "slow": %t}' | oncegate send --route github --header 'X-GitHub-Delivery: %[1]s' --body -`
	s.run(t, s.operate(fmt.Sprintf(send, id, slow)))
}

func (s kamalSite) deployDuringSlowHandler(t *testing.T) {
	route := readFrameworksGuide(t, "If the sender never retries")["yaml"][0]
	s.replace(t, "oncegate.yaml", "routes:\n", "routes:\n"+route)
	s.addSecret(t, "GITHUB_WEBHOOK_SECRET="+harness.Secret)
	s.deploy(t)

	s.sendToInbox(t, "slow", true)
	s.waitFor(t, s.inside("ls storage"), "started")
	oldLog := "docker logs " + s.run(t, s.inside("printenv KAMAL_CONTAINER_NAME"))
	s.commit(t)
	events := s.withoutFailedPages(t, func() {
		var deploying sync.WaitGroup
		defer deploying.Wait()
		deploying.Go(func() {
			if out, err := s.try("kamal deploy"); err != nil {
				t.Errorf("the deploy failed: %v\n%s", err, out)
			}
		})
		testenv.EventuallyWithin(t, 2*testenv.WaitLimit, "the old oncegate is stopping", func() bool {
			out, _ := s.try("sleep 1; " + oldLog)
			return strings.Contains(out, `"stopping"`)
		})
		// This outlasts the defaults of Kamal's stop_timeout and of drain_timeout.
		time.Sleep(28 * time.Second)
		s.run(t, s.inside("touch storage/finish"))
	})
	s.wantEachOnce(t, append(events, "slow"))
	wantTexts(t, s.run(t, s.operate("oncegate events list --scope github --status done")), "slow")
}

func (s kamalSite) backUpAndRestore(t *testing.T) {
	guide := readKamalGuide(t, "Back up and restore")
	backUp, saveKey, restore := guide["sh"][0], guide["sh"][1], guide["sh"][2]
	const key = "storage/oncegate/credentials.key"
	keySum := s.run(t, s.inside("sha256sum "+key))
	s.run(t, saveKey)
	done := s.wantRuns(t, 1)
	s.run(t, s.operate("oncegate inbox pause github --reason backup"))
	s.sendToInbox(t, "pending", false)
	s.wantEachOnce(t, s.withoutFailedPages(t, func() { s.run(t, "umask 022\n"+backUp) }))
	s.run(t, "mv oncegate-*.backup oncegate.backup")
	info, err := os.Stat(filepath.Join(s.dir, "oncegate.backup"))
	must(t, err)
	if got := info.Mode(); got != 0o600 {
		t.Errorf("the backup has the mode %v, want only its owner to read it", got)
	}

	if out, err := s.try(restore); err == nil {
		t.Fatalf("the restore replaced a store that is in use:\n%s", out)
	}

	// A restore forgets the events that have run since the backup.
	var forgotten map[string]int
	events := s.withoutFailedPages(t, func() {
		undo := s.configure(t, guide["yaml"][0])
		s.run(t, boot)
		forgotten = s.runs(t)
		s.run(t, s.inside("rm storage/oncegate/oncegate.db* "+key))
		s.run(t, restore)
		undo()
		s.run(t, boot)
	})
	s.wantEachOnce(t, slices.DeleteFunc(events, func(id string) bool { return forgotten[id] > 0 }))
	wantTexts(t, s.run(t, s.inside("sha256sum "+key)), keySum)
	s.wantReplay(t, done)
	s.wantPayments(t, done, 1)
	wantTexts(t, s.run(t, s.operate("oncegate events list --status held --cause restored")), "pending")
	s.wantPayments(t, harness.Event{ID: "pending"}, 0)
}
