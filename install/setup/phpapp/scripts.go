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

// maxSource is the size of the largest PHP file to inspect, in bytes.
const maxSource = 1 << 20

// eachSource calls f with the relative name and content of each PHP file under dir. It skips
// dependencies, symbolic links and unreadable files.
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

// Scripts returns the scripts under root that read the request body and either have a
// webhook-like name or read a provider's signature header. All are uncertain, because a file may
// be a controller that providers reach through another URL.
func Scripts(root string, presets []*provider.Preset) (hooks []Webhook, err error) {
	err = eachSource(root, func(name, text string) {
		// Skip scripts that do not read the request body. Also skip index.php: it usually
		// handles every URL, so a route for it would treat the site's ordinary forms as
		// webhooks.
		readsBody := strings.Contains(text, "php://input") || strings.Contains(text, "$_POST") || strings.Contains(text, "$_REQUEST")
		if !readsBody || name == "index.php" {
			return
		}
		signer := signerIn(text, presets)
		if signer != "" || namesWebhook(name) || suggestsWebhook(name, presets) {
			hooks = append(hooks, Webhook{Path: "/" + name, Provider: cmp.Or(signer, providerIn(name, presets)), Source: "the script", Uncertain: true})
		}
	})
	return hooks, err
}

// signerIn returns the provider whose signature header the script reads from $_SERVER, or ""
// unless there is exactly one. Generic headers such as X-Signature are ignored.
func signerIn(text string, presets []*provider.Preset) (name string) {
	for _, p := range presets {
		identifies := func(header string) bool {
			return strings.Contains(text, Variable("http", header)) && slices.Contains(words(header), p.Name)
		}
		if slices.ContainsFunc(p.Verify, func(s verify.Spec) bool { return slices.ContainsFunc(s.Header, identifies) }) {
			if name != "" {
				return ""
			}
			name = p.Name
		}
	}
	return name
}
