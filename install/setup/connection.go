package setup

import (
	"regexp"
	"slices"
	"strings"
)

// The private copy of the site sees oncegate's connection instead of the client's, and anyone can
// make a page pass through it by encoding a letter of its URL. A rule that depends on the
// connection could therefore open a closed page. This file finds such rules.

// connectionRules returns the directives in server that allow, reject or route a request by the
// client's connection, directly or through map, geo or set. It omits redirects from HTTP to HTTPS,
// and page caches with one file for each scheme. Those hide nothing that the site does not serve anyway.
func (s site) connectionRules(server directive) (found directives) {
	all := server.Block.All()
	conditions := all.Named("if")
	otherConditions := filter(conditions, func(d directive) bool { return !testsForPlainHTTP(d) })
	connection := s.derivedVariables(server, conditions, schemeVariables, socketVariables)
	beyondPlainHTTP := s.derivedVariables(server, otherConditions, schemeVariables, socketVariables)
	socket := s.derivedVariables(server, otherConditions, socketVariables)
	for _, d := range all {
		switch {
		case !connection.MatchString(decidingText(d)):
		case testsListener(d) && onlyAnnotates(d.Block):
		case redirectsToHTTPS(d.Block) && (testsForPlainHTTP(d) || !beyondPlainHTTP.usedBy(d)):
		case choosesFile(d) && !socket.usedBy(d):
		default:
			found = append(found, d)
		}
	}
	return found
}

// These patterns match the names of nginx's variables that describe the connection.
const (
	schemeVariables = `scheme|https`
	socketVariables = `server_(addr|port)|(ssl|realip|proxy_protocol)_\w+`
)

// choosesFile reports whether d can only choose which of the site's files serves a request.
func choosesFile(d directive) bool {
	switch d.Name {
	case "try_files":
		return true
	case "rewrite":
		return !strings.Contains(d.Arg(1), "://") && d.Arg(2) != "redirect" && d.Arg(2) != "permanent"
	case "if":
		doesMore := func(inner directive) bool { return inner.Name != "set" && !choosesFile(inner) }
		return !testsListener(d) && !slices.ContainsFunc(d.Block, doesMore)
	}
	return false
}

// decidingText returns the part of d's arguments that decides whether a request is served, and by
// which file or program. It returns "" if d decides neither.
func decidingText(d directive) string {
	switch d.Name {
	case "if", "auth_basic", "auth_basic_user_file", "root", "alias", "try_files", "fastcgi_pass":
		return strings.Join(d.Args, " ")
	case "proxy_pass":
		return strings.TrimPrefix(d.Arg(0), "$scheme://")
	case "rewrite":
		if isRedirect := strings.Contains(d.Arg(1), "://"); !isRedirect {
			return d.Arg(1)
		}
	case "fastcgi_param":
		if d.Arg(0) == "SCRIPT_FILENAME" {
			return d.Arg(1)
		}
	}
	return ""
}

// variables matches references to some of nginx's variables.
type variables struct{ *regexp.Regexp }

func variablesNamed(patterns []string) variables {
	return variables{regexp.MustCompile(`(?i)\$\{?(` + strings.Join(patterns, "|") + `)\b`)}
}

func (v variables) usedBy(d directive) bool { return v.MatchString(strings.Join(d.Args, " ")) }

// derivedVariables returns the variables that match one of the names, and those that the site
// derives from them. That includes a variable that is set inside one of the conditions.
func (s site) derivedVariables(server directive, conditions directives, names ...string) variables {
	add := func(variable string) {
		name := regexp.QuoteMeta(strings.ToValidUTF8(strings.TrimPrefix(variable, "$"), ""))
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for {
		count := len(names)
		known := variablesNamed(names)
		for _, table := range slices.Concat(s.http.Block.Named("map"), s.http.Block.Named("geo")) {
			if known.usedBy(table) || slices.ContainsFunc(table.Block.All(), known.usedBy) {
				add(table.Arg(max(0, len(table.Args)-1)))
			}
		}
		sets := filter(server.Block.All().Named("set"), known.usedBy)
		for _, condition := range filter(conditions, known.usedBy) {
			sets = append(sets, condition.Block.Named("set")...)
		}
		for _, set := range sets {
			add(set.Arg(0))
		}
		if len(names) == count {
			return known
		}
	}
}

var (
	listenerCondition  = regexp.MustCompile(`^\$(scheme|https|server_port|ssl_protocol)( |$)`)
	plainHTTPCondition = regexp.MustCompile(`^\$(scheme (= http|!(=|~\*?) https)|https (=|!(=|~\*?) on)|ssl_protocol =|server_port (= 80|!(=|~) 443))$`)
)

// testsListener reports whether d is a condition on the scheme or the port. The private copy omits
// these conditions.
func testsListener(d directive) bool { return listenerCondition.MatchString(conditionOf(d)) }

// testsForPlainHTTP reports whether d is a usual way to ask whether the connection lacks TLS.
func testsForPlainHTTP(d directive) bool { return plainHTTPCondition.MatchString(conditionOf(d)) }

// conditionOf returns the condition of an if directive without its brackets, quotes and anchors, or
// "" for another directive.
func conditionOf(d directive) string {
	if d.Name != "if" {
		return ""
	}
	text := strings.NewReplacer(`"`, "", "'", "", "^", "").Replace(strings.Join(d.Args, " "))
	return strings.Trim(strings.TrimRight(text, "$) "), "( ")
}

// onlyAnnotates reports whether a block leaves the choice of the response to other directives.
func onlyAnnotates(block directives) bool {
	return !slices.ContainsFunc(block, func(d directive) bool {
		return !slices.Contains([]string{"set", "add_header", "more_set_headers", "expires", "access_log"}, d.Name)
	})
}

// redirectsToHTTPS reports whether a block does nothing but redirect to an https URL.
func redirectsToHTTPS(block directives) bool {
	actions := filter(block, func(d directive) bool { return d.Name != "break" && !onlyAnnotates(directives{d}) })
	if len(actions) != 1 {
		return false
	}
	d := actions[0]
	target := d.Arg(0)
	switch {
	case d.Name == "rewrite", d.Name == "return" && strings.HasPrefix(d.Arg(0), "30"):
		target = d.Arg(1)
	case d.Name != "return":
		return false
	}
	return strings.HasPrefix(target, "https://")
}
