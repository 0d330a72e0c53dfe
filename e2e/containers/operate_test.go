package containers

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"oncegate/e2e/harness"
)

// wantAlarm checks that the crontab line of monitoring.md sends its heartbeat only while the service
// runs. program is oncegate's path in that service.
func (s *site) wantAlarm(t *testing.T, service, program string) {
	t.Helper()
	var beats atomic.Int32
	heartbeat := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { beats.Add(1) }))
	defer heartbeat.Close()
	line := readSection(t, "monitoring.md", "Find out when oncegate itself is down")["text"][1]
	command := strings.NewReplacer("*/15 * * * * ", "", "/srv/shop", s.dir, "https://heartbeat.example", heartbeat.URL,
		"oncegate oncegate", service+" "+program).Replace(strings.TrimSpace(line))

	s.waitFor(t, command+" && echo sent", "sent")
	s.run(t, "docker compose stop "+service)
	out, _ := s.try(command)
	if got := beats.Load(); got != 1 {
		t.Errorf("got %d heartbeats, want only the one before the stop:\n%s", got, out)
	}
	s.run(t, "docker compose start "+service)
	s.waitForGate(t)
}

// A recovery has a guide's commands for one store.
type recovery struct {
	backup, restore string
	stateDir        string // as "docker compose cp" names it
}

// wantRestore follows a guide's recipes for backing up and restoring, with "down -v" between them.
// oncegate is the start of a command. The event done has run, and pending waits in a paused inbox.
func (s *site) wantRestore(t *testing.T, r recovery, oncegate string, done, pending harness.Event) {
	t.Helper()
	service, _, _ := strings.Cut(r.stateDir, ":")
	rename := strings.NewReplacer("oncegate:/var/lib/oncegate/", r.stateDir, "restart oncegate", "restart "+service).Replace
	recipes := readSection(t, "compose.md", "Back up and restore")["sh"]
	saveKey, restoreKey := rename(recipes[2]), rename(recipes[3])
	// This prints the key's mode, owner and content.
	describeKey := "docker compose cp " + r.stateDir + "credentials.key - >key.tar; tar -tvf key.tar --numeric-owner | cut -d' ' -f1,2; tar -xOf key.tar"
	key := s.run(t, describeKey)

	s.run(t, "umask 022\n"+r.backup+saveKey)
	s.run(t, "docker compose down --volumes")
	if out, err := s.try(r.backup); err == nil {
		t.Errorf("a backup of a stopped project succeeded:\n%s", out)
	}
	backups, err := filepath.Glob(s.dir + "/*-*.backup")
	must(t, err)
	if len(backups) != 1 {
		t.Fatalf("got the backups %q, want only the first", backups)
	}
	info, err := os.Stat(backups[0])
	must(t, err)
	if got := info.Mode(); got != 0o600 {
		t.Errorf("the backup has the mode %v, want only its owner to read it", got)
	}
	must(t, os.Rename(backups[0], s.dir+"/oncegate.backup"))

	// The second restore replaces a running store.
	for range 2 {
		s.run(t, r.restore)
		s.waitForGate(t)
		s.wantReplay(t, done)
		wantTexts(t, s.run(t, oncegate+"events list --status held --cause restored"), pending.ID)
		s.wantEachOnce(t, []string{done.ID})
		s.wantPayments(t, pending, 0)
	}

	s.run(t, restoreKey)
	s.waitForGate(t)
	if got := s.run(t, describeKey); got != key {
		t.Errorf("got the restored key %q, want %q", got, key)
	}
}

// wantUpgradeAndBack starts the earlier version with new volumes. It upgrades by changing the image's
// tag in the named files, and goes back by giving that tag to the earlier image. check runs each of
// these changes. version is a command that prints the version of the running oncegate.
func (s *site) wantUpgradeAndBack(t *testing.T, version string, check func(change func()), files ...string) {
	t.Helper()
	deploy := func(image, tag string) {
		s.run(t, fmt.Sprintf("docker tag oncegate:%s oncegate:%s", image, tag))
		s.run(t, fmt.Sprintf(`sed -i -E '/image:/s/oncegate:\S+/oncegate:%s/' %s`, tag, strings.Join(files, " ")))
		s.run(t, up)
		s.waitForGate(t)
		if got := s.run(t, version); strings.Contains(got, "earlier") != (image == "earlier") {
			t.Errorf("got the version %q, want the one of oncegate:%s", got, image)
		}
	}
	s.run(t, "docker compose down --volumes")
	deploy("earlier", s.name+"-1")
	done := s.wantRuns(t, 1)
	for _, image := range []string{"0.1.0", "earlier"} {
		check(func() { deploy(image, s.name+"-2") })
		s.wantReplay(t, done)
	}
}
