package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/config/configfile"
	"oncegate/install/setup/phpapp"
	"oncegate/internal/untrusted"
)

// secretExt ends the names of the files in which init saves secrets, because every local user can
// read oncegate.yaml. systemd passes these files to the service, and diffs never show them.
const secretExt = configfile.SecretExt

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

// planEnv reads oncegate's own env file, or plans to create it.
func (p *Plan) planEnv() error {
	file := p.host.envFile()
	data, err := untrusted.ReadOwnFile(file, 1<<20)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		// The systemd service needs an env file to start, so create one without variables. Undo
		// keeps the file, because the user may add secrets to it.
		now, err := read(file)
		p.changes = append(p.changes, change{file, now, content{Text: "# Variables for oncegate.yaml\n", Mode: 0o600}})
		return err
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; run this as root", err)
	case errors.Is(err, untrusted.ErrOtherUser):
		return fmt.Errorf("%s is refused, because %w; replace it with a file that only root can change", file, err)
	case err != nil:
		return err
	}
	if p.env, err = configfile.DotenvValues(data); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

func (p *Plan) appEnvFile() string { return filepath.Join(p.Dir, ".env") }

// readAppEnv reads the app's .env with the rights of the user who runs the app, because the file
// may be a link to another site's.
func (p *Plan) readAppEnv(ctx context.Context) error {
	// APP_URL is not known yet, but it only chooses among server blocks that have the same user.
	p.site, _ = p.host.findSite(p.Dir, p.configuredHost()) // a site that is not found has no user
	l, err := p.chooseLaunch()
	if err != nil {
		return err
	}
	p.EnvReader = &l.account
	data, err := untrusted.ReadFileAs(ctx, p.appEnvFile(), l.user)
	if err == nil {
		p.appEnv, err = configfile.DotenvValues(data)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	advice := "fix the file"
	if l.err != nil && errors.Is(err, fs.ErrPermission) {
		advice = "pass --run-as with the user that already runs the app"
	}
	p.note(doctor.Warning, "secrets", p.appEnvFile(), "is ignored, so its secrets are not copied: "+err.Error(),
		advice+", or put the signing secrets in "+p.host.envFile())
	return nil
}

// variableName matches the variables that init copies. It excludes lower case, so that an app cannot
// replace another saved secret, such as notify.secret.
var variableName = regexp.MustCompile(`^[A-Z][A-Z0-9_]*$`)

// variableIn returns the name of the variable that is saved in a file.
func variableIn(file string) string { return strings.TrimSuffix(filepath.Base(file), secretExt) }

// findVariables adds to p.env the variables that oncegate's env file lacks. In increasing order of
// priority, they come from an earlier run of init, nginx, the PHP-FPM pool, init's own environment
// and the app's .env. The service sees none of these, so reference saves the ones that a route uses.
func (p *Plan) findVariables() error {
	p.origin = map[string]string{}
	p.rivals = map[string]string{}
	fromFile := maps.Clone(p.env)
	add := func(origin, name, value string) {
		if name == "APP_URL" || name == "WP_HOME" {
			return // the site has been chosen already
		}
		if variableName.MatchString(name) && fromFile[name] == "" && value != "" {
			p.env[name] = value
			p.origin[name] = origin
		}
	}
	addUnlessReference := func(origin, name, value string) {
		if !strings.HasPrefix(value, "$") {
			add(origin, name, value)
		}
	}
	addFromServer := func(origin, name, value string) {
		addUnlessReference(origin, name, value)
		if p.origin[name] == origin && p.appEnv[name] != "" && p.appEnv[name] != p.env[name] {
			p.rivals[name] = origin
		}
	}
	for _, file := range p.secretFiles() {
		// A secret that the app has removed may have leaked, so its copy must not bring it back.
		if !p.Files[file].FromApp || p.appEnv == nil {
			add(file, variableIn(file), readSecret(file))
		}
	}
	for _, d := range p.site.main.Block.All().Named("fastcgi_param") {
		addFromServer(d.File, d.Arg(0), d.Arg(1))
	}
	for name, value := range p.pool.Env {
		addFromServer(p.pool.File, name, value)
	}
	for _, variable := range p.host.Environ {
		name, value, _ := strings.Cut(variable, "=")
		addUnlessReference("init's environment", name, value)
	}
	for name, value := range p.appEnv {
		add(p.appEnvFile(), name, value)
	}
	// Update the saved copies here too, because an edited configuration is not generated again.
	for _, file := range p.secretFiles() {
		if name := variableIn(file); p.env[name] != "" {
			if p.rivals[name] != "" {
				p.noteCopy(name, p.origin[name])
			}
			if err := p.saveVariable(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// saveVariable plans to copy a variable's value to its secret file.
func (p *Plan) saveVariable(name string) error {
	file := p.host.secretFile(name)
	fromApp := p.appEnv[name] != ""
	if p.appEnv == nil {
		fromApp = p.Files[file].FromApp
	}
	err := p.saveSecret(file, p.env[name])
	p.Files[file] = writtenFile{Written: p.Files[file].Written, FromApp: fromApp}
	return err
}

// planRemovedSecrets deletes the copies of secrets that the app no longer has, unless an edited
// configuration refers to them.
func (p *Plan) planRemovedSecrets() error {
	for _, file := range p.secretFiles() {
		name := variableIn(file)
		if !p.Files[file].FromApp || p.env[name] != "" {
			continue
		}
		if slices.Contains(p.Config.Files(), file) {
			p.note(doctor.Warning, "secrets", file, "the app no longer has "+name+", but oncegate still accepts this copy",
				"change the route's secrets in "+p.host.configFile())
			continue
		}
		now, err := read(file)
		if err != nil {
			return err
		}
		delete(p.Files, file)
		p.changes = append(p.changes, change{file, now, content{}})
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
		p.noteCopy(variable, origin)
	}
	return "file:" + file, p.saveVariable(variable)
}

// noteCopy reports where a variable is copied from. Laravel usually prefers a rival to .env, but init
// cannot: a cached configuration ignores the rival, and nginx may not pass it to PHP.
func (p *Plan) noteCopy(variable, origin string) {
	if rival := p.rivals[variable]; rival != "" {
		p.note(doctor.Warning, "secrets", origin, variable+" is copied from this file, but the app may use the different value in "+rival,
			"delete the outdated one of the two lines, and run init again")
		return
	}
	p.note(doctor.OK, "secrets", origin, variable+" is copied to "+p.host.secretFile(variable), "")
}

// noteOverriddenSecrets warns about the app's signing secrets for which oncegate's env file has
// another value, because rotating one in the app has no effect on oncegate.
func (p *Plan) noteOverriddenSecrets() error {
	for _, route := range p.Config.Routes {
		if route.Preset == nil {
			continue
		}
		for _, name := range phpapp.SecretVariables(route.Preset, p.appEnv) {
			if ours := p.env[name]; ours != "" && ours != p.appEnv[name] {
				p.note(doctor.Warning, "secrets", p.host.envFile(), name+" differs from the one in the app's .env, and overrides it",
					"if the app's secret is the newer one, change this file too")
			}
		}
	}
	return nil
}

// parameter returns the YAML value for a provider's parameter, which is not a secret.
func (p *Plan) parameter(variable string) (string, error) {
	value, err := p.reference(variable)
	if p.origin[variable] != "" {
		// A parameter cannot refer to a file, and the app's value must not refer to root's variables.
		value = strings.ReplaceAll(p.env[variable], "${", "$${")
	}
	return strconv.Quote(value), err
}
