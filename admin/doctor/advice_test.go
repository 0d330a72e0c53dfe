package doctor

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	_ "modernc.org/sqlite"

	"oncegate/config"
	"oncegate/lock/store/sqlitestore"
)

func TestPoolBehindALink(t *testing.T) {
	t.Run("Debian's php-fpm.sock links to a versioned socket", func(t *testing.T) {
		dir := t.TempDir()
		socket, link := filepath.Join(dir, "php8.2-fpm.sock"), filepath.Join(dir, "php-fpm.sock")
		if err := os.WriteFile(socket, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(socket, link); err != nil {
			t.Fatal(err)
		}
		pools := filepath.Join(dir, "www.conf")
		if err := os.WriteFile(pools, []byte("[www]\nlisten = "+socket+"\nrequest_terminate_timeout = 15s\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		o := Options{Config: load(t, "upstream: fcgi+unix:"+link+"?root=/x\n", ""), FPM: []string{pools}}
		want(t, Examine(t.Context(), o), "app_limit", OK, "ends a request after 15s")
	})
}

func TestNewerTables(t *testing.T) {
	t.Run("advice mentions the newer release instead of credentials", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "oncegate.db")
		made := sqlitestore.Open(path, sqlitestore.Options{})
		if err := made.Migrate(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := made.Close(); err != nil {
			t.Fatal(err)
		}
		db, err := sql.Open("sqlite", path)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := db.Exec("ALTER TABLE claims RENAME COLUMN record TO other; PRAGMA user_version = 1000"); err != nil {
			t.Fatal(err)
		}
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
		store := sqlitestore.Open(path, sqlitestore.Options{NoMigrate: true})
		defer store.Close()
		for _, f := range Examine(t.Context(), Options{Config: load(t, "", ""), Store: store}) {
			if f.What == "store" && f.Verdict == Error {
				if !strings.Contains(f.Advice, "newer") || strings.Contains(f.Advice, "password") {
					t.Errorf("%s: advice = %q, want it to mention a newer version and no password", f.Found, f.Advice)
				}
				return
			}
		}
		t.Error("no error was reported")
	})
}

// writeFiles writes files to a new directory and returns it. DIR in a text stands for the directory.
func writeFiles(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestErrorPageThatHidesAGatewayError(t *testing.T) {
	for text, warned := range map[string]bool{
		"root DIR; error_page 500 502 504 /missing.html;":       true,
		"root DIR; error_page 504 =200 /50x.html;":              true,
		"error_page 502 https://status.example/;":               true,
		"root DIR; error_page 500 502 504 /50x.html;":           false,
		"root DIR; error_page 404 /missing.html;":               false,
		"# error_page 502 /missing.html;":                       false,
		"DocumentRoot DIR\nErrorDocument 503 /503.shtml":        true,
		"DocumentRoot DIR\nErrorDocument 503 /index.php":        true,
		"DocumentRoot DIR/blog":                                 true,
		"DocumentRoot \"DIR\"\nErrorDocument 503 /50x.html":     false,
		"Alias /error/ DIR/\nErrorDocument 503 /error/50x.html": false,
		"ErrorDocument 503 \"Try again later\"":                 false,
		"ErrorDocument 503 default":                             false,
	} {
		dir := writeFiles(t, map[string]string{"site": text, "50x.html": "", "index.php": "", "blog/.htaccess": "ErrorDocument 504 /504.html"})
		report := Examine(t.Context(), Options{Config: load(t, "", ""), Nginx: []string{dir + "/site"}, Apache: []string{dir + "/site"}})
		if strings.Contains(fmt.Sprint(report), "hides a gateway error") != warned {
			t.Errorf("%q: want a warning = %t", text, warned)
		}
	}
}

func TestRateLimitShouldRespondWith429(t *testing.T) {
	const givesUpAfter429 = "  okta: {path: /okta, provider: okta, secrets: 5d41402abc4b2a76b9719d911017c592}\n"
	for _, c := range []struct{ text, route, advice string }{
		{"limit_req zone=a;", "", "limit_req_status 429"},
		{"limit_conn a 1; limit_req_status 429;", "", "limit_conn_status 429"},
		{"limit_req zone=a;", givesUpAfter429, "exempt"},
		{"limit_req zone=a; limit_req_status 429;", "", ""},
		{"limit_req_zone $host zone=a:1m rate=1r/s; # limit_req zone=a;", "", ""},
	} {
		dir := writeFiles(t, map[string]string{"site": c.text})
		advice := ""
		for _, f := range Examine(t.Context(), Options{Config: load(t, "", c.route), Nginx: []string{dir + "/site"}}) {
			if f.What == "nginx" {
				advice += f.Advice
			}
		}
		if !strings.Contains(advice, c.advice) || (advice == "") != (c.advice == "") {
			t.Errorf("%s: the advice is %q, want %q", c.text, advice, c.advice)
		}
	}
}

func TestReloadThatKillsRequests(t *testing.T) {
	for _, c := range []struct {
		main, included string
		verdict        Verdict
	}{
		{";process_control_timeout = 0", "", Warning},
		{"process_control_timeout = 1m", "", OK},
		{"", "[global]\nprocess_control_timeout = 20", OK},
		{"process_control_timeout = 1m", "[global]\nprocess_control_timeout = 0", Warning},
	} {
		dir := writeFiles(t, map[string]string{"php-fpm.conf": c.main, "pool.d/www.conf": "[www]\nlisten = 9000", "pool.d/zz.conf": c.included})
		want(t, Examine(t.Context(), Options{Config: load(t, "", ""), FPM: []string{dir + "/pool.d/www.conf"}}), "reload", c.verdict, "")
	}
}

func TestFollowingTheAdviceForAStockPoolEndsTheWarning(t *testing.T) {
	examine := func(top, setting string) Report {
		dir := writeFiles(t, map[string]string{"www.conf": "[www]\nlisten = 9000\n" + setting})
		return Examine(t.Context(), Options{Config: load(t, top+"\n", ""), FPM: []string{dir + "/www.conf"}})
	}
	for _, top := range []string{"", "app_limit: 0s"} {
		advice := find(t, examine(top, ""), "app_limit").Advice
		setting := func(pattern string) string { return regexp.MustCompile(pattern).FindString(advice) }
		want(t, examine(setting(`app_limit: \w+`), setting(`request_terminate_timeout = \w+`)), "app_limit", OK, "")
	}
}

func TestRouteThatTakesTurnsGetsNoAdviceAboutClaims(t *testing.T) {
	c := load(t, "", "")
	c.Routes[0].Run = config.RunTurns
	c.Routes[0].Handling = config.HandleTurns
	c.Routes[0].Verifier = nil
	report := Examine(t.Context(), Options{Config: c})
	want(t, report, "secrets", Skipped, "the app must verify")
	for _, f := range report {
		if f.What == "retention" || f.What == "wait" {
			t.Errorf("got the finding %+v, want none about claims", f)
		}
	}
}
