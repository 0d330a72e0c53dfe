package containers

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// postgres starts a server that containers can reach, and returns the URL of a database.
func postgres(t *testing.T, settings ...string) *url.URL {
	server := testenv.Postgres(t, settings...)
	database, err := url.Parse(server.URL(server.Database(t)))
	must(t, err)
	database.Host = relay(t, database.Host)
	return database
}

// newContainerSite returns a site that runs in one container, behind a load balancer, and keeps its
// data in PostgreSQL.
func newContainerSite(t *testing.T, project, trustedProxies string) *site {
	s := newSite(t, project)
	s.balanced = true
	s.exec = "docker exec " + s.name
	s.logs = "docker logs --tail 40 " + s.name
	s.usePostgres(t)
	s.cleanUp(t, "docker rm --force "+s.name)
	s.add(t, "app.env", "TRUSTED_PROXIES="+trustedProxies)
	s.run(t, oneOff+"localhost/base php artisan migrate --force")
	return s
}

// usePostgres gives a Laravel app a database that outlives its containers.
func (s *site) usePostgres(t *testing.T) {
	database := postgres(t)
	password, _ := database.User.Password()
	s.add(t, "app.env", "DB_CONNECTION=pgsql", "DB_HOST="+hostIP, "DB_PORT="+database.Port(),
		"DB_DATABASE="+database.Path[1:], "DB_USERNAME="+database.User.Username(), "DB_PASSWORD="+password)
}

// oneOff is the start of a command that runs a short-lived container with the site's variables.
const oneOff = "docker run --rm --env-file app.env "

func (s *site) build(t *testing.T) {
	t.Helper()
	s.run(t, "docker build --tag "+s.name+" .")
}

// deploy replaces the container and its disk. An empty command selects the image's own.
func (s *site) deploy(t *testing.T, command string, variables ...string) {
	t.Helper()
	s.deployOnPort(t, 8080, command, variables...)
}

// deployOnPaaS gives the instance a PORT other than oncegate's default.
func (s *site) deployOnPaaS(t *testing.T, command string, variables ...string) {
	t.Helper()
	const port = 23456
	s.deployOnPort(t, port, command, append(variables, fmt.Sprint("PORT=", port))...)
}

func (s *site) deployOnPort(t *testing.T, port int, command string, variables ...string) {
	t.Helper()
	flags := strings.Join(append([]string{"--env-file app.env"}, variables...), " --env ")
	s.run(t, fmt.Sprintf("docker stop %s || true; docker rm --force %[1]s", s.name))
	s.run(t, fmt.Sprintf("docker run --detach --stop-timeout 30 --name %s --publish %d:%d %s %[1]s %[5]s", s.name, s.port, port, flags, command))
}

