package vps_test

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

const shopEnv = "/home/forge/shop/.env"

// These match the parts of the guide's section about rotation.
var (
	setupRow     = regexp.MustCompile("(?m)^\\|.*\\|.*`(.*)` \\| `(.*)` \\|$")
	numberedStep = regexp.MustCompile(`(?m)^\d+\. .*\n(?:(?:   .*)?\n)*`)
	stepBlock    = regexp.MustCompile("(?s)```(\\w+)\n(.*?)```")
)

// A rotationSetup describes how a site uses oncegate. The zero value is the app alone.
type rotationSetup struct {
	secretsFile, apply string // from the guide's table
	edited             bool
}

// A signer is a provider whose secret is being rotated.
type signer struct {
	name      string
	inbox     bool // whether its route has one
	old, next string
	inApp     string // the only secret that the app accepts
	signsWith []string
	events    []string // the IDs that it has sent during this rotation
	failed    []string // those that it lists as failed
}

// A rotationFixture is a Laravel shop with testdata/shops/rotation.php.
type rotationFixture struct {
	*shopFixture
	steps          []string
	stripe, github *signer
}

// tryRotation follows the guide to rotating a secret, with an event from Stripe and one from GitHub
// after each step.
func tryRotation(t *testing.T, dist string) {
	page, err := os.ReadFile("../../docs/guides/keys-and-secrets.md")
	if err != nil {
		t.Fatal(err)
	}
	guide := guideSection(string(page), "rotate-a-signing-secret")
	inboxSteps := numberedStep.FindAllString(guideSection(guide, "with-an-inbox"), -1)
	if len(inboxSteps) != 3 || !strings.Contains(inboxSteps[1], "(#with-any-setup)") {
		t.Fatalf("got the inbox's steps %q, want three, of which the second links to the general ones", inboxSteps)
	}
	generalSteps := numberedStep.FindAllString(guideSection(guide, "with-any-setup"), -1)
	steps := slices.Concat(inboxSteps[:1], generalSteps, inboxSteps[2:], []string{guideSection(guide, "limits-of-a-rotation")})
	rows := setupRow.FindAllStringSubmatch(guide, -1)
	if len(rows) != 2 {
		t.Fatalf("the guide's table has %d setups, want 2", len(rows))
	}
	withInit := rotationSetup{secretsFile: "/home/forge/shop/" + rows[0][1], apply: rows[0][2]}
	edited := rotationSetup{secretsFile: rows[1][1], apply: rows[1][2], edited: true}

	f := newRotationFixture(t, dist, steps)
	t.Run("the app alone", func(t *testing.T) { f.rotate(t, rotationSetup{}) })

	f.apply(t, initShop+" --route stripe=/stripe/webhook --route github=/github/webhook --notify "+channelURL)
	t.Run("init, without a command", f.rotateWithoutCommand)
	t.Run("init, keeping the old secret", func(t *testing.T) { f.keepOldSecret(t, guideSection(guide, "with-init")) })
	t.Run("init, direct", func(t *testing.T) { f.rotate(t, withInit) })

	// This gives Stripe's route an inbox. GitHub's can get one only by an edit.
	f.apply(t, "oncegate init --agent transaction --apply")
	f.stripe.inbox = true
	t.Run("init, inbox", func(t *testing.T) { f.rotate(t, withInit) })

	f.apply(t, "sed -i '/^    agent:/d; /^    mode:/d' /etc/oncegate/oncegate.yaml; "+edited.apply)
	f.stripe.inbox = false
	t.Run("edited, direct", func(t *testing.T) { f.rotate(t, edited) })

	f.apply(t, `sed -i 's/^    provider:.*/&\n    mode: inbox\n    schedule: [1h]/' /etc/oncegate/oncegate.yaml; `+edited.apply)
	f.stripe.inbox = true
	f.github.inbox = true
	t.Run("edited, inbox", func(t *testing.T) {
		f.failInTheInbox(t)
		f.rotate(t, edited)
	})
	t.Run("leaked", func(t *testing.T) { f.replaceLeakedSecret(t, guideSection(guide, "if-the-secret-has-leaked"), edited) })
}

