package cli

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/config/configfile"
)

// installSite creates the files of a site with an empty store in dir.
func installSite(t *testing.T, dir, name string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, configfile.DefaultPath)
	writeFile(t, file, "state_dir: "+t.TempDir()+"\n"+hookConfig)
	writeFile(t, filepath.Join(dir, configfile.InitRecord), `{"name": "`+name+`"}`)
	var out strings.Builder
	if code := (&program{stdout: &out, stderr: &out}).run(t.Context(), []string{"store", "migrate", "--config", file}); code != exitOK {
		t.Fatalf("store migrate exited with %d:\n%s", code, &out)
	}
}

func TestEmptyResultNamesTheSite(t *testing.T) {
	system, elsewhere := t.TempDir(), t.TempDir()
	stderrOf := func(command string) string {
		var out, errOut strings.Builder
		(&program{stdout: &out, stderr: &errOut, systemDir: system}).run(t.Context(), strings.Fields(command))
		if strings.Contains(out.String(), "--site") {
			t.Errorf("%s: the note is in the data:\n%s", command, &out)
		}
		return errOut.String()
	}
	installSite(t, system, "books.example")
	installSite(t, elsewhere, "other.example")
	if got := stderrOf("events list"); strings.Contains(got, "--site") {
		t.Errorf("with one site, got:\n%s", got)
	}

	installSite(t, filepath.Join(system, "sites", "games.example"), "games.example")
	const books = "only the site books.example was searched; choose another with --site: games.example\n"
	for command, want := range map[string]string{
		"events list --search 4471":        books,
		"events list --search 4471 --csv":  books,
		"events list --search 4471 --json": books,
		"events list --tag order=4471":     books,
		"events show evt_1":                books,
		"events list --site games.example": "only the site games.example was searched; choose another with --site: books.example\n",
	} {
		if got := stderrOf(command); !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %q, want it to end with %q", command, got, want)
		}
	}
	if got := stderrOf("events list --config " + filepath.Join(elsewhere, configfile.DefaultPath)); strings.Contains(got, "--site") {
		t.Errorf("with a configuration that belongs to no site, got:\n%s", got)
	}
}

// installTwoSites creates books.example and games.example, and returns the system's folder.
func installTwoSites(t *testing.T) string {
	t.Helper()
	system := t.TempDir()
	installSite(t, system, "books.example")
	installSite(t, filepath.Join(system, "sites", "games.example"), "games.example")
	return system
}

// runOnServer returns all output of a command on a server whose configuration is in system.
func runOnServer(t *testing.T, system, command string, env ...string) string {
	var out strings.Builder
	(&program{stdout: &out, stderr: &out, systemDir: system, env: env}).run(t.Context(), strings.Fields(command))
	return out.String()
}

const askForSite = "this server has several sites; choose one with --site: books.example, games.example"

func TestChangingEventsNeedsASite(t *testing.T) {
	system, single := installTwoSites(t), t.TempDir()
	installSite(t, single, "books.example")
	first := filepath.Join(system, configfile.DefaultPath)
	for _, command := range []string{
		"events retry evt_1", // without --reason, so that it does not call the admin API
		"events retry --tag order=4471 --yes",
		"events retry evt_1 --env-file .env",
		"events mark-done evt_1 --reason=sent",
		"events discard evt_1 --reason=test",
		"events erase --tag order=4471 --reason=gone",
		"inbox pause hook",
		"inbox resume hook",
		"inbox drain hook",
		"store backup missing/file",
		"store copy",
		"store restored",
		"store accept-key hook 5d41402abc4b",
		"send --body missing.json",
		"send --event evt_1 --route missing",
		"send --sample business --route missing",
	} {
		if got := runOnServer(t, system, command); !strings.Contains(got, askForSite) {
			t.Errorf("%s: got %q, want it to ask for a site", command, got)
		}
		for when, got := range map[string]string{
			"with --site":          runOnServer(t, system, command+" --site books.example"),
			"with --config":        runOnServer(t, system, command+" --config "+first),
			"with ONCEGATE_CONFIG": runOnServer(t, system, command, "ONCEGATE_CONFIG="+first),
			"with one site":        runOnServer(t, single, command),
		} {
			if strings.Contains(got, "several sites") {
				t.Errorf("%s, %s: got %q, want no question about the site", command, when, got)
			}
		}
	}
}

func TestOtherCommandsNeedNoSite(t *testing.T) {
	system := installTwoSites(t)
	for _, command := range []string{
		"events list", "events audit", "inbox", "store locks", "store migrate", "check",
		"send --route missing", "send --body missing.json --dry-run", "send --body missing.json --provider stripe",
		"inbox resume hook --admin not-a-url",
	} {
		if got := runOnServer(t, system, command); strings.Contains(got, "several sites") {
			t.Errorf("%s: got %q, want no question about the site", command, got)
		}
	}
}

func TestFailedTestEventIsMarkedDoneOnItsSite(t *testing.T) {
	system := installTwoSites(t)
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Oncegate-Result", "failed")
		w.WriteHeader(http.StatusInternalServerError)
	}))
	defer failing.Close()
	const stripe = "  stripe: {provider: stripe, path: /stripe, secrets: whsec_of_these_tests_only}\n"
	writeFile(t, filepath.Join(system, configfile.DefaultPath), "state_dir: "+t.TempDir()+"\n"+hookConfig+stripe)
	const want = "--reason test --scope stripe --site books.example\n"
	if got := runOnServer(t, system, "send --route stripe --url "+failing.URL+"/stripe"); !strings.Contains(got, want) {
		t.Errorf("got %q, want a command that ends with %q", got, want)
	}
}
