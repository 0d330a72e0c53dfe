package health

import (
	"regexp"

	"oncegate/config"
)

// suggestedCommand matches a command in backticks, except for the closing backtick.
var suggestedCommand = regexp.MustCompile("`oncegate [^`]+")

// ForSite adds --site to the commands that advice suggests, if they would otherwise act on another
// of the server's sites. The commands must be in backticks.
func ForSite(c *config.Config, advice string) string {
	if c.Site == "" {
		return advice
	}
	return suggestedCommand.ReplaceAllStringFunc(advice, func(command string) string { return command + " --site " + c.Site })
}

func (f *Facts) addSite(problems []Problem) {
	for i := range problems {
		p := &problems[i]
		p.NextStep = ForSite(f.Config, p.NextStep)
		if p.Command != "" && f.Config.Site != "" {
			p.Command += " --site " + f.Config.Site
			for g := range p.Groups {
				p.Groups[g].Command += " --site " + f.Config.Site
			}
		}
	}
}