func newRotationFixture(t *testing.T, dist string, steps []string) *rotationFixture {
	f := &rotationFixture{
		shopFixture: &shopFixture{vpsFixture: newVPSShop(t)},
		steps:       steps,
		stripe:      &signer{name: "stripe"},
		github:      &signer{name: "github"},
	}
	upload(t, f.Machine, dist, "*.deb")
	upload(t, f.Machine, "testdata/shops", "rotation.php")
	f.Run(t, `dpkg -i oncegate_*.deb
cp rotation.php /home/forge/shop/routes/webhooks.php
sed -i '/^STRIPE_/d' `+shopEnv+`
install -D -m 666 /dev/null /srv/shop/ledger`+moveShopToPostgres)
	startChannel(t, f.Machine)
	for _, p := range f.providers() {
		f.replaceSecretAtOnce(t, p)
	}
	return f
}

func (f *rotationFixture) providers() []*signer { return []*signer{f.stripe, f.github} }

// apply runs a script that restarts oncegate, and waits until webhooks can reach it.
func (f *rotationFixture) apply(t *testing.T, script string) {
	t.Helper()
	f.Run(t, script)
	retryUntilSuccess(t, f.Machine, "oncegate healthcheck")
	f.waitReload(t)
}

// rotate follows the steps for both providers, and checks that each event is booked once.
func (f *rotationFixture) rotate(t *testing.T, setup rotationSetup) {
	for _, p := range f.providers() {
		p.chooseSecret()
	}
	for _, step := range f.steps {
		for _, p := range f.providers() {
			f.followText(t, p, step, setup)
			f.followCode(t, p, step, setup)
		}
		if strings.Contains(step, "Then apply the change") && setup.apply != "" {
			f.apply(t, setup.apply)
		}
		for _, p := range f.providers() {
			f.sendDuring(t, p, step)
		}
	}
	for _, p := range f.providers() {
		if got := f.sendSigned(t, p, f.event().ID, p.old); got.OK() {
			t.Errorf("%s's old secret still works: %v", p.name, got)
		}
		if setup.apply != "" {
			f.sendSigned(t, p, p.events[0], p.next) // must still be a duplicate
		}
		f.wantBookedOnce(t, p)
	}
}

// sendDuring sends an event, which may fail only where it would without oncegate.
func (f *rotationFixture) sendDuring(t *testing.T, p *signer, step string) {
	got := f.sendNew(t, p)
	mustFail := !p.inbox && !slices.Contains(p.signsWith, p.inApp)
	if got.OK() == mustFail || (got.Result() == "accepted") != p.inbox {
		t.Errorf("%s got %v, want success = %t and inbox = %t, in step %.40q", p.name, got, !mustFail, p.inbox, step)
	}
}

// followText does what a step asks without a code block.
func (f *rotationFixture) followText(t *testing.T, p *signer, step string, setup rotationSetup) {
	switch {
	case strings.Contains(step, "At Stripe, roll the secret") && p == f.stripe:
		p.signsWith = []string{p.next, p.old}
	case strings.Contains(step, "Give the app the new secret. Then give it to the provider"):
		f.giveToApp(t, p)
		f.sendDuring(t, p, step)
		p.signsWith = []string{p.next}
	case strings.Contains(step, "Remove the old secret") && setup.secretsFile != "":
		f.Run(t, p.adapt("sed -i '/=whsec_old$/d' ")+setup.secretsFile)
		if setup.edited {
			f.Run(t, p.adapt(`sed -i 's|, "${STRIPE_WEBHOOK_SECRET_PREVIOUS}"||' /etc/oncegate/oncegate.yaml`))
		}
	case strings.Contains(step, "redeliver the events"):
		f.redeliver(t, p)
	}
}

