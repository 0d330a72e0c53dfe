package doctor

import (
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/config"
	"oncegate/internal/untrusted"
)

// This file checks the statuses that a web server sends in the app's place. oncegate depends on
// them, because only 502, 503 and 504 tell it that the app may still be running.

var (
	comment       = regexp.MustCompile(`#.*`)
	gatewayStatus = regexp.MustCompile(`^50[234]$`)
	unquote       = strings.NewReplacer(`"`, "", "'", "")
)

// arguments returns the arguments of each Apache directive with the given name.
func arguments(text, name string) (all [][]string) {
	for line := range strings.Lines(comment.ReplaceAllString(text, "")) {
		if words := strings.Fields(unquote.Replace(line)); len(words) > 1 && strings.EqualFold(words[0], name) {
			all = append(all, words[1:])
		}
	}
	return all
}

// isStaticFile reports whether a web server would send the file without running the app.
func isStaticFile(name string) bool {
	_, err := os.Stat(name)
	return !os.IsNotExist(err) && filepath.Ext(name) != ".php"
}

const hidesGatewayError = " hides a gateway error behind another status, so an event can run again while its first attempt is still running"

// ApacheErrorPages reports each ErrorDocument for a gateway error that is a redirect, a script or
// a missing file. files maps the names of Apache's configuration files to their text. The
// .htaccess file of each DocumentRoot is checked too.
func ApacheErrorPages(files map[string]string) (r Report) {
	all := maps.Clone(files)
	var aliases [][]string // pairs of a URL prefix and a folder
	for _, text := range files {
		aliases = append(aliases, arguments(text, "Alias")...)
		for _, root := range arguments(text, "DocumentRoot") {
			aliases = append(aliases, []string{"", root[0]})
			name := filepath.Join(root[0], ".htaccess")
			if data, err := untrusted.ReadFile(name, maxSettings); err == nil {
				all[name] = string(data)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, args := range arguments(all[name], "ErrorDocument") {
			if len(args) != 2 || !gatewayStatus.MatchString(args[0]) {
				continue
			}
			isURL := strings.HasPrefix(args[1], "/") || strings.HasPrefix(args[1], "http")
			exists := slices.ContainsFunc(aliases, func(alias []string) bool {
				rest, ok := strings.CutPrefix(args[1], alias[0])
				return ok && isStaticFile(alias[len(alias)-1]+rest)
			})
			if isURL && !exists {
				r.add("error page", name, Warning, "ErrorDocument "+args[0]+" does not name an existing static file, which"+hidesGatewayError,
					"create the file, or use `ErrorDocument "+args[0]+" default`")
			}
		}
	}
	return r
}

// apache checks Apache's configuration files.
func (r *Report) apache(names []string) {
	files := map[string]string{}
	for _, name := range bounded(names) {
		data, err := untrusted.ReadFile(name, maxSettings)
		if err != nil {
			r.add("error page", name, Skipped, "cannot be read: "+reason(err), "")
			continue
		}
		files[name] = string(data)
	}
	*r = append(*r, ApacheErrorPages(files)...)
}

// RetriesAfter429 reports whether status 429 ends the retries of none of the routes' providers.
func RetriesAfter429(c *config.Config) bool {
	return !slices.ContainsFunc(c.Routes, func(r *config.Route) bool {
		return r.Preset != nil && r.Handling != config.HandleInbox && r.Preset.Retries.EndAfter(http.StatusTooManyRequests)
	})
}
