package setup

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/transport/agentproto"
)

// agentSettingsPrefix starts the name of each file in which init sets auto_prepend_file. PHP
// and Apache read configuration files in alphabetical order, so "zz" puts init's file last.
const agentSettingsPrefix = "zz-agent-"

func (h Host) agentFile() string  { return filepath.Join(h.PHPDir, "agent.php") }
func (h Host) keyFile() string    { return h.secretFile("agent") }
func (h Host) loaderFile() string { return filepath.Join(h.ConfigDir, "prepend.php") }

// An agentPlan contains what Apply needs to load the PHP agent.
type agentPlan struct {
	mode    agentproto.Mode
	php     phpServer
	prepend phpSetting // the site's own auto_prepend_file
	dirs    []string   // the folders whose scripts load the agent
	key     string
	// optional is true if init continues without the agent when the site cannot use it.
	optional bool
	// reload is true if Apply must reload PHP and then check that the agent responds.
	reload bool
}

// agentMode returns the mode that the user chose, or else the default. A site keeps the agent while
// it is observed or off.
func (p *Plan) agentMode() agentproto.Mode {
	enforcesLaravel := p.Kind == Laravel && p.willEnforce()
	if enforcesLaravel || p.hasAgent() || p.adoptsAgent {
		return cmp.Or(p.Agent, agentproto.Track)
	}
	return cmp.Or(p.Agent, agentproto.Off)
}

// hasAgent reports whether this run of init, or an earlier one, set up the PHP agent.
func (r record) hasAgent() bool { return len(r.AgentUnits) > 0 }

// phpRoot returns the document root that the web server passes to PHP.
func (p *Plan) phpRoot() string { return filepath.Clean(cmp.Or(p.site.apache.root, p.site.root)) }

// checkAgent sets p.agent if the site should use the PHP agent and can load it. If the site cannot,
// that is an error only if this run asked for the agent, or if the site already depends on it.
func (p *Plan) checkAgent() error {
	p.AgentFailures = map[string]string{}
	a := &agentPlan{mode: p.agentMode(), optional: p.given.Agent == "" && !p.hasAgent() && !p.adoptsAgent}
	if !a.mode.On() {
		return nil
	}
	switch err := cmp.Or(p.agentFailure, p.inspectPHP(a)); {
	case err == nil:
		a.key = cmp.Or(readSecret(p.host.keyFile()), strings.TrimSpace(newKey()))
		p.agent = a
	case a.optional:
		p.agentFailure = err
		p.note(doctor.Warning, "agent", p.Name, "init does not load the agent, because "+err.Error(),
			"without it, an event that fails halfway runs again; fix the cause and run init again, or add --agent off")
	default:
		return fmt.Errorf("cannot use the agent: %w\nto continue without it, pass --agent off", err)
	}
	return nil
}

// inspectPHP fills in how the site runs PHP. It returns an error if the agent cannot run there.
func (p *Plan) inspectPHP(a *agentPlan) (err error) {
	if a.php, err = p.findPHPServer(); err != nil {
		return err
	}
	if a.prepend, err = p.checkPHPSettings(a.php); err != nil {
		return err
	}
	if a.dirs, err = p.scriptDirs(); err != nil {
		return err
	}
	for _, dir := range a.dirs {
		if !plainPath.MatchString(dir) {
			return fmt.Errorf("the path %q contains special characters; "+manualAgentSetup, dir)
		}
	}
	return p.host.checkAgentReadable()
}

// planAgent plans the files that load the PHP agent, unless nothing needs them.
func (p *Plan) planAgent() error {
	a := p.agent
	used := slices.ContainsFunc(p.Config.RoutesAndQueues(), func(r *config.Route) bool { return r.Agent.On() })
	needed := used || p.hasAgent()
	if a == nil || !needed {
		p.agent = nil
		return nil
	}
	first := len(p.changes)
	// Files are written in the order in which they are planned. Plan the auto_prepend_file
	// setting last, so that it never names a file that does not exist yet.
	if err := errors.Join(p.saveSecret(p.host.keyFile(), a.key), p.planLoader(a.prepend), p.planAgentSettings(a.php)); err != nil {
		return err
	}
	changed := slices.ContainsFunc(p.changes[first:], func(c change) bool { return !c.from.same(c.to) })
	a.reload = changed || p.given.Agent.On()
	if !slices.Contains(p.AgentUnits, a.php.unit) {
		p.AgentUnits = append(p.AgentUnits, a.php.unit)
	}
	p.note(doctor.OK, "agent", a.php.unit, "loads the PHP agent for this site; the user "+a.php.user+" owns "+p.host.keyFile(), "")
	p.noteSingleRelease(a.dirs)
	p.note(doctor.Skipped, "agent", p.Dir, "init cannot check for calls that the agent does not detect: SOAP, GET requests and some curl calls before a handler's first committed write can repeat",
		"if such a call must not repeat, set agent: off and on_unknown: hold on its route")
	return nil
}

// planLoader plans prepend.php, the script that PHP will run before each of the site's pages.
// The script includes the site's previous auto_prepend_file and then, if the request has a
// ticket, the PHP agent.
//
// The script is left out of p.Files so that Undo does not delete it. PHP's workers still need
// the script until they have reloaded their settings.
func (p *Plan) planLoader(previous phpSetting) error {
	text := "<?php\n\n// Written by oncegate init. Every page fails if auto_prepend_file names this file and it is missing.\n"
	if previous.value != "" {
		text += "include_once '" + previous.value + "';\n"
		p.note(doctor.Warning, "agent", previous.file, previous.value+" still runs before every page, but later changes to auto_prepend_file here are ignored",
			"run `oncegate init --apply` after you change that setting")
	}
	text += fmt.Sprintf(`if (isset($_SERVER['HTTP_ONCEGATE_TICKET'])) {
    define('ONCEGATE_KEY_FILE', '%s');
    include '%s';
}
`, p.host.keyFile(), p.host.agentFile())
	now, err := read(p.host.loaderFile())
	p.changes = append(p.changes, change{p.host.loaderFile(), now, content{Text: text, Mode: 0o644}})
	return err
}

// planAgentSettings plans to set auto_prepend_file for the scripts in the site's folders. Other
// sites are not affected, even if they share the site's pool.
func (p *Plan) planAgentSettings(php phpServer) error {
	const comment = " Written by oncegate init. Loads the PHP agent for one site.\n"
	name := agentSettingsPrefix + p.host.upstream()
	file, text := filepath.Join(php.iniDir, "conf.d", name+".ini"), ";"+comment
	section := "[PATH=%s]\nauto_prepend_file = \"%s\"\n"
	if php.isModPHP() {
		file, text = filepath.Join(p.host.Apache, "conf-enabled", name+".conf"), "#"+comment
		section = "<Directory %s>\n    <IfModule php_module>\n        php_admin_value auto_prepend_file %s\n    </IfModule>\n</Directory>\n"
	}
	for _, dir := range p.agent.dirs {
		text += fmt.Sprintf(section, dir, p.host.loaderFile())
	}
	return p.write(file, text, 0o644)
}
