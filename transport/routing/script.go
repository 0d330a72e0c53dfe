package routing

import (
	"path"
	"strings"
)

// scriptExtensions end the names of what a web server runs; after one, a path may
// go on (PATH_INFO). PHP's are found wherever they stand, since Symfony adds the
// slash by itself: /index.phpstripe/webhook reaches /stripe/webhook.
var scriptExtensions = []string{".php", ".phtml", ".phar", ".cgi", ".fcgi", ".pl", ".aspx", ".ashx", ".asp", ".jsp", ".cfm"}

// scriptEnd returns where the first script's name in p ends, at or after from; -1
// where there is none.
func scriptEnd(p string, from int) int {
	for i := from; i < len(p); i++ {
		if p[i] != '.' {
			continue
		}
		for n, ext := range scriptExtensions {
			end := i + len(ext)
			if end > len(p) || !strings.EqualFold(p[i:end], ext) {
				continue
			}
			for n == 0 && end < len(p) && '3' <= p[end] && p[end] <= '9' {
				end++ // .php5
			}
			if n == 0 || end == len(p) || p[end] == '/' {
				return end
			}
		}
	}
	return -1
}

// withoutExtension takes the last segment's last extension off.
func withoutExtension(p string) (string, bool) {
	slash := strings.LastIndexByte(p, '/')
	dot := strings.LastIndexByte(p, '.')
	if dot <= slash {
		return p, false
	}
	if dot == slash+1 {
		dot = max(slash, 1)
	}
	return p[:dot], true
}

// folderOfIndex returns the folder that a path without its extension is the index
// of.
func folderOfIndex(p string) (string, bool) {
	dir, name := path.Split(p)
	if strings.EqualFold(name, "index") || strings.EqualFold(name, "default") {
		return path.Clean(dir), true
	}
	return "/", false
}

// isRootFront reports whether a path without its extension is a front controller in
// the root, by one of the names that are in use beside index.
func isRootFront(p string) bool {
	name, _, _ := strings.Cut(p[1:], "_") // app_dev
	switch name {
	case "app", "server", "front", "main", "router":
		return strings.IndexByte(p[1:], '/') < 0
	}
	return false
}

// WithoutScriptName returns the target that Gunicorn makes of one, for the value of a header
// SCRIPT_NAME. Old versions cut where the value first stands, new ones at the beginning alone.
func WithoutScriptName(target, name string) (string, bool) {
	p, query := cutTarget(target)
	_, rest, ok := strings.Cut(p, name)
	return "/" + strings.TrimPrefix(rest, "/") + "?" + query, ok
}

// servedFolders are those whose names stand in the app's own paths, or don't,
// depending on which folder is served: the project's or its public one.
var servedFolders = []string{"/public", "/web", "/webroot", "/pub", "/www", "/htdocs", "/public_html", "/html"}

// underServedFolder takes such a folder off.
func underServedFolder(p string) (string, bool) {
	if len(p) < 2 || p[1] != 'p' && p[1] != 'w' && p[1] != 'h' {
		return p, false
	}
	for _, folder := range servedFolders {
		if rest, ok := strings.CutPrefix(p, folder); ok && strings.HasPrefix(rest, "/") {
			return rest, true
		}
	}
	return p, false
}
