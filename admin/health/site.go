package health

import "regexp"

// A Site is the value of --site for the commands in advice, or empty if they need none. A running
// oncegate cannot see the server's other sites, so its advice never names the first one.
type Site string

var (
	// suggestedCommand matches a command in backticks, except for the closing backtick.
	suggestedCommand = regexp.MustCompile("`oncegate [^`]+")
	// siteFlags matches the flags that select a site.
	siteFlags = regexp.MustCompile(` --(site|config|laravel|wordpress|php) `)
)

// InCommand returns command with --site, unless it is empty or already selects a site.
func (site Site) InCommand(command string) string {
	if site == "" || command == "" || siteFlags.MatchString(command) {
		return command
	}
	return command + " --site " + string(site)
}

// InText adds --site to the commands that text has in backticks.
func (site Site) InText(text string) string {
	return suggestedCommand.ReplaceAllStringFunc(text, site.InCommand)
}

// InProblems adds --site to the commands in problems, which it changes and returns.
func (site Site) InProblems(problems []Problem) []Problem {
	for i := range problems {
		p := &problems[i]
		p.Reason = site.InText(p.Reason)
		p.Detail = site.InText(p.Detail)
		p.NextStep = site.InText(p.NextStep)
		p.Command = site.InCommand(p.Command)
		for g := range p.Groups {
			p.Groups[g].Command = site.InCommand(p.Groups[g].Command)
		}
	}
	return problems
}
