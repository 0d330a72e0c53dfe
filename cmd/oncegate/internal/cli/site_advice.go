package cli

import (
	"strings"

	"oncegate/admin/health"
)

// addSite adds --site to the commands in s.
func (s *statusResult) addSite(site health.Site) {
	site.InProblems(s.Problems)
	for i := range s.Routes {
		r := &s.Routes[i]
		r.Reason = site.InText(r.Reason)
		r.NextStep = site.InText(r.NextStep)
		site.InProblems(r.Problems)
	}
	if s.Counts == nil {
		return
	}
	// These commands can end with "--" and a key, so the flag must come earlier.
	const retry = "oncegate events retry"
	for i, d := range s.Counts.LateDuplicates {
		if !strings.Contains(d.Command, " --site "+string(site)) {
			s.Counts.LateDuplicates[i].Command = strings.Replace(d.Command, retry, site.InCommand(retry), 1)
		}
	}
}