func TestContainer(t *testing.T) {
	t.Parallel()
	guide := readGuide(t, "One container")
	lines := guide["dockerfile"][0]
	withoutCommand, _, _ := strings.Cut(lines, "CMD")
	for image, install := range map[string]string{
		"script":    lines,
		"init":      strings.NewReplacer("root", "www-data", "./start", "init").Replace(lines),
		"generated": withoutCommand + guide["dockerfile"][1],
	} {
		t.Run(image, func(t *testing.T) {
			t.Parallel()
			s := newContainerSite(t, "container", balancerIP)
			s.run(t, "cp "+image+".Dockerfile Dockerfile")
			s.build(t)
			s.deploy(t, "")
			s.recordAlone(t)

			s.run(t, guide["sh"][0])
			s.add(t, "Dockerfile", install)
			s.replace(t, "conf/site.conf", "server {\n", guide["nginx"][0])
			s.build(t)
			s.deploy(t, "")
			s.waitForGate(t)
			s.wantSamePages(t, allPages)
			s.wantRuns(t, 2)
			s.waitFor(t, s.inside(guide["sh"][1]), readyToEnforce)

			s.add(t, "app.env", s.notifications(t, guide["ini"][0]))
			s.add(t, "Dockerfile", guide["dockerfile"][2])
			s.build(t)
			s.deploy(t, "")
			s.waitForGate(t)
			s.wantSamePages(t, allPages)
			wantTexts(t, s.run(t, s.inside(guide["sh"][2])), "fresh", "replay")
			done := s.wantRuns(t, 1)
			s.waitFor(t, s.inside("oncegate status"), protected)
			wantTexts(t, s.run(t, s.inside("oncegate doctor")), agentWorks)
			s.wantNoNotification(t)

			s.deploy(t, "")
			s.waitForGate(t)
			s.wantReplay(t, done)
			s.testBesideNginx(t)

			s.deploy(t, "", emergencyStop(t))
			s.wantTurnedOff(t)

			s.deploy(t, "", "ONCEGATE_ROUTES=unreadable", "ONCEGATE_MODE=observe")
			s.wantSamePages(t, ordinaryPages)
			for _, mode := range []string{"enforce", "inbox", ""} {
				s.deploy(t, "", "ONCEGATE_ROUTES=unreadable", "ONCEGATE_MODE="+mode)
				s.waitFor(t, "docker logs "+s.name+" 2>&1", "webhooks would bypass oncegate")
				s.waitFor(t, "docker inspect --format '{{.State.Status}}' "+s.name, "exited")
			}

			s.replace(t, "conf/site.conf", "include /oncegate/nginx/server*.conf;", "")
			s.build(t)
			s.deploy(t, "")
			s.waitFor(t, "docker logs "+s.name+" 2>&1", "webhooks would bypass oncegate")
			s.waitFor(t, "docker inspect --format '{{.State.Status}}' "+s.name, "exited")
			wantTexts(t, s.run(t, oneOff+s.name+" php artisan --version"), "Laravel")

			s.run(t, "cp "+image+".Dockerfile Dockerfile")
			s.build(t)
			s.deploy(t, "")
			s.wantSamePages(t, allPages)
			s.wantRuns(t, 2)
		})
	}
}

func TestContainerKeepsPagesWithOpenBasedir(t *testing.T) {
	t.Parallel()
	guide := readGuide(t, "One container")
	for name, test := range map[string]struct{ setting, command, want string }{
		"ini":  {"echo open_basedir=/app:/usr/share/php:/tmp | tee -a /etc/php/*/fpm/php.ini", "oncegate doctor", agentWorks},
		"pool": {"echo '" + poolBasedir + "' >>/etc/php-fpm.conf", "oncegate status", "open_basedir in /etc/php-fpm.conf"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newContainerSite(t, "container", balancerIP)
			s.run(t, "cp script.Dockerfile Dockerfile")
			s.add(t, "Dockerfile", "RUN "+test.setting)
			s.build(t)
			s.deploy(t, "")
			s.recordAlone(t)

			s.run(t, guide["sh"][0])
			s.add(t, "Dockerfile", guide["dockerfile"][0], guide["dockerfile"][2])
			s.replace(t, "conf/site.conf", "server {\n", guide["nginx"][0])
			s.build(t)
			s.deploy(t, "")
			s.waitForGate(t)
			s.wantSamePages(t, allPages)
			s.wantRuns(t, 1)
			s.waitFor(t, s.inside(test.command), test.want)
		})
	}
}

// addPrograms runs a guide's commands that put oncegate and its start script into the folder bin.
func (s *site) addPrograms(t *testing.T, guide string) {
	// Take the program from the image, which has already been built.
	const copyProgram = "docker cp $(docker create oncegate:0.1.0):/usr/bin/oncegate bin"
	commands := readSection(t, guide, "Add oncegate")["sh"][0]
	s.run(t, regexp.MustCompile(`.* go build .*`).ReplaceAllLiteralString(commands, copyProgram))
}

// newPaaSSite returns a site whose image contains the files that the guide adds for a PaaS.
func newPaaSSite(t *testing.T) *site {
	s := newContainerSite(t, "paas", "*")
	s.add(t, "nginx.conf", readSection(t, "paas.md", "PHP")["nginx"][0])
	s.addPrograms(t, "paas.md")
	s.build(t)
	return s
}

