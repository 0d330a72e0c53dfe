package setup

import (
	"os"
	"strings"
	"testing"

	"oncegate/config"
)

const stripeVariable = "STRIPE_WEBHOOK_SECRET"

func (r fixture) wantSecret(t *testing.T, name, want string) {
	t.Helper()
	if got := readSecret(r.secretFile(name)); got != want {
		t.Errorf("the copy of %s is %q, want %q", name, got, want)
	}
}

func TestAppCannotChooseTheStore(t *testing.T) {
	for store, want := range map[string]string{"laravel": "sets no database", "${DB_URL}": "add it to DIR/etc/env"} {
		r := newFixture(t, mainSite+"}")
		r.apply(t, "current", Options{})
		r.write(t, "current/.env", stripeVariable+"=whsec_of_these_tests_only\nDB_URL=mysql://root@127.0.0.1:1/a")
		r.write(t, "etc/oncegate.yaml", r.configText(t)+"store: "+store+"\n")
		_, output := r.plan(t, "current", Options{})
		wantTexts(t, output, want)
	}
}

func TestAppsSecretIsCopiedLiterally(t *testing.T) {
	for _, secret := range []string{"file:/nonexistent/secret-of-root", "$2y-and-${ROOTS}-5d41402abc4b2a76", `5d41402abc4b2a76"], key: "`} {
		r := newFixture(t, mainSite+"}")
		r.write(t, "current/.env", "GITHUB_WEBHOOK_SECRET='"+secret+"'")
		r.apply(t, "current", Options{Routes: []string{"github=/hook"}})
		r.wantSecret(t, "GITHUB_WEBHOOK_SECRET", secret)
	}
}

func TestAppsParameterCannotReferToAVariable(t *testing.T) {
	r := newFixture(t, mainSite+"}")
	r.write(t, "current/.env", "DLOCAL_WEBHOOK_SECRET=5d41402abc4b2a76b9719d911017c592\n"+`DLOCAL_LOGIN='a${ROOTS}"}'`)
	r.apply(t, "current", Options{Routes: []string{"dlocal=/hook"}})
	wantTexts(t, r.configText(t), `{login: "a$${ROOTS}\"}"}`)
}

func TestAppCannotReplaceANotificationChannel(t *testing.T) {
	const channel = "https://chat.example/ours"
	r := newFixture(t, mainSite+"}")
	r.apply(t, "current", Options{Notify: channel})
	r.write(t, "current/.env", stripeVariable+"=whsec_of_these_tests_only\nnotify=https://chat.example/theirs")
	r.apply(t, "current", Options{})
	r.wantSecret(t, "notify", channel)
}

func TestAppsURLMustHaveAPlainHost(t *testing.T) {
	for url, want := range map[string]string{
		"https://shop.example:8443": "+public_url: https://shop.example:8443",
		`https://a";b$c`:            "no usable server_name",
	} {
		r := newFixture(t, "server { root DIR/current/public; }")
		r.write(t, "current/.env", stripeVariable+"=whsec_of_these_tests_only\nAPP_URL='"+url+"'")
		_, output := r.plan(t, "current", Options{})
		wantTexts(t, output, want)
	}
}

func TestAppsURLChoosesAmongTheSitesNames(t *testing.T) {
	r := newFixture(t, mainSite+"server_name www.shop.example; }")
	r.write(t, "current/.env", stripeVariable+"=whsec_of_these_tests_only\nAPP_URL=http://www.shop.example")
	_, output := r.plan(t, "current", Options{})
	wantTexts(t, output, "+public_url: https://www.shop.example ", `+namespace: "www.shop.example"`)
}

func TestRotatedSecretIsCopiedAgain(t *testing.T) {
	const rotated = "whsec_after_the_first_rotation"
	for _, edit := range []string{"", "# edited\n"} {
		r := newFixture(t, mainSite+"}")
		r.apply(t, "current", Options{})
		r.write(t, "etc/oncegate.yaml", r.configText(t)+edit)
		r.write(t, "etc/env", "UNRELATED=1\n")
		r.write(t, "current/.env", stripeVariable+"="+rotated)
		r.apply(t, "current", Options{})
		r.wantSecret(t, stripeVariable, rotated)
	}
}

func TestSecretThatTheAppRemoved(t *testing.T) {
	setUp := func(t *testing.T) fixture {
		r := newFixture(t, mainSite+"}")
		r.apply(t, "current", Options{})
		r.write(t, "current/.env", "STRIPE_SIGNING_SECRET=whsec_after_the_first_rotation")
		return r
	}
	t.Run("is deleted", func(t *testing.T) {
		r := setUp(t)
		p := r.apply(t, "current", Options{})
		r.wantSecret(t, stripeVariable, "")
		if text := r.configText(t) + p.serviceSettings(); strings.Contains(text, stripeVariable) {
			t.Errorf("the old secret is still in use:\n%s", text)
		}
	})
	t.Run("is reported if an edited file uses it", func(t *testing.T) {
		r := setUp(t)
		r.write(t, "etc/oncegate.yaml", r.configText(t)+"# edited\n")
		r.apply(t, "current", Options{})
		_, output := r.plan(t, "current", Options{})
		wantTexts(t, output, "oncegate still accepts this copy")
	})
}

func TestCopyOutlivesTheAppsFile(t *testing.T) {
	r := newFixture(t, mainSite+"}")
	r.apply(t, "current", Options{})
	r.write(t, "current/.env", "not a variable")
	r.apply(t, "current", Options{Mode: config.ModeOff})
	_, output := r.plan(t, "current", Options{})
	wantTexts(t, output, "{secrets DIR/current/.env warning", "line 1")
	must(t, os.Remove(r.dir+"/current/.env"))
	r.apply(t, "current", Options{})
	r.wantSecret(t, stripeVariable, "whsec_of_these_tests_only")
}

func TestInitWarnsIfItsOwnSecretHidesTheApps(t *testing.T) {
	r := newFixture(t, mainSite+"}")
	r.write(t, "etc/env", stripeVariable+"=whsec_before_the_first_rotation")
	_, output := r.plan(t, "current", Options{})
	wantTexts(t, output, "differs from the one in the app's .env")
}
