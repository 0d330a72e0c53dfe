//go:build integration

package configfile

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestDotenvCasesMatchLaravel(t *testing.T) {
	var files []string
	for _, c := range dotenvCases() {
		files = append(files, c.text)
	}
	compareWithLaravel(t, files)
}

func TestGeneratedDotenvMatchesLaravel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	files := make([]string, 4000)
	for i := range files {
		files[i] = generateDotenv(random)
	}
	if accepted := compareWithLaravel(t, files); accepted < len(files)/2 {
		t.Errorf("Laravel accepted %d of %d files, want at least half", accepted, len(files))
	}
}

// generateDotenv returns a random file, which may be invalid. It avoids the syntax in
// dotenvDisputedCases.
func generateDotenv(random *rand.Rand) string {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	text := func(extra ...string) string {
		pieces := append(extra, "x", "whsec_9", "é", "日", "\xe9-", "#", "=+", "/@:%", "$", "$AA", "${", "}",
			"${AA}", "${BB}", "${EXT}", "${UNSET}", "${AA:-x}", "${${c.1}}", "AA", `\\`, `\n`, `\$`, `\${AA}`,
			"null", "(NULL)", "True", "(false)", "empty")
		var b strings.Builder
		for range random.IntN(5) {
			b.WriteString(pick(pieces...))
		}
		return b.String()
	}
	var file strings.Builder
	for range 1 + random.IntN(6) {
		name := pick("", "", " ", "\t", "export ") + pick("AA", "BB", "c.1", "EXT", "'AA'")
		equals := pick("=", "=", " = ", "=\t")
		end := pick("", "", " ", "#x", " # it's", ` # a "b"`)
		file.WriteString(pick(
			name+equals+text("'", `\`, " ", `x"y"`)+end,
			name+equals+`'`+text(" ", "\t", `\`, `"`, `"x"`)+`'`+end,
			name+equals+`"`+text(" ", "\t", `\"`, `\t`, `\q`, "'", "'x'")+`"`+end,
			name+`="`+text(" ")+"\n"+text(" ", "\n", `\"`, "BB=1")+pick(`x"`+end, "\n\""),
			pick("", " ", strings.TrimSpace(name), "#"+text(" ", "'"), `# AA="x"`),
		))
		file.WriteString("\n")
	}
	return strings.ReplaceAll(file.String(), "\n", pick("\n", "\r\n", "\r"))
}

// compareWithLaravel checks that parseDotenv and Laravel reject the same files and read the
// same values from the others. It returns the number of files that Laravel accepted.
func compareWithLaravel(t *testing.T, files []string) (accepted int) {
	t.Helper()
	for i, laravel := range readWithLaravel(t, files) {
		file, err := parseDotenv([]byte(files[i]), map[string]string{"EXT": "outside"})
		if laravel == nil {
			if err == nil {
				t.Errorf("%q: got no error, but Laravel rejects the file", files[i])
			}
			continue
		}
		accepted++
		if err != nil {
			t.Errorf("%q: got error %q, but Laravel accepts the file", files[i], err)
			continue
		}
		values := map[string]dotenvValue{}
		for name, text := range laravel {
			if text == nil {
				values[name] = dotenvValue{null: true}
			} else {
				values[name] = dotenvValue{text: *text}
			}
		}
		if got, want := formatDotenv(file.values), formatDotenv(values); got != want {
			t.Errorf("%q:\ngot  %s\nwant %s", files[i], got, want)
		}
	}
	return accepted
}

// readWithLaravel returns the variables of each file, or nil for a file that Laravel rejects.
func readWithLaravel(t *testing.T, files []string) []map[string]*string {
	t.Helper()
	var contents [][]byte // JSON encodes bytes as base64, which preserves invalid UTF-8
	for _, file := range files {
		contents = append(contents, []byte(file))
	}
	input, err := json.Marshal(contents)
	if err != nil {
		t.Fatal(err)
	}
	script, err := filepath.Abs("testdata/laravel-env.php")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "php", script)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"EXT=outside"}
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("running PHP: %v\n%s", err, out)
	}
	var results []map[string]*string
	if err := json.Unmarshal(out, &results); err != nil {
		t.Fatalf("decoding PHP's output: %v\n%s", err, out)
	}
	if len(results) != len(files) {
		t.Fatalf("got %d results, want %d", len(results), len(files))
	}
	return results
}