func TestPaaS(t *testing.T) {
	t.Parallel()
	guide := readSection(t, "paas.md", "PHP")
	web := strings.TrimPrefix(guide["text"][0], "web: ")
	webAlone := strings.TrimPrefix(web, "bin/behind-oncegate ")
	s := newPaaSSite(t)
	s.deployOnPaaS(t, webAlone)
	s.recordAlone(t)

	s.add(t, "app.env", guide["ini"][0])
	s.deployOnPaaS(t, web)
	s.wantSamePages(t, allPages)
	observed := s.wantRuns(t, 2)
	inOneOff := oneOff + s.name + " sh -ec '" + guide["sh"][0] + "'"
	s.waitFor(t, inOneOff, readyToEnforce)
	wantTexts(t, s.run(t, inOneOff), observed.ID)

	s.add(t, "app.env", s.notifications(t, guide["ini"][1]), guide["ini"][2])
	web = strings.TrimPrefix(guide["text"][1], "web: ")
	s.deployOnPaaS(t, web)
	s.wantSamePages(t, allPages)
	wantTexts(t, s.run(t, s.inside(guide["sh"][1])), "fresh", "replay")
	done := s.wantRuns(t, 1)
	s.waitFor(t, inOneOff, protected)
	wantTexts(t, s.run(t, s.inside("bin/oncegate doctor")), agentWorks)
	s.wantNoNotification(t)

	// An app that lists its load balancer needs one more address.
	s.deployOnPaaS(t, web, "TRUSTED_PROXIES="+balancerIP+",127.0.0.2")
	s.wantSamePages(t, allPages)
	s.wantReplay(t, done)

	// If the web server dies, the instance must fail so that it is restarted.
	s.try(s.inside("nginx -s stop"))
	if got := s.run(t, "docker wait "+s.name); got == "0\n" {
		t.Error("the instance exited with status 0")
	}

	s.deployOnPaaS(t, web, "STRIPE_WEBHOOK_SECRET=")
	s.wantOnlyWebhooksToFail(t)
	s.waitForNotification(t, "STRIPE_WEBHOOK_SECRET")

	s.deployOnPaaS(t, web, "ONCEGATE_ROUTES=strpie=/stripe/webhook")
	s.wantOnlyWebhooksToFail(t)

	const acceptFsync = "ONCEGATE_STORE_ACCEPT_RISKS=fsync"
	withoutFsync := "ONCEGATE_STORE='" + postgres(t, "fsync=off").String() + "'"
	s.deployOnPaaS(t, web, withoutFsync)
	s.wantOnlyWebhooksToFail(t)
	wantTexts(t, s.run(t, s.logs), acceptFsync)
	// The emergency stop does not need a usable store.
	s.deployOnPaaS(t, web, withoutFsync, emergencyStop(t))
	s.wantTurnedOff(t)
	s.deployOnPaaS(t, web, withoutFsync, acceptFsync)
	s.waitForPages(t)
	s.wantDuplicatesStopped(t)

	s.deployOnPaaS(t, webAlone)
	s.wantSamePages(t, allPages)
	s.wantRuns(t, 2)
}

// A platform gives the Procfile's command to a shell, which expands $PORT before the script runs.
func TestPaaSWithPortInTheProcfile(t *testing.T) {
	t.Parallel()
	const (
		webAlone = "php artisan serve --host=0.0.0.0 --port=$PORT --no-reload"
		web      = "bin/behind-oncegate " + webAlone
		enforce  = "ONCEGATE_MODE=enforce"
		advice   = "9178 instead of $PORT"
	)
	inShell := func(command string) string { return "sh -c '" + command + "'" }
	s := newPaaSSite(t)
	logs := "docker logs " + s.name + " 2>&1"
	s.deployOnPaaS(t, inShell(webAlone))
	s.recordAlone(t)

	// While oncegate only observes, the mistake must not take the site down.
	s.add(t, "app.env", readSection(t, "paas.md", "PHP")["ini"][0])
	s.deployOnPaaS(t, inShell(web))
	s.waitFor(t, logs, advice)
	s.wantSamePages(t, ordinaryPages)
	s.wantRuns(t, 2)

	s.deployOnPaaS(t, inShell(web), enforce)
	s.waitFor(t, logs, advice)
	s.waitFor(t, "docker inspect --format '{{.State.Status}} {{.State.ExitCode}}' "+s.name, "exited 1")

	s.deployOnPaaS(t, inShell(strings.Replace(web, "$PORT", "9178", 1)), enforce)
	s.waitForGate(t)
	s.wantDuplicatesStopped(t)
}
