package cli

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

func TestDoctorMentionsPoolsOnlyIfOneMayRunTheApp(t *testing.T) {
	const down = "down"
	for name, c := range map[string]struct {
		server       string // the upstream's Server header
		hasPool      bool
		wantMentions bool
	}{
		"Express":                    {"", false, false},
		"Express beside a pool":      {"", true, false},
		"Gunicorn beside a pool":     {"gunicorn", true, false},
		"Tomcat beside a pool":       {"Apache-Coyote/1.1", true, false},
		"stopped app beside a pool":  {down, true, false},
		"nginx on a machine without": {"nginx", false, false},
		"nginx":                      {"nginx/1.22.1", true, true},
		"Apache":                     {"Apache/2.4.62 (Debian)", true, true},
		"Caddy":                      {"Caddy", true, true},
	} {
		t.Run(name, func(t *testing.T) {
			app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Server", c.server)
				w.WriteHeader(http.StatusNotFound)
			}))
			defer app.Close()
			if c.server == down {
				app.Close()
			}
			dir := t.TempDir()
			defer func(root string) { SystemRoot = root }(SystemRoot)
			SystemRoot = dir
			if c.hasPool {
				if err := os.MkdirAll(dir+"/etc/php/8.2/fpm/pool.d", 0o700); err != nil {
					t.Fatal(err)
				}
				writeFile(t, dir+"/etc/php/8.2/fpm/pool.d/www.conf", "[www]\nlisten = 9000\n")
			}
			writeFile(t, dir+"/oncegate.yaml", "upstream: "+app.URL+"\nroutes: {a: {path: /a, provider: stripe, secrets: whsec_of_these_tests_only}}")

			_, report, _ := runInProcess(t, []string{"HOME=" + dir}, "doctor", "--config", dir+"/oncegate.yaml")
			if !strings.Contains(report, "app_limit") {
				t.Errorf("the report does not mention app_limit:\n%s", report)
			}
			report = strings.ReplaceAll(report, dir, "") // it contains the test's name
			if got := strings.Contains(report, "pool") || strings.Contains(report, "PHP"); got != c.wantMentions {
				t.Errorf("the report mentions PHP or a pool: %v, want %v:\n%s", got, c.wantMentions, report)
			}
		})
	}
}
