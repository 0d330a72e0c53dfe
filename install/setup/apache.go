package setup

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/internal/untrusted"
)

// An apacheSite describes how Apache serves the app. Its file is empty if Apache does not.
type apacheSite struct {
	file, root string
	names      []string
	hosts      []apacheHost
	others     []otherHost
	fastCGI    string   // PHP-FPM's address, or "" with mod_php
	ports      []string // the ports of the site's virtual hosts
	listens    []string // Apache's Listen addresses, even if it does not seem to serve the app
	// texts maps each configuration file to its text, with includes expanded and without comments
	// or the virtual hosts of other sites.
	texts map[string]string
}

// An apacheHost is a virtual host that serves the app.
type apacheHost struct {
	file, root string
	fastCGI    string // PHP-FPM's address, or "" with mod_php
	ownUser    bool   // a directive overrides the user in Apache's envvars file
}

// An otherHost is a virtual host whose DocumentRoot does not belong to the app.
type otherHost struct {
	root  string
	names []string
}

var (
	apacheComment     = regexp.MustCompile(`(?m)^\s*#.*`)
	apacheVirtualHost = regexp.MustCompile(`(?is)<VirtualHost\s([^>]*)>(.*?)</VirtualHost>`)
	apacheInclude     = regexp.MustCompile(`(?im)^[ \t]*Include(?:Optional)?[ \t]+"?([^"\s]+)"?`)
	apacheUser        = regexp.MustCompile(`(?im)^\s*(AssignUser|RUidGid|RMode|SuexecUserGroup|User\s+"?\w)`)
	apacheFastCGI     = regexp.MustCompile(`unix:([^|\s]+)\|fcgi:|fcgi://([\w.]+:\d+)`)
)

// findApacheSite finds the virtual hosts whose DocumentRoot belongs to the app in dir. It reads
// Apache's standard folders, such as sites-enabled, and the files that those include.
func (h Host) findApacheSite(dir string) apacheSite {
	s := apacheSite{texts: map[string]string{}}
	serves := func(file, text string) bool {
		roots := apacheArguments(text, "DocumentRoot")
		if roots == nil {
			return false
		}
		names := apacheArguments(text, "ServerName|ServerAlias")
		if !isRootOf(dir, roots[0]) {
			s.others = append(s.others, otherHost{roots[0], names})
			return false
		}
		s.file = file
		s.root = filepath.Clean(roots[0])
		s.fastCGI = cmp.Or(s.fastCGI, apacheHandler(text))
		s.hosts = append(s.hosts, apacheHost{file, s.root, apacheHandler(text), apacheUser.MatchString(text)})
		s.names = append(s.names, names...)
		return true
	}
	var global strings.Builder
	files := h.apacheFiles()
	for _, file := range files {
		text := h.expandApacheFile(file, files)
		for _, match := range apacheVirtualHost.FindAllStringSubmatch(text, -1) {
			if !serves(file, match[2]) {
				text = strings.Replace(text, match[0], "", 1)
				continue
			}
			for address := range strings.FieldsSeq(match[1]) {
				s.ports = append(s.ports, portIn(address))
			}
		}
		s.texts[file] = text
		outside := apacheVirtualHost.ReplaceAllString(text, "")
		serves(file, outside)
		global.WriteString(outside + "\n")
	}
	s.listens = apacheArguments(global.String(), "Listen")
	for i, host := range s.hosts {
		s.fastCGI = cmp.Or(s.fastCGI, apacheHandler(global.String()))
		s.hosts[i].fastCGI = cmp.Or(host.fastCGI, apacheHandler(global.String()))
		s.hosts[i].ownUser = host.ownUser || apacheUser.MatchString(global.String())
	}
	return s
}

// readApacheFile returns a file's text without comments, or "" if it cannot be read.
func readApacheFile(file string) string {
	data, _ := untrusted.ReadFile(file, 4<<20) // most .htaccess files do not exist
	return apacheComment.ReplaceAllString(string(data), "")
}

// expandApacheFile is like readApacheFile, but inserts the included files that are not in skip.
func (h Host) expandApacheFile(file string, skip []string) string {
	return apacheInclude.ReplaceAllStringFunc(readApacheFile(file), func(line string) (text string) {
		pattern := apacheInclude.FindStringSubmatch(line)[1]
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(h.Apache, pattern)
		}
		included := slices.Concat(glob(pattern), glob(pattern, "*")) // the pattern may name a folder
		for _, name := range included {
			if !slices.Contains(skip, name) {
				text += h.expandApacheFile(name, slices.Concat(skip, included)) + "\n"
			}
		}
		return text
	})
}

// exposed returns the Listen addresses at which other machines can reach the app. proxied lists
// the ports to which nginx sends the site's requests.
func (s apacheSite) exposed(proxied []string) []string {
	return slices.DeleteFunc(slices.Clone(s.listens), func(address string) bool {
		return isLoopback(address) || !slices.Contains(slices.Concat(s.ports, proxied), portIn(address))
	})
}

func (h Host) apacheFiles() (files []string) {
	if h.Apache == "" {
		return nil
	}
	for _, folder := range []string{".", "conf-enabled", "sites-enabled", "conf.d", "conf.d/domains"} {
		found, _ := filepath.Glob(filepath.Join(h.Apache, folder, "*.conf")) // an invalid pattern matches no files
		files = append(files, found...)
	}
	return files
}

// apacheArguments returns the arguments of the directives in text whose names match pattern.
func apacheArguments(text, pattern string) (arguments []string) {
	for _, match := range regexp.MustCompile(`(?im)^\s*(?:`+pattern+`)\s(.*)`).FindAllStringSubmatch(text, -1) {
		arguments = append(arguments, strings.Fields(strings.ReplaceAll(match[1], `"`, ""))...)
	}
	return arguments
}

// apacheHandler returns the first PHP-FPM address in text, as host:port or a socket path.
func apacheHandler(text string) string {
	if match := apacheFastCGI.FindStringSubmatch(text); match != nil {
		return cmp.Or(match[1], match[2])
	}
	return ""
}

// portIn returns the port of an address such as 8080, 127.0.0.1:8080 or [::]:8080.
func portIn(address string) string { return address[strings.LastIndex(address, ":")+1:] }

func isLoopback(address string) bool {
	return strings.HasPrefix(address, "127.") || strings.HasPrefix(address, "[::1]:") || strings.HasPrefix(address, "localhost:")
}
