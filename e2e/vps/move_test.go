package vps_test

import (
	"fmt"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A move is a site whose servers each began with their own SQLite store.
type move struct {
	*sharedSite
	command                   string // from the guide
	done, held, resolved, own harness.Event
}

// moveFromSQLite moves web1 to the database after two attempts that do not finish, and then web2.
func (s *sharedSite) moveFromSQLite(t *testing.T) {
	m := &move{
		sharedSite: s, command: guideScripts(t, "Move from SQLite")[0],
		done: s.hub.event(), own: s.hub.event(), held: harness.NewEventOf(1, "cus_fails"), resolved: harness.NewEventOf(2, "cus_fails_too"),
	}
	s.prepareDatabase(t)
	if !t.Run("separate stores", m.useSQLite) {
		return
	}
	t.Run("killed", m.kill)
	t.Run("failed", m.fail)
	t.Run("unsaved write", m.leaveUnsavedWrite)
	if t.Run("first server", m.moveFirst) && t.Run("second server", m.moveSecond) {
		t.Run("new password", m.changePassword)
	}
}

func (m *move) useSQLite(t *testing.T) {
	const enforce = "oncegate init --laravel /home/forge/shop --mode enforce --app-limit 60s --apply"
	m.balance(t, 1)
	m.web1.Run(t, enforce+"; "+addInbox)
	m.balance(t, 1, 2)
	wantFailure(t, m.web2.Machine, enforce, "nothing was changed", "--store")
	m.web2.Run(t, enforce+" --force")
	m.web1.Run(t, "oncegate init --apply") // never refused
	wantFailure(t, m.web2.Machine, "oncegate init --mode observe --apply >/dev/null; oncegate init --mode enforce --apply", "nothing was changed", "--store")
	m.web2.Run(t, "sed -i 's/^mode: observe/mode: enforce/' /etc/oncegate/oncegate.yaml; oncegate init --apply")

	deliverTo(t, m.web1, m.done, "fresh")
	deliverTo(t, m.web2, m.own, "fresh")
	for _, e := range []harness.Event{m.held, m.resolved} {
		m.web1.sender.Send(t.Context(), "http://shop.example"+harness.WebhookPath, e.Delivery())
		deliverTo(t, m.web1, e, "held")
	}
	m.web1.Run(t, "oncegate inbox pause github --reason 'before the move'")
	m.web1.Run(t, "systemctl restart oncegate") // so that the workers have noticed the pause
	retryUntilSuccess(t, m.web1.Machine, "oncegate healthcheck")
	storePush(t, m.web1, "push-early")
}

// kill kills init when it has copied the events, but not their history. The server then restarts, and
// the events in SQLite change, so that the copies are outdated.
func (m *move) kill(t *testing.T) {
	m.query(t, "CREATE TABLE oncegate_delivery_log (obstacle int);")
	m.hub.Write(t, "/root/block.sql", m.db.blockLog)
	m.hub.Run(t, "systemd-run --property StandardInput=file:/root/block.sql "+m.db.sql)
	m.web1.Write(t, "/root/move.sh", "exec "+m.command)
	m.web1.Run(t, "systemd-run --unit move --property StandardOutput=file:/root/move.log bash /root/move.sh")
	testenv.Eventually(t, "the events are copied", func() bool {
		out, _ := m.hub.Try(t, m.db.sql+` <<<"SELECT count(*) FROM oncegate_claims WHERE scope = 'github'"`) // the table may not exist yet
		return strings.TrimSpace(out) == "1"
	})
	m.web1.Run(t, "systemctl kill --signal SIGKILL move")
	m.hub.Run(t, m.db.unblock)
	wantTexts(t, m.web1.Run(t, "cat move.log"), "Webhooks fail", "Redeliver those for github", "run the same command again")
	wantFailure(t, m.web2.Machine, m.command, "nothing was changed", "has not finished")

	m.web1.Run(t, "systemctl start oncegate")
	m.wantSQLite(t)
	m.web1.Run(t, "oncegate events mark-done "+m.resolved.ID+" --reason 'checked the order'; oncegate inbox resume github")
	m.wantPushes(t, "push-", "push-early")
}

// wantSQLite checks that web1 runs on its old store, and that the store is whole.
func (m *move) wantSQLite(t *testing.T) {
	t.Helper()
	retryUntilSuccess(t, m.web1.Machine, "oncegate healthcheck; test ! -e /etc/oncegate/store.secret")
	deliverTo(t, m.web1, m.done, "replay")
	deliverTo(t, m.web1, m.held, "held")
}

// fail makes a move fail, because the delivery log's table has the wrong columns.
func (m *move) fail(t *testing.T) {
	defer m.query(t, "DROP TABLE oncegate_delivery_log;")
	wantFailure(t, m.web1.Machine, m.command, "keeps its SQLite store", "run the same command again")
	m.wantSQLite(t)
}

// leaveUnsavedWrite kills oncegate while an event's success is only in the journal, and another event
// waits in the inbox.
func (m *move) leaveUnsavedWrite(t *testing.T) {
	storePush(t, m.web1, "slow")
	m.wantPushes(t, "slow", "slow")
	m.web1.Run(t, "oncegate inbox pause github --reason 'during the move'; sleep 6") // workers look for a pause every few seconds
	storePush(t, m.web1, "push-waiting")
	m.web1.Write(t, "/root/lock.php", `<?php $db = new PDO('sqlite:/var/lib/oncegate/oncegate.db'); $db->exec('BEGIN IMMEDIATE'); touch('/root/locked'); sleep(3600);`)
	m.web1.Run(t, `systemd-run --unit lock php /root/lock.php
until test -e locked; do sleep 0.1; done
touch /home/forge/shop/storage/release
until grep -qa '"Change"' /var/lib/oncegate/settles-0.journal; do sleep 0.1; done
systemctl kill --signal SIGSTOP oncegate
systemctl stop --no-block oncegate
systemctl kill --signal SIGKILL oncegate || true
systemctl stop oncegate lock`)
	wantTexts(t, m.web1.Run(t, "oncegate events list --scope github --status running,unknown"), "slow")
}

func (m *move) moveFirst(t *testing.T) {
	m.web1.Run(t, "md5sum /var/lib/oncegate/credentials.key > key.md5")
	wantTexts(t, m.web1.runSecretly(t, m.command), "Moved the events")
	deliverTo(t, m.web1, m.done, "replay")
	deliverTo(t, m.web1, m.resolved, "replay")
	deliverTo(t, m.web1, m.held, "held")
	wantTexts(t, m.web1.Run(t, "oncegate events audit"), "before the move", "checked the order", "during the move")
	wantTexts(t, m.web1.Run(t, "oncegate events list --scope github --status pending"), "push-waiting")
	retryUntilSuccess(t, m.web1.Machine, "oncegate events list --scope github --status done | grep slow")

	m.web1.Run(t, "oncegate inbox resume github")
	retryUntilSuccess(t, m.web1.Machine, "test $(oncegate events list --scope github --status done --json | wc -l) = 3")
	m.wantPushes(t, "push-", "push-early", "push-waiting")
	m.wantPushes(t, "slow", "slow")

	m.web1.Run(t, guideScripts(t, "After a move")[0]+"if grep -ra cus_fails /var/lib/oncegate/; then exit 1; fi")
	m.web1.Run(t, "md5sum --check key.md5") // the copied requests may need the key
	if out := m.web1.runSecretly(t, m.command); strings.Contains(out, "Moving") {
		t.Error("the same command moved the events again")
	}
}

// moveSecond merges web2's events into the store while web1 keeps running.
func (m *move) moveSecond(t *testing.T) {
	const pid = "systemctl show --property MainPID oncegate"
	before := m.web1.Run(t, pid)
	wantTexts(t, m.web2.runSecretly(t, m.command), "Moved the events")
	if after := m.web1.Run(t, pid); after != before {
		t.Errorf("web1 was restarted: %s became %s", before, after)
	}
	deliverTo(t, m.web1, m.own, "replay")
	deliverTo(t, m.web2, m.done, "replay")
	deliverTo(t, m.web2, m.held, "held")
	for _, e := range []harness.Event{m.done, m.held, m.resolved, m.own} {
		m.wantPayments(t, e, 1)
	}
	m.wantOnce(t)
}

// changePassword gives web1 the database's new password from .env, and web2 a URL with that password.
func (s *sharedSite) changePassword(t *testing.T) {
	const password = "hunter2-next"
	s.query(t, fmt.Sprintf(s.db.setPassword, password))
	const editEnv = "sed -i 's/^DB_PASSWORD=.*/DB_PASSWORD=" + password + "/' /home/forge/shop/.env; "
	const cure = "oncegate init --site shop.example --store laravel --apply"
	wantFailure(t, s.web1.Machine, editEnv+"oncegate init --apply", "nothing was changed", cure)
	wantFailure(t, s.web1.Machine, "oncegate status", cure)
	s.web1.runSecretly(t, cure)
	s.web2.Write(t, "/root/url", s.db.scheme+"://shop:"+password+"@db.example/shop\n")
	s.web2.runSecretly(t, editEnv+"oncegate init --store - --apply <url")
	s.wantOnce(t)
}
