package setup

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/internal/testenv"
)

const channels = "https://chat.example/first\nhttps://chat.example/second"

// newServerFixture returns a server that has only the oncegate.yaml of an enforced site with the agent,
// a shared store and two channels, and the options that set it up.
func newServerFixture(t *testing.T) (f fixture, text string, o Options) {
	f = newAgentFixture(t, toPHP)
	o = withAgent()
	o.Mode, o.Store, o.Notify = config.ModeEnforce, otherStore, channels
	first, output := f.plan(t, "current", o)
	if first.Config == nil {
		t.Fatal(output)
	}
	address := func() string { return fmt.Sprint("127.0.0.1:", testenv.Port(t)) }
	text = strings.NewReplacer(first.Listen, address(), first.Inner, address()).Replace(first.overlay()[f.configFile()])
	text += "health: " + address() + "\nadmin: " + address() + "\n"
	f.write(t, "etc/oncegate.yaml", text)
	return f, text, Options{Kind: Laravel, Store: otherStore, Notify: channels}
}

func TestNewServerStartsFromTheTeamsConfiguration(t *testing.T) {
	f, text, o := newServerFixture(t)
	p := f.apply(t, "current", o)
	if got := f.configText(t); got != text {
		t.Errorf("the configuration was changed to:\n%s", got)
	}
	wantStore(t, p, otherStore)
	f.wantSecret(t, stripeVariable, "whsec_of_these_tests_only")
	f.wantSecret(t, "notify-2", "https://chat.example/second")
	wantTexts(t, p.Diff(), "+    listen "+p.Config.Upstream.Address, "+    server "+p.Config.Listen, "+auto_prepend_file",
		"LoadCredential=store.secret", "LoadCredential=notify.secret", "LoadCredential=agent.secret", "LoadCredential="+stripeVariable)
	if !p.Files[f.secretFile(stripeVariable)].FromApp {
		t.Error("the secret does not count as a copy from .env")
	}
	if again, _ := f.plan(t, "current", Options{Kind: Laravel}); again.Config == nil || again.Diff() != "" {
		t.Errorf("a second run failed, or has changes:\n%s", again.Diff())
	}
}

func TestNewServerLoadsTheAgentOfAnObservedSite(t *testing.T) {
	f, _, o := newServerFixture(t)
	f.edit(t, "etc/oncegate.yaml", "mode: enforce", "mode: observe")
	wantTexts(t, f.apply(t, "current", o).Diff(), "+auto_prepend_file")
}

func TestNewServerAsksForWhatIsMissing(t *testing.T) {
	f, _, _ := newServerFixture(t)
	f.write(t, "current/.env", "")
	_, output := f.plan(t, "current", Options{Kind: Laravel})
	wantTexts(t, output, "store.secret is missing; add --store", "notify-2.secret is missing; pass the channel's URL with --notify",
		"set "+stripeVariable+" in DIR/current/.env")
}

func TestNewServerKeepsSecretFilesThatWereCopied(t *testing.T) {
	f, _, o := newServerFixture(t)
	f.write(t, "etc/store.secret", otherStore+"\n")
	o.Store = ""
	p := f.apply(t, "current", o)
	wantStore(t, p, otherStore)
	wantTexts(t, p.Diff(), "LoadCredential=store.secret")
}

func TestNewServerRefusesAPortThatIsInUse(t *testing.T) {
	f, _, o := newServerFixture(t)
	p, _ := f.plan(t, "current", o)
	for name, address := range map[string]string{"listen": p.Listen, "upstream": p.Inner, "health": p.Config.Health, "admin": p.Config.Admin} {
		l, err := net.Listen("tcp", address)
		must(t, err)
		_, output := f.plan(t, "current", o)
		must(t, l.Close())
		wantTexts(t, output, address+" for "+name+" is in use")
	}
}

func TestNewServerReadsTheConfigurationAsWindowsSavesIt(t *testing.T) {
	f, text, o := newServerFixture(t)
	f.write(t, "etc/oncegate.yaml", "\ufeff"+strings.ReplaceAll(text, "\n", "\r\n"))
	wantStore(t, f.apply(t, "current", o), otherStore)
}

func TestSecretOfARouteFromGitIsCopied(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.apply(t, "current", Options{})
	f.write(t, "current/.env", stripeVariable+"=whsec_of_these_tests_only\nHUB_SECRET=the-secret-of-github\n")
	f.write(t, "etc/oncegate.yaml", f.configText(t)+"  github: {path: /github, provider: github, secrets: 'file:DIR/etc/HUB_SECRET.secret'}\n")
	f.apply(t, "current", Options{})
	f.wantSecret(t, "HUB_SECRET", "the-secret-of-github")
}

func TestUndoSavesTheTeamsConfiguration(t *testing.T) {
	f, text, o := newServerFixture(t)
	f.apply(t, "current", o)
	f.undo(t)
	if saved, err := os.ReadFile(f.savedConfigFile()); string(saved) != text || err != nil {
		t.Errorf("got the error %v, and the saved configuration:\n%s", err, saved)
	}
}
