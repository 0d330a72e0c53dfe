package cli

import (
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
		"events list --search 4471":                books,
		"events list --search 4471 --csv":          books,
		"events list --search 4471 --json":         books,
		"events list --tag order=4471":             books,
		"events show evt_1":                        books,
		"events mark-done evt_1 --reason=sent":     books,
		"events erase --status=held --reason=gone": books,
		"events list --site games.example":         "only the site games.example was searched; choose another with --site: books.example\n",
	} {
		if got := stderrOf(command); !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %q, want it to end with %q", command, got, want)
		}
	}
	if got := stderrOf("events list --config " + filepath.Join(elsewhere, configfile.DefaultPath)); strings.Contains(got, "--site") {
		t.Errorf("with a configuration that belongs to no site, got:\n%s", got)
	}
}
