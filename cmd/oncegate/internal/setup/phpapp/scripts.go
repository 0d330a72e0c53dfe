package phpapp

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"oncegate/internal/untrusted"
	"oncegate/provider"
	"oncegate/verify"
)

// maxSource bounds a PHP file that is read, in bytes.
const maxSource = 1 << 20

// eachSource calls f with the app's own PHP files below dir, by their relative names.
// It follows no link, and passes over what it may not read.
func eachSource(dir string, f func(name, text string)) error {
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
			return nil
		case err != nil:
			return err
		case e.IsDir() && slices.Contains([]string{"vendor", "node_modules", ".git"}, e.Name()):
			return fs.SkipDir
		case !e.Type().IsRegular() || path.Ext(name) != ".php":
			return nil
		}
		if info, err := e.Info(); err != nil || info.Size() > maxSource {
			return err
		}
		text, err := untrusted.ReadFile(path.Join(dir, name), maxSource)
		if errors.Is(err, fs.ErrPermission) {
			return nil
		}
		f(name, string(text))
		return err
	})
}

// Scripts returns the scripts in a document root that read a request's body, and are
// named like a webhook or look at one provider's signature.
func Scripts(root string, presets []*provider.Preset) (hooks []Webhook, err error) {
	err = eachSource(root, func(name, text string) {
		// A route at the front controller would take the whole site's forms.
		if name == "index.php" || !strings.Contains(text, "php://input") && !strings.Contains(text, "$_POST") {
			return
		}
		if signer := signerIn(text, presets); signer != "" || namesWebhook(name) {
			hooks = append(hooks, Webhook{Path: "/" + name, Provider: cmp.Or(signer, providerIn(name, presets)), Source: "the script"})
		}
	})
	return hooks, err
}

// signerIn returns the one provider whose signature header a script reads from $_SERVER.
// Only a header that bears its name tells: X-Signature may be anybody's.
func signerIn(text string, presets []*provider.Preset) (name string) {
	for _, p := range presets {
		tells := func(header string) bool {
			return strings.Contains(text, Variable("http", header)) && slices.Contains(words(header), p.Name)
		}
		if slices.ContainsFunc(p.Verify, func(s verify.Spec) bool { return slices.ContainsFunc(s.Header, tells) }) {
			if name != "" {
				return ""
			}
			name = p.Name
		}
	}
	return name
}
