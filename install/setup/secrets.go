package setup

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"oncegate/admin/doctor"
)

// secretExt ends the names of the files in which init saves secrets, because every local user can
// read oncegate.yaml. systemd passes these files to the service, and diffs never show them.
const secretExt = ".secret"

func (h Host) secretFile(name string) string { return filepath.Join(h.ConfigDir, name+secretExt) }

// secretFiles returns the paths of the saved secrets, including those that Apply will save.
func (p *Plan) secretFiles() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.Files)), func(file string) bool { return filepath.Ext(file) != secretExt })
}

// saveSecret plans to write a secret to a file that only its owner can read.
func (p *Plan) saveSecret(file, value string) error {
	now, err := read(file)
	next := content{Text: value + "\n", Mode: 0o400}
	p.Files[file] = writtenFile{Written: next}
	p.changes = slices.DeleteFunc(p.changes, func(c change) bool { return c.path == file })
	p.changes = append(p.changes, change{file, now, next})
	return err
}

// readSecret returns a saved secret, or "" if its file is missing.
func readSecret(file string) string {
	text, _ := os.ReadFile(file) // loading the configuration reports a file that is needed
	return strings.TrimSuffix(string(text), "\n")
}

var variableName = regexp.MustCompile(`^[A-Z][A-Z0-9_]*$`)

// findVariables adds to p.env the variables that the env file lacks. In increasing order of
// priority, they come from an earlier run of init, nginx, the PHP-FPM pool and init's own
// environment. The service sees none of these, so reference saves the ones that a route uses.
func (p *Plan) findVariables() error {
	p.origin = map[string]string{}
	fromFile := maps.Clone(p.env)
	add := func(origin, name, value string) {
		if name == "APP_URL" || name == "WP_HOME" {
			return // the site has been chosen already
		}
		if variableName.MatchString(name) && fromFile[name] == "" && value != "" && value[0] != '$' {
			p.env[name] = value
			p.origin[name] = origin
		}
	}
	for _, file := range p.secretFiles() {
		add(file, strings.TrimSuffix(filepath.Base(file), secretExt), readSecret(file))
	}
	for _, d := range p.site.main.Block.All().Named("fastcgi_param") {
		add(d.File, d.Arg(0), d.Arg(1))
	}
	for name, value := range p.pool.Env {
		add(p.pool.File, name, value)
	}
	for _, variable := range p.host.Environ {
		name, value, _ := strings.Cut(variable, "=")
		add("init's environment", name, value)
	}
	// Update the saved copies here too, because an edited configuration is not generated again.
	for _, file := range p.secretFiles() {
		if value := p.env[strings.TrimSuffix(filepath.Base(file), secretExt)]; value != "" {
			if err := p.saveSecret(file, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// reference returns the text by which oncegate.yaml refers to the secret in a variable.
func (p *Plan) reference(variable string) (string, error) {
	origin, file := p.origin[variable], p.host.secretFile(variable)
	if origin == "" {
		return "${" + variable + "}", nil
	}
	if origin != file {
		p.note(doctor.OK, "secrets", origin, variable+" is copied to "+file, "")
	}
	return "file:" + file, p.saveSecret(file, p.env[variable])
}

// parameter returns the YAML value for a provider's parameter, which is not a secret.
func (p *Plan) parameter(variable string) (string, error) {
	value, err := p.reference(variable)
	if p.origin[variable] != "" {
		value = p.env[variable] // a parameter cannot refer to a file
	}
	return strconv.Quote(value), err
}
