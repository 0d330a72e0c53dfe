package vps_test

import (
	"flag"
	"runtime"
	"strings"
	"testing"
)

var wholeServers = flag.Bool("servers.whole", false, "follow the whole guide for several servers, on each database")

// TestServers follows docs/guides/several-servers.md.
func TestServers(t *testing.T) {
	if !*wholeServers {
		t.Skip("run make long SUITE=servers")
	}
	release := dist(t, "../..", "1.0.0", []string{"SYSTEMS=linux", "ARCHES=" + runtime.GOARCH, "IMAGES=no", "SIGNING_KEY="})
	for _, db := range []database{postgres, mariaDB} {
		for name, test := range map[string]func(*sharedSite, *testing.T){"rollout": (*sharedSite).followGuide, "move": (*sharedSite).moveFromSQLite} {
			t.Run(name+" on "+db.name, func(t *testing.T) {
				t.Parallel()
				test(newSharedSite(t, release, db), t)
			})
		}
	}
}

// followGuide follows the guide for a site that has no oncegate yet. GitHub's deliveries arrive until
// only one server is left, and none may fail.
func (s *sharedSite) followGuide(t *testing.T) {
	stopPushing := s.pushSteadily(t)
	t.Run("unusable stores", s.refuseStores)
	if !t.Run("adopt", s.adopt) {
		return
	}
	t.Run("rotate", s.rotate)
	t.Run("check in CI", s.checkInCI)
	t.Run("emergency stop", s.stopAndEnforce)
	t.Run("drain", s.drain)
	t.Run("undo and init", s.undoAndInit)
	if t.Run("remove", s.removeServer) && t.Run("add", s.addServer) {
		t.Run("clone", s.cleanClone)
	}
	stopPushing()
	t.Run("copies", s.deleteCopies)
}

// refuseStores checks that init changes nothing for a store that is unreachable or unsafe.
func (s *sharedSite) refuseStores(t *testing.T) {
	const command = "oncegate init --laravel /home/forge/shop --apply --store "
	before := s.web1.Run(t, snapshot+"; ls /etc/oncegate")
	wantFailure(t, s.web1.Machine, command+"- <<<postgres://shop:secret@db.example:1/shop", "nothing was changed", "db.example:1")
	if s.db.name == mariaDB.name {
		wantFailure(t, s.web1.Machine, command+"laravel", "nothing was changed", "max_allowed_packet")
	}
	if after := s.web1.Run(t, snapshot+"; ls /etc/oncegate"); after != before {
		t.Errorf("the server's files changed from\n%s\nto\n%s", before, after)
	}
}

func (s *sharedSite) prepareDatabase(t *testing.T) {
	if s.db.name == mariaDB.name {
		s.hub.Run(t, guideScripts(t, "Prepare MariaDB")[0]+"mariadbd --print-defaults | grep max_allowed_packet=64M")
	}
}

// adopt observes and then enforces, on one server at a time. Every command must exit with 0.
func (s *sharedSite) adopt(t *testing.T) {
	s.prepareDatabase(t)
	const unfinished = "a server without oncegate"
	observe := guideScripts(t, "1. Observe")[0]
	wantTexts(t, s.web1.runSecretly(t, observe), unfinished)
	wantFailure(t, s.web2.Machine, "oncegate init --laravel /home/forge/shop --apply", "nothing was changed", "--store")
	if out := s.web2.runSecretly(t, observe); strings.Contains(out, unfinished) {
		t.Error("the last server reports that the rollout is unfinished")
	}
	repeated := s.hub.event()
	deliverTo(t, s.web1, repeated, "observed")
	deliverTo(t, s.web2, repeated, "observed")
	retryUntilSuccess(t, s.web2.Machine, `oncegate status | grep -E '^stripe +2 .* 1 +0$'`) // two deliveries, and one duplicate
	s.web2.waitStatus(t, "", "is ready to enforce")

	enforce := guideScripts(t, "2. Enforce")[0]
	s.web1.runSecretly(t, enforce)
	s.web2.runSecretly(t, enforce)
	s.wantOnce(t)
	wantTexts(t, retryUntilSuccess(t, s.web1.Machine, "oncegate status"), "web1", "web2")
	s.web1.runSecretly(t, "cat /etc/oncegate/oncegate.yaml; journalctl -u oncegate -o cat; ! runuser -u nobody -- cat /etc/oncegate/store.secret")
	if out := s.web1.Run(t, "oncegate init"); strings.Contains(out, "was edited") || !strings.Contains(out, "All files are up to date") {
		t.Errorf("the configuration counts as edited, or is out of date:\n%s", out)
	}
}

// rotate changes Stripe's secret on web1 while web2 keeps the old one, and then changes it back.
func (s *sharedSite) rotate(t *testing.T) {
	status := "out=$(" + guideScripts(t, "Rotate a secret")[0] + `) || true; echo "$out"; `
	s.web1.Run(t, "sed -i 's/=whsec_/&new/' /home/forge/shop/.env")
	retryUntilSuccess(t, s.web1.Machine, status+"[[ $out == *'secrets on web1 differ from those on web2'* ]]")
	s.web1.Run(t, "sed -i 's/=whsec_new/=whsec_/' /home/forge/shop/.env")
	retryUntilSuccess(t, s.web1.Machine, status+"[[ $out == *protected* && $out != *differ* ]]")
}

