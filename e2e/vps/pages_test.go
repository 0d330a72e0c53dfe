package vps_test

import (
	"strings"
	"testing"

	"oncegate/e2e/vps"
)

// shopPages are ordinary pages of the shop. Between them, they show the visitor's address, links that
// the app generates, a redirect by the app, one by the web server, and a missing page.
const shopPages = "/ /address /echo /link /moved /assets /missing"

// visitPages returns the status, redirect and body that a visitor gets from each of the paths, which
// are separated by spaces.
func visitPages(t *testing.T, m *vps.Machine, paths string) string {
	t.Helper()
	return m.Run(t, `for path in `+paths+`; do
	curl -sS --interface 127.0.0.9 -w "\n$path: %{http_code} %{redirect_url}\n" "https://shop.example$path"
done`)
}

// recordPages saves what visitors see before oncegate is installed.
func (f *vpsFixture) recordPages(t *testing.T) {
	t.Helper()
	f.pages = visitPages(t, f.Machine, shopPages)
	wantTexts(t, f.pages, `"ip":"127.0.0.9"`, "/address: 200", `https:\/\/shop.example\/ticket`, "/moved: 302 https://shop.example/address", "/missing: 404")
}

// wantSamePages checks that visitors see what recordPages saved.
func (f *vpsFixture) wantSamePages(t *testing.T, when string) {
	t.Helper()
	if got := visitPages(t, f.Machine, shopPages); got != f.pages {
		t.Errorf("%s, visitors get\n%s\nwant\n%s", when, got, f.pages)
	}
}

// wantPagesIndependent checks the pages while oncegate runs, and while it is stopped.
func (f *vpsFixture) wantPagesIndependent(t *testing.T) {
	t.Helper()
	f.wantSamePages(t, "after the installation")
	f.Run(t, "systemctl stop oncegate")
	f.wantSamePages(t, "with oncegate stopped")
	f.Run(t, "systemctl start oncegate")
	retryUntilSuccess(t, f.Machine, "oncegate healthcheck")
}

// answerPrompt enters channelURL where a guide's script asks for a notification URL.
func answerPrompt(script string) string {
	return strings.ReplaceAll(script, "read -rs url", "read -rs url <<<"+channelURL)
}
