package setup

import (
	"slices"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/provider"
)

// noteConfigWarnings adds the configuration's warnings to the report. A warning that applies to
// several routes becomes one finding.
func (p *Plan) noteConfigWarnings() error {
	var findings doctor.Report
	for _, warning := range p.Config.Warnings {
		route, text := cutRoute(p.Config, warning)
		same := slices.IndexFunc(findings, func(f doctor.Finding) bool { return f.Found == text })
		switch {
		case route == nil:
			p.note(doctor.Warning, "config", "-", text, "")
		case p.hasWarned(route, text):
		case same >= 0:
			findings[same].Where += ", " + route.Name
		default:
			findings = append(findings, doctor.Finding{What: "config", Where: route.Name, Verdict: doctor.Warning, Found: text})
		}
	}
	p.Report = append(p.Report, findings...)
	return nil
}

// cutRoute returns the route that one of c's warnings is about, and the text after the route's name.
// For any other warning, it returns nil and the whole text.
func cutRoute(c *config.Config, warning string) (_ *config.Route, text string) {
	for _, route := range c.Routes {
		if _, text, ok := strings.Cut(warning, ": routes."+route.Name+"."); ok {
			return route, text
		}
	}
	return nil, warning
}

// hasWarned reports whether the report already has a warning about a route's provider in other words.
// init gives these when it generates the route, so that the user sees them before enforcing.
func (p *Plan) hasWarned(route *config.Route, warning string) bool {
	if route.Preset == nil {
		return false
	}
	for _, phrase := range []string{provider.UntestedAdvice, route.Preset.ModeReason, "stops retrying"} {
		if phrase != "" && strings.Contains(warning, phrase) {
			return slices.ContainsFunc(p.Report, func(f doctor.Finding) bool { return strings.Contains(f.Found, phrase) })
		}
	}
	return false
}
