package setup

import (
	"slices"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/internal/strictyaml"
)

// A loweredMode records that init replaced the value of a mode setting with observe or off.
type loweredMode struct {
	From config.Mode `json:"from"`
	To   config.Mode `json:"to"`
}

// strictness ranks a mode: 0 for off, 1 for observe, and 2 for every mode that stops
// duplicates, such as enforce and inbox.
func strictness(mode config.Mode) int {
	lenient := []config.Mode{config.ModeOff, config.ModeObserve}
	if i := slices.Index(lenient, mode); i >= 0 {
		return i
	}
	return len(lenient)
}

// setMode returns the configuration text with p.Mode applied. A route's own mode overrides the
// top-level one, so setMode also replaces each route mode that is stricter than p.Mode.
//
// For example, --mode observe changes a route's "mode: inbox" to observe. The original value is
// saved in p.Lowered, so that a later --mode enforce restores inbox.
func (p *Plan) setMode(text string) (_ string, err error) {
	root, errs := strictyaml.Parse([]byte(text))
	if errs != nil {
		return "", errs
	}
	paths := [][]string{{"mode"}}
	for _, name := range strictyaml.Keys(root, "routes") {
		if path := []string{"routes", name, "mode"}; strictyaml.Find(root, path...) != nil {
			paths = append(paths, path)
		}
	}
	earlier := p.Lowered
	p.Lowered = map[string]loweredMode{}
	for _, path := range paths {
		var current config.Mode
		if node := strictyaml.Find(root, path...); node != nil {
			current = config.Mode(node.Value)
		}
		field, next := strings.Join(path, "."), current
		if earlier[field].To == current {
			next = earlier[field].From
		}
		if field == "mode" && next != "inbox" {
			next = p.Mode
		}
		if strictness(next) > strictness(p.Mode) {
			p.Lowered[field] = loweredMode{From: next, To: p.Mode}
			next = p.Mode
		}
		if next == current {
			continue
		}
		if text, err = setSetting(text, string(next), path...); err != nil {
			return "", err
		}
	}
	return text, nil
}

// willEnforce reports whether the plan will enforce a route. Without --mode, an edited
// configuration decides that.
func (p *Plan) willEnforce() bool {
	if p.given.Mode != "" || !p.configIsEdited() {
		return p.Mode == config.ModeEnforce
	}
	c, err := configfile.Load(configfile.Options{Path: p.host.configFile(), EnvFile: p.host.envFile(), Overlay: p.overlay()}, configfile.SectionFile)
	return err == nil && slices.ContainsFunc(c.Routes, (*config.Route).Enforced) // planConfig reports the error
}

// topLevelMode returns the top-level mode of a configuration text that is known to be valid YAML.
func topLevelMode(text string) config.Mode {
	root, _ := strictyaml.Parse([]byte(text))
	if node := strictyaml.Find(root, "mode"); node != nil {
		return config.Mode(node.Value)
	}
	return config.ModeEnforce
}

// checkLoweredRoutes warns about routes that init set to observe or off, if the user has since
// changed the top-level mode in the configuration text to a stricter one.
func (p *Plan) checkLoweredRoutes(text string) {
	top := topLevelMode(text)
	for _, route := range p.Config.Routes {
		if p.Lowered["routes."+route.Name+".mode"].To == route.Mode() && strictness(route.Mode()) < strictness(top) {
			p.note(doctor.Warning, "mode", route.Name,
				"the top-level mode does not apply, because this route has its own `mode: "+string(route.Mode())+"`; duplicates still reach the app",
				"to enforce this route, run `oncegate init --mode enforce --apply`")
		}
	}
}

// planEnforced sets p.Enforced to the routes that will be enforced after Apply. For a site that is
// already set up, it also lists in p.NewlyEnforced the routes that were not enforced before.
func (p *Plan) planEnforced() error {
	before := p.Enforced
	p.Enforced = nil
	for _, route := range p.Config.Routes {
		if !route.Enforced() {
			continue
		}
		p.Enforced = append(p.Enforced, route.Name)
		if p.recorded.exists() && !slices.Contains(before, route.Name) {
			p.NewlyEnforced = append(p.NewlyEnforced, route.Name)
		}
	}
	return nil
}
