package cli

import (
	"regexp"
	"strings"

	"oncegate/admin/health"
)

// A siteName is the value of --site for the commands in advice, or empty if the server has only one
// site. A running oncegate cannot see the other sites, so its advice never names the first one.
type siteName string

var (
	// suggestedCommand matches a command in backticks, except for the closing backtick.
	suggestedCommand = regexp.MustCompile("`oncegate [^`]+")
	// siteFlags matches the flags that select a site.
	siteFlags = regexp.MustCompile(` --(site|config|laravel|wordpress|php) `)
)

// inCommand returns command with --site, unless it is empty or already selects a site.
func (site siteName) inCommand(command string) string {
	if site == "" || command == "" || siteFlags.MatchString(command) {
		return command
	}
	return command + " --site " + string(site)
}

// inText adds --site to the commands that text has in backticks.
func (site siteName) inText(text string) string {
	return suggestedCommand.ReplaceAllStringFunc(text, site.inCommand)
}

// inProblems adds --site to the commands in problems, which it changes and returns.
func (site siteName) inProblems(problems []health.Problem) []health.Problem {
	for i := range problems {
		p := &problems[i]
		p.Reason = site.inText(p.Reason)
		p.Detail = site.inText(p.Detail)
		p.NextStep = site.inText(p.NextStep)
		p.Command = site.inCommand(p.Command)
		for g := range p.Groups {
			p.Groups[g].Command = site.inCommand(p.Groups[g].Command)
		}
	}
	return problems
}

// inStatus adds --site to the commands in s.
func (site siteName) inStatus(s *statusResult) {
	site.inProblems(s.Problems)
	for i := range s.Routes {
		r := &s.Routes[i]
		r.Reason = site.inText(r.Reason)
		r.NextStep = site.inText(r.NextStep)
		site.inProblems(r.Problems)
	}
	if s.Counts == nil {
		return
	}
	// These commands can end with "--" and a key, so the flag must come earlier.
	const retry = "oncegate events retry"
	for i, d := range s.Counts.LateDuplicates {
		if !strings.Contains(d.Command, " --site "+string(site)) {
			s.Counts.LateDuplicates[i].Command = strings.Replace(d.Command, retry, site.inCommand(retry), 1)
		}
	}
}