// checkInCI runs the commands for CI on a machine that has no configuration and no secret files.
func (s *sharedSite) checkInCI(t *testing.T) {
	s.hub.Write(t, "/usr/bin/oncegate", s.web1.Run(t, "cat /usr/bin/oncegate"))
	s.hub.Write(t, "/root/oncegate.yaml", s.web1.Run(t, "cat /etc/oncegate/oncegate.yaml"))
	s.hub.Run(t, "chmod +x /usr/bin/oncegate; echo 127.0.0.1 shop.example >> /etc/hosts")
	secret := s.web1.Run(t, "grep STRIPE_WEBHOOK_SECRET /home/forge/shop/.env")
	s.hub.runSecretly(t, "export SSL_CERT_FILE=/etc/ssl/shop.pem "+secret+guideScripts(t, "Check in CI")[0])
}

// stopAndEnforce switches the routes off, and enforces them again on one server at a time.
func (s *sharedSite) stopAndEnforce(t *testing.T) {
	s.web1.Run(t, "oncegate init --mode off --apply")
	s.web2.Run(t, "oncegate init --mode off --apply")
	wantTexts(t, s.web1.runSecretly(t, "oncegate init --mode enforce --apply"), "off or missing on web2")
	s.web2.runSecretly(t, "oncegate init --mode enforce --apply")
	s.wantOnce(t)
}

func (s *sharedSite) drain(t *testing.T) {
	scripts := guideScripts(t, "Drain a server")
	s.balance(t, 1)
	s.web2.Run(t, scripts[0])
	retryUntilSuccess(t, s.web1.Machine, "oncegate status")
	s.web2.Run(t, scripts[1])
	retryUntilSuccess(t, s.web2.Machine, "oncegate healthcheck")
	s.balance(t, 1, 2)
	s.wantOnce(t)
}

// undoAndInit checks that a server returns to the shared store without --store.
func (s *sharedSite) undoAndInit(t *testing.T) {
	s.balance(t, 1)
	wantTexts(t, s.web2.runSecretly(t, "oncegate undo; oncegate init --laravel /home/forge/shop --mode enforce --apply"), "keeps the shared store")
	s.balance(t, 1, 2)
	s.wantOnce(t)
}

// removeServer removes web2 while the site has an inbox, which must stay in use.
func (s *sharedSite) removeServer(t *testing.T) {
	for _, server := range []*vpsFixture{s.web1, s.web2} {
		server.Run(t, addInbox)
	}
	s.balance(t, 1)
	wantTexts(t, s.web2.runSecretly(t, guideScripts(t, "Remove a server")[0]+"test ! -e /etc/oncegate"), "still runs on web1")
	storePush(t, s.web1, "after-removal")
	retryUntilSuccess(t, s.web1.Machine, "oncegate status")
}

// addServer sets up web2, which has no trace of oncegate, from web1's configuration.
func (s *sharedSite) addServer(t *testing.T) {
	s.web2.Write(t, "/root/oncegate.yaml", s.web1.Run(t, "cat /etc/oncegate/oncegate.yaml"))
	s.web2.Run(t, "dpkg -i oncegate_*.deb; cp oncegate.yaml /etc/oncegate")
	wantFailure(t, s.web2.Machine, "oncegate init --laravel /home/forge/shop --apply", "--store", "--notify")
	s.web2.runSecretly(t, guideScripts(t, "Add a server")[0]+"cmp oncegate.yaml /etc/oncegate/oncegate.yaml; test ! -e /var/lib/oncegate/oncegate.db")
	s.balance(t, 1, 2)
	s.wantOnce(t)
	e := s.hub.event()
	deliverTo(t, s.web2, e, "fresh") // through the new server's agent
	s.wantPayments(t, e, 1)
}

// cleanClone treats web2 as a clone that cannot reach production's database, and removes its oncegate.
func (s *sharedSite) cleanClone(t *testing.T) {
	s.balance(t, 1)
	s.web2.Run(t, `systemctl stop oncegate
sed -i 's/ db.example//' /etc/hosts
echo 127.0.0.1 db.example >> /etc/hosts
systemctl start oncegate`)
	s.web2.runSecretly(t, guideScripts(t, "Clone a server")[0]+"test ! -e /etc/oncegate; test ! -e /var/lib/private/oncegate")
}

// deleteCopies checks that the guide's commands leave no table of oncegate's in a dump or in the database.
func (s *sharedSite) deleteCopies(t *testing.T) {
	s.hub.Run(t, s.db.dump+" >whole.sql; grep steady- whole.sql")
	s.hub.Run(t, guideScripts(t, "In a dump")[s.db.block]+"grep payments staging.sql; ! grep -e 'CREATE TABLE.*oncegate_' -e steady- staging.sql")
	s.web1.Run(t, "oncegate inbox drain github --reason 'the last server'; oncegate undo; dpkg --purge oncegate")
	const tables = "SELECT count(*) FROM information_schema.tables WHERE table_name LIKE 'oncegate%';"
	before := s.query(t, tables)
	s.hub.Run(t, guideScripts(t, "After a purge")[s.db.block])
	if after := s.query(t, tables); before == "0" || after != "0" {
		t.Errorf("the database had %s of oncegate's tables after the purge, and has %s now; want some, and then none", before, after)
	}
}