// followCode applies those of a step's code blocks that the setup needs.
func (f *rotationFixture) followCode(t *testing.T, p *signer, step string, setup rotationSetup) {
	for _, block := range stepBlock.FindAllStringSubmatch(p.adapt(step), -1) {
		language := block[1]
		code := strings.TrimSpace(strings.ReplaceAll(block[2], "\n   ", "\n"))
		switch {
		case language == "ini" && setup.secretsFile != "":
			f.Run(t, fmt.Sprintf("sed -i '/^%s_/d' %s; echo '%s' >> %[2]s", strings.ToUpper(p.name), setup.secretsFile, code))
			if setup.secretsFile == shopEnv {
				p.inApp = p.next
			}
		case language == "yaml" && setup.edited:
			f.Run(t, fmt.Sprintf("sed -i 's|secrets:.*%s_.*|%s|' /etc/oncegate/oncegate.yaml", strings.ToUpper(p.name), code))
		case language == "sh" && p.inbox:
			for command := range strings.Lines(code) {
				if out, err := f.Try(t, command); err != nil && !strings.Contains(out, "no events match") {
					t.Fatalf("%s: %v\n%s", command, err, out)
				}
			}
		}
	}
}

// failInTheInbox leaves an event of each provider waiting for a retry after an unknown outcome.
func (f *rotationFixture) failInTheInbox(t *testing.T) {
	f.Run(t, "touch /srv/shop/database-is-down")
	for _, p := range f.providers() {
		f.sendNew(t, p)
	}
	for _, p := range f.providers() {
		retryUntilSuccess(t, f.Machine, "oncegate events list --json --status unknown --until 1s | grep "+p.events[0])
	}
	f.Run(t, "rm /srv/shop/database-is-down")
}

// rotateWithoutCommand gives a new secret only to GitHub and the app. It does so again while nothing
// follows the app's secrets, and then takes the advice of the notification.
func (f *rotationFixture) rotateWithoutCommand(t *testing.T) {
	f.replaceSecretAtOnce(t, f.github)
	retryUntilSuccess(t, f.Machine, "journalctl -u oncegate | grep 'configuration reloaded'")
	if got := f.sendNew(t, f.github); !got.OK() {
		t.Errorf("with the new secret, a delivery got %v, want 200", got)
	}

	f.Run(t, "systemctl stop oncegate-secrets")
	f.replaceSecretAtOnce(t, f.github)
	if got := f.sendNew(t, f.github); got.Status != 401 {
		t.Errorf("got %v, want 401", got)
	}
	f.waitStatus(t, "", "oncegate-secrets.service has stopped")
	wantTexts(t, retryUntilSuccess(t, f.Machine, "grep redeliver /srv/messages"), "oncegate init")
	f.apply(t, "oncegate init --apply; systemctl is-active oncegate-secrets")
	f.redeliver(t, f.github)
	f.wantBookedOnce(t, f.github)
}

// keepOldSecret keeps GitHub's old secret in the variable that the recipe names. oncegate must accept it
// until it is removed, even after init has run again.
func (f *rotationFixture) keepOldSecret(t *testing.T, recipe string) {
	p := f.github
	variable := regexp.MustCompile(`STRIPE_\w+`).FindString(recipe)
	passes := func(secret string) bool { return f.sendSigned(t, p, f.event().ID, secret).Result() != "unverified" }
	f.Run(t, p.adapt("echo "+variable+"=whsec_new >> ")+shopEnv)
	f.replaceSecretAtOnce(t, p)
	testenv.Eventually(t, "oncegate accepts the new secret", func() bool { return passes(p.next) })
	if !passes(p.old) {
		t.Error("the old secret is rejected, want it accepted")
	}
	f.apply(t, "oncegate init --apply")
	if !passes(p.old) {
		t.Error("after init, the old secret is rejected, want it accepted")
	}
	f.Run(t, p.adapt("sed -i '/^"+variable+"=/d' ")+shopEnv)
	testenv.Eventually(t, "oncegate rejects the old secret", func() bool { return !passes(p.old) })
}

