package setup

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/internal/strictyaml"
)

// A team with several servers keeps oncegate.yaml in git, without the secret files that it names.
// This file sets up a server from such a configuration.

// adoptConfig takes the site's addresses from an oncegate.yaml that exists before the first run.
func (p *Plan) adoptConfig() error {
	if !p.IsFirst() || !p.configIsEdited() {
		return nil
	}
	file := p.host.configFile()
	c, err := configfile.Load(configfile.Options{Path: file, EnvFile: p.host.envFile(), Overlay: p.overlay()}, configfile.SectionServer)
	if err != nil {
		return err
	}
	if c.PublicURL == nil || c.Upstream.Scheme != "http" || !isLoopback(c.Upstream.Address) || !isLoopback(c.Listen) {
		return fmt.Errorf("%s is not from init, because it lacks public_url, or its listen or upstream is not a port on 127.0.0.1; "+
			"resolve any held or pending events, move the file away and run init again", file)
	}
	p.Listen = c.Listen
	p.Inner = c.Upstream.Address
	if p.host.isAdditional() {
		p.Health = c.Health
		p.Admin = c.Admin
	}
	for _, s := range []struct{ name, address string }{{"listen", c.Listen}, {"upstream", p.Inner}, {"health", c.Health}, {"admin", c.Admin}} {
		if _, _, err := net.SplitHostPort(s.address); err == nil && !p.isFree(s.address) {
			return fmt.Errorf("%s: the address %s for %s is in use; stop the program that uses it, or choose another port in the file", file, s.address, s.name)
		}
	}
	p.adoptsAgent = slices.ContainsFunc(c.RoutesAndQueues(), func(r *config.Route) bool { return r.Agent.On() })
	p.Files[file] = writtenFile{} // the file counts as edited, so Undo saves it

	// Secret files that were copied with the configuration must be passed to the service too.
	for _, named := range p.namedSecrets(p.configOnDisk()) {
		if value := readSecret(named.Value); value != "" {
			err = cmp.Or(err, p.saveSecret(named.Value, value))
		}
	}
	return err
}

// configOnDisk returns the text of oncegate.yaml, or "" if it cannot be read.
func (p *Plan) configOnDisk() string {
	text, _ := os.ReadFile(p.host.configFile()) // planConfig reports the error
	return string(configfile.DecodeText(text))
}

// namedSecrets returns the first reference to each of init's secret files in a configuration's text.
// The Value of a result is the file's path.
func (p *Plan) namedSecrets(text string) (found []yaml.Node) {
	var visit func(*yaml.Node)
	visit = func(n *yaml.Node) {
		file := strings.TrimPrefix(n.Value, "file:")
		isOurs := filepath.Dir(file) == p.host.ConfigDir && filepath.Ext(file) == secretExt
		if isOurs && !slices.ContainsFunc(found, func(earlier yaml.Node) bool { return earlier.Value == file }) {
			found = append(found, yaml.Node{Value: file, Line: n.Line})
		}
		for _, child := range n.Content {
			visit(child)
		}
	}
	if root, errs := strictyaml.Parse([]byte(text)); errs == nil && root != nil { // loading the text reports the errors
		visit(root)
	}
	return found
}

// isMissing reports whether a secret file neither exists nor is planned.
func (p *Plan) isMissing(file string) bool {
	_, err := os.Lstat(file)
	return err != nil && p.overlay()[file] == ""
}

// planNamedSecrets plans to write the missing secret files that an edited configuration names. It
// returns an error that lists those for which it has no value.
func (p *Plan) planNamedSecrets(text string) error {
	var unknown configfile.Errors
	for _, named := range p.namedSecrets(text) {
		if !p.isMissing(named.Value) {
			continue
		}
		if err := p.planNamedSecret(named.Value); err != nil {
			return err
		}
		if p.isMissing(named.Value) {
			problem := strictyaml.FieldError{File: p.host.configFile(), Line: named.Line, Msg: named.Value + " is missing; " + p.secretAdvice(named.Value)}
			unknown = append(unknown, configfile.Error{FieldError: problem})
		}
	}
	if unknown != nil {
		return unknown
	}
	return nil
}

// planNamedSecret plans to write a secret file, if init can find its value.
func (p *Plan) planNamedSecret(file string) error {
	switch name := variableIn(file); {
	case file == p.host.keyFile():
		return p.saveSecret(file, strings.TrimSpace(newKey())) // each server has its own
	case variableName.MatchString(name) && p.env[name] != "":
		p.noteCopy(name, cmp.Or(p.origin[name], p.host.envFile()))
		return p.saveVariable(name)
	}
	for _, site := range p.wordpress {
		live, test := p.stripeSecretFiles(p.siteID(site))
		if file == live || file == test || file == p.agenticSecretFile(p.siteID(site)) {
			return p.saveStripeSecrets(site)
		}
	}
	return nil
}

// secretAdvice tells the user how to supply the value of a secret file.
func (p *Plan) secretAdvice(file string) string {
	switch name := variableIn(file); {
	case file == p.host.storeFile():
		return askForStore
	case isNotifyFile(file):
		return "pass the channel's URL with --notify -"
	case variableName.MatchString(name):
		return "set " + name + " in " + p.appEnvFile()
	}
	return "copy it from another server"
}
