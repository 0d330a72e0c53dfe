package agent

import (
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/transport/agentproto"
)

// A loadedClass describes Stripe's ApiRequestor, which the agent hooks, in one request.
type loadedClass struct {
	File            string
	Line            int  // where the class begins
	Hits            int  // how often OPcache has served it
	WatchesCurl     bool // whether the agent has declared curl_exec in the app's namespace
	SettingsChanged bool // whether loading it left PHP's settings changed
}

func (c loadedClass) hooked() bool { return strings.HasPrefix(c.File, "oncegate://") }

func decodeClass(t *testing.T, response harness.Response) (c loadedClass) {
	t.Helper()
	if err := json.Unmarshal(response.Body, &c); err != nil {
		t.Fatalf("got %v: %v", response, err)
	}
	if c.SettingsChanged {
		t.Errorf("loading %s changed the app's settings", c.File)
	}
	if c.WatchesCurl != c.hooked() {
		t.Errorf("got %+v, want the agent to watch curl in webhooks and not in pages", c)
	}
	return c
}

func (s *site) classOfWebhook(t *testing.T) loadedClass {
	t.Helper()
	e := newEvent("describe Stripe")
	response, _, err := s.sendTicket(t, e, ticketIn(agentproto.Track, e))
	if err != nil {
		t.Fatalf("got %v: %v", response, err)
	}
	return decodeClass(t, response)
}

func (s *site) classOfPage(t *testing.T) loadedClass {
	t.Helper()
	return decodeClass(t, s.deliver(t, newEvent("describe Stripe")))
}

func TestHookedClassesAreCached(t *testing.T) {
	t.Parallel()
	s := newSite(t, siteOptions{database: sqlite, ini: []string{"opcache.validate_timestamps=0"}})
	s.newGate(t, gateOptions{mode: agentproto.Track}) // creates the marker table

	for range 2 {
		if page := s.classOfPage(t); page.hooked() {
			t.Errorf("a page got the class from %s, want the app's own file", page.File)
		}
		if webhook := s.classOfWebhook(t); !webhook.hooked() {
			t.Errorf("a webhook got the class from %s, want the hooked class", webhook.File)
		}
	}
	old := s.classOfWebhook(t)
	if old.Hits == 0 {
		t.Errorf("OPcache has never served %s", old.File)
	}

	file := s.root + "/Stripe/ApiRequestor.php"
	source, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, file, strings.Replace(string(source), "\n", "\n\n", 1))
	if got := s.classOfWebhook(t); got.Line != old.Line+1 || !got.hooked() {
		t.Errorf("after a deploy: got %+v, want the hooked class at line %d", got, old.Line+1)
	}
}

func TestHooksWorkWithoutTheCache(t *testing.T) {
	t.Parallel()
	libraries, err := exec.Command("php", "-r", "echo get_include_path();").Output()
	if err != nil {
		t.Fatal(err)
	}
	lockedIncludePath := string(libraries) + ":.." // the app's folder is above PHP's working directory
	// Laravel itself calls ini_set, so a site that disables it must define a replacement.
	withoutINISet := func(replacement string) siteOptions {
		return siteOptions{ini: []string{"disable_functions=ini_set", "oncegate.prepend_file=" + phpFile(t, replacement)}}
	}

	for name, o := range map[string]siteOptions{
		"ini_set is disabled":        withoutINISet(`namespace Illuminate\Foundation\Bootstrap; function ini_set() {}`),
		"ini_set does nothing":       withoutINISet(`function ini_set() {}`),
		"the include path is locked": {pool: []string{"php_admin_value[include_path] = " + lockedIncludePath}},
		"revalidation is locked":     {pool: []string{"php_admin_flag[opcache.revalidate_path] = off"}},
		"OPcache is off":             {ini: []string{"opcache.enable=0"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o.database = sqlite
			s := newSite(t, o)
			s.newGate(t, gateOptions{mode: agentproto.Track}) // creates the marker table
			if webhook := s.classOfWebhook(t); !webhook.hooked() {
				t.Errorf("a webhook got the class from %s, want the hooked class", webhook.File)
			}
			if page := s.classOfPage(t); page.hooked() {
				t.Errorf("a page got the class from %s, want the app's own file", page.File)
			}
		})
	}
}

func TestDisabledFunctionLeavesOtherDetectionOn(t *testing.T) {
	t.Parallel()
	app := newSite(t, siteOptions{database: sqlite})
	app.installMarkerTable(t)
	for _, c := range []struct{ disabled, handler, wantEffect string }{
		{"get_declared_classes,get_declared_traits,get_defined_functions", "use curl", calledAPI},
		{"curl_errno,curl_multi_add_handle", "use curl", calledAPI},
		{"curl_getinfo", "use File", "changed a file"},
	} {
		t.Run(c.disabled, func(t *testing.T) {
			s := app.withPHP(t, siteOptions{ini: []string{"disable_functions=" + c.disabled}})
			s.wantPage(t, c.handler)
			_, outcome := s.track(t, newEvent(c.handler))
			if got := outcome.ExternalEffects(); !strings.Contains(got, c.wantEffect) {
				t.Errorf("the effects are %q, want %q", got, c.wantEffect)
			}
		})
	}
}
