package setup

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"oncegate/config"
)

// A pathRule is a pattern by which a web server selects requests.
type pathRule struct {
	where, pattern string
}

// distinguishes reports whether the rule treats the route's path and the agent's path differently.
func (r pathRule) distinguishes(route *config.Route) bool {
	pattern, err := regexp.Compile(r.pattern)
	if err != nil {
		return mentions(r.pattern, route.Path) // Go lacks some of PCRE's syntax, such as lookahead
	}
	if route.Pattern.Prefix && mentions(r.pattern, route.Path) {
		return true // the rule may cover one of the paths below the prefix
	}
	return pattern.MatchString(route.Path) != pattern.MatchString(route.AgentPath())
}

// mentions reports whether a pattern contains one of the segments of a URL path.
func mentions(pattern, urlPath string) bool {
	pattern = strings.ToLower(strings.ReplaceAll(pattern, `\`, ""))
	return slices.ContainsFunc(strings.Split(strings.ToLower(urlPath), "/"), func(segment string) bool {
		return segment != "" && strings.Contains(pattern, segment)
	})
}

// checkPathRules returns an error if the agent would change which of the web servers' rules apply
// to a route. oncegate sends the route's webhooks to the agent's path, so they would skip a restriction
// on their own path, and lose an exemption from a restriction on the whole site.
func (p *Plan) checkPathRules(route *config.Route) error {
	for _, rule := range slices.Concat(p.site.nginxPathRules(route), p.site.apache.pathRules(route)) {
		if rule.distinguishes(route) {
			return fmt.Errorf("%s has a rule that depends on the path %s, but the agent receives webhooks at %s; "+
				"remove the rule if oncegate's verification of the sender is sufficient", rule.where, route.Path, route.AgentPath())
		}
	}
	return nil
}

// nginxPathRules returns the locations, conditions and maps that can affect whether a request is
// allowed, or which app handles it.
func (s site) nginxPathRules(route *config.Route) (found []pathRule) {
	all := s.main.Block.All()
	// If access to the agent's path is restricted, any rule can be an exemption from that.
	restricted := restrictsAccess(s.http) || restrictsAccess(s.main) || slices.ContainsFunc(all.Named("location"), func(d directive) bool {
		pattern, err := regexp.Compile(nginxPattern(d.Arg(0), d.Arg(1)))
		return err == nil && restrictsAccess(d) && slices.ContainsFunc([]string{route.AgentPath(), "/index.php"}, pattern.MatchString)
	})
	for _, d := range all.Named("location") {
		selectsApp := slices.ContainsFunc([]string{"fastcgi_pass", "proxy_pass", "root", "alias"}, func(name string) bool { return d.Block.Named(name) != nil })
		if restricted || restrictsAccess(d) || selectsApp {
			found = append(found, pathRule{d.Where(), nginxPattern(d.Arg(0), d.Arg(1))})
		}
	}
	if !restricted {
		return found
	}
	for _, d := range all.Named("if") {
		if m := nginxCondition.FindStringSubmatch(strings.Join(d.Args, " ")); m != nil {
			found = append(found, pathRule{d.Where(), nginxPattern(m[1], m[2])})
		}
	}
	for _, d := range filter(s.http.Block.Named("map"), func(d directive) bool { return strings.Contains(d.Arg(0), "uri") }) {
		for _, entry := range d.Block.All() {
			found = append(found, pathRule{entry.Where(), looseExpression(strings.Trim(entry.Name, `"'~*`))})
		}
	}
	return found
}

// nginxCondition captures the operator and the pattern of a condition on the request's path.
var nginxCondition = regexp.MustCompile(`^\( ?\$(?:uri|request_uri|document_uri|request) !?(=|~\*?) ["']?(.*?)["']? ?\)$`)

// nginxPattern converts the arguments of a location to a regular expression.
func nginxPattern(first, second string) string {
	switch first {
	case "=":
		return "^" + regexp.QuoteMeta(second) + "$"
	case "^~":
		return "^" + regexp.QuoteMeta(second)
	case "~*":
		return "(?i)" + second
	case "~":
		return second
	}
	if rest := strings.TrimLeft(first, "=~*"); rest != first && rest != "" {
		return nginxPattern(strings.TrimSuffix(first, rest), rest) // as in "location =/hook"
	}
	return "^" + regexp.QuoteMeta(first)
}

// restrictsAccess reports whether an nginx block, apart from its nested servers and locations, can
// reject a request because of the client's address or credentials.
func restrictsAccess(block directive) bool {
	return slices.ContainsFunc(block.Block, func(d directive) bool {
		switch d.Name {
		case "deny", "auth_basic", "auth_request":
			return d.Arg(0) != "off"
		case "return":
			return strings.HasPrefix(d.Arg(0), "4")
		case "server", "location":
			return false
		}
		return restrictsAccess(d)
	})
}

// looseExpression adapts a regular expression that may be meant for a relative path or a file's
// name, so that it also matches within a whole path.
func looseExpression(pattern string) string {
	if rest, anchored := strings.CutPrefix(pattern, "^"); anchored {
		pattern = "(^|/)" + rest
	}
	return "(?i)" + pattern
}

var (
	// apachePathPattern captures the pattern of each directive that tests the request's path.
	apachePathPattern = regexp.MustCompile(`(?im)^\s*(?:<(?:Location|Files)(?:Match)?(?:\s+~)?|SetEnvIf(?:NoCase)?\s+"?Request_URI"?|` +
		`RewriteCond\s+"?%\{REQUEST_URI\}"?|RewriteRule)\s+"?!?=?([^\s">]+)`)
	// apacheExpression matches the other directives that can test the request's path.
	apacheExpression = regexp.MustCompile(`(?im)^\s*(?:<(?:Else)?If|Require|SetEnvIfExpr|RewriteCond)\s.*(?:_URI|THE_REQUEST).*`)
)

// pathRules returns Apache's rules that test the path of a request for the route. It does not
// examine what a rule does, because one can set a variable on which access depends elsewhere.
func (s apacheSite) pathRules(route *config.Route) (found []pathRule) {
	if s.file == "" {
		return nil
	}
	files := maps.Clone(s.texts)
	files[s.root+"/.htaccess"] = readApacheFile(s.root + "/.htaccess")
	for _, file := range slices.Sorted(maps.Keys(files)) {
		for _, m := range apachePathPattern.FindAllStringSubmatch(files[file], -1) {
			found = append(found, pathRule{file, looseExpression(strings.ReplaceAll(m[1], "/*", "/[^/]*"))})
		}
		for _, line := range apacheExpression.FindAllString(files[file], -1) {
			if mentions(line, route.Path) {
				found = append(found, pathRule{file, regexp.QuoteMeta(route.Path)})
			}
		}
		for _, m := range apacheDirectory.FindAllStringSubmatch(files[file], -1) {
			if folder, ok := strings.CutPrefix(m[1], s.root); ok {
				found = append(found, pathRule{file, "^" + regexp.QuoteMeta(folder)})
			}
		}
	}
	for folder := route.Path; folder != "/"; folder = path.Dir(folder) {
		if file := path.Join(s.root, folder, ".htaccess"); readApacheFile(file) != "" {
			found = append(found, pathRule{file, "^" + regexp.QuoteMeta(folder)})
		}
	}
	return found
}
