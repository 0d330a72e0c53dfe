package harness

import (
	"os"
	"path/filepath"
	"testing"
)

// LoadWithComposer extends an app's autoloader, which is a file in root. Like the autoloader that
// Composer generates, it then registers Composer's ClassLoader, and runs the PHP statements in code
// as if they were one of a package's "files".
func LoadWithComposer(t testing.TB, root, autoloader, code string) {
	t.Helper()
	const register = `
require_once '/usr/share/php/Composer/Autoload/ClassLoader.php';
$loader = new Composer\Autoload\ClassLoader();
$loader->add('', explode(PATH_SEPARATOR, get_include_path()));
$loader->register(true);
`
	path := filepath.Join(root, autoloader)
	source, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, append(source, register+code...), 0o644); err != nil {
		t.Fatal(err)
	}
}
