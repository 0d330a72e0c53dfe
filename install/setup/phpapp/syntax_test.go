//go:build integration

package phpapp

import (
	"os/exec"
	"strings"
	"testing"
)

// The oldest PHP in CI is 7.4, so no test runs these scripts on 7.2. This one asks PHP's tokenizer
// for the newer expressions that are easiest to write by habit.
func TestLaravelScriptsAvoidExpressionsThatPHP72Lacks(t *testing.T) {
	const findNewer = `
foreach (PhpToken::tokenize(stream_get_contents(STDIN)) as $token) {
    if ($token->is([T_FN, T_COALESCE_EQUAL, T_MATCH, T_NULLSAFE_OBJECT_OPERATOR])) {
        echo "$token->text on line $token->line\n";
    }
}`
	for name, script := range map[string]string{"routes.php": routesScript, "settings.php": settingsScript} {
		php := exec.CommandContext(t.Context(), "php", "-r", findNewer)
		php.Stdin = strings.NewReader(script)
		found, err := php.CombinedOutput()
		if err != nil {
			t.Fatalf("php: %v: %s", err, found)
		}
		if len(found) > 0 {
			t.Errorf("%s has these expressions, want none that PHP 7.2 lacks:\n%s", name, found)
		}
	}
}