// replaceLeakedSecret follows the recipe while a genuine event and a forgery wait in Stripe's inbox.
func (f *rotationFixture) replaceLeakedSecret(t *testing.T, recipe string, setup rotationSetup) {
	p := f.stripe
	f.Run(t, "oncegate inbox pause stripe --reason test")
	f.sendNew(t, p)
	forgery := f.event().ID
	f.sendSigned(t, p, forgery, p.next)
	f.replaceSecretAtOnce(t, p)
	f.apply(t, p.adapt("sed -i 's/whsec_old/whsec_new/' ")+setup.secretsFile+"; "+setup.apply)
	f.Run(t, "oncegate inbox resume stripe")

	code := strings.NewReplacer("evt_1NxV", p.events[0], "evt_9XyZ", forgery).Replace(stepBlock.FindStringSubmatch(recipe)[2])
	list, decisions, _ := strings.Cut(code, "\n")
	for _, id := range []string{p.events[0], forgery} {
		retryUntilSuccess(t, f.Machine, list+" | grep "+id)
	}
	f.Run(t, decisions)
	f.wantBookedOnce(t, p)
	if got := f.recorded(t, forgery); got != 0 {
		t.Errorf("the forgery was booked %d times, want 0", got)
	}
}

func (f *rotationFixture) replaceSecretAtOnce(t *testing.T, p *signer) {
	p.chooseSecret()
	p.signsWith = []string{p.next}
	f.giveToApp(t, p)
}

func (f *rotationFixture) giveToApp(t *testing.T, p *signer) {
	f.Run(t, p.adapt("sed -i '/^STRIPE_WEBHOOK_SECRET=/d' "+shopEnv+"; echo STRIPE_WEBHOOK_SECRET=whsec_new >> "+shopEnv))
	p.inApp = p.next
}

// wantBookedOnce checks the events that p has sent, and then forgets them.
func (f *rotationFixture) wantBookedOnce(t *testing.T, p *signer) {
	t.Helper()
	testenv.Eventually(t, "every event from "+p.name+" is booked", func() bool {
		return !slices.ContainsFunc(p.events, func(id string) bool { return f.recorded(t, id) == 0 })
	})
	if got := f.recorded(t, "("+strings.Join(p.events, "|")+")"); got != len(p.events) {
		t.Errorf("%d events from %s were booked %d times", len(p.events), p.name, got)
	}
	p.events = nil
}

func (f *rotationFixture) sendNew(t *testing.T, p *signer) harness.Response {
	id := f.event().ID
	p.events = append(p.events, id)
	response := f.sendSigned(t, p, id, p.signsWith...)
	if !response.OK() {
		p.failed = append(p.failed, id)
	}
	return response
}

func (f *rotationFixture) redeliver(t *testing.T, p *signer) {
	for _, id := range p.failed {
		if got := f.sendSigned(t, p, id, p.signsWith...); !got.OK() {
			t.Errorf("%s's redelivery got %v, want 200", p.name, got)
		}
	}
	p.failed = nil
}

func (f *rotationFixture) sendSigned(t *testing.T, p *signer, id string, secrets ...string) harness.Response {
	body := fmt.Sprintf(`{"id":%q,"type":"payment_intent.succeeded","data":{"object":{"id":%[1]q}}}`, id)
	header := http.Header{"Content-Type": {"application/json"}}
	if p == f.github {
		header.Set("X-GitHub-Delivery", id)
		header.Set("X-Hub-Signature-256", "sha256="+hexHMAC(secrets[0], body))
	} else {
		now := fmt.Sprint(time.Now().Unix())
		signature := "t=" + now
		for _, secret := range secrets {
			signature += ",v1=" + hexHMAC(secret, now+"."+body)
		}
		header.Set("Stripe-Signature", signature)
	}
	return f.sender.Send(t.Context(), "https://shop.example/"+p.name+"/webhook", harness.Delivery{Header: header, Body: []byte(body)})
}

func hexHMAC(secret, text string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(text))
	return fmt.Sprintf("%x", mac.Sum(nil))
}

func (p *signer) chooseSecret() {
	p.old = p.next
	p.next = "whsec_" + rand.Text()
}

// adapt replaces the provider and the secrets in the guide's examples with p's.
func (p *signer) adapt(text string) string {
	return strings.NewReplacer("stripe", p.name, "STRIPE", strings.ToUpper(p.name), "whsec_old", p.old, "whsec_new", p.next).Replace(text)
}
