package setup

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"oncegate/admin/doctor"
	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/internal/strictyaml"
)

// AppDatabase is the value of Options.Store that selects the database in a Laravel app's .env.
const AppDatabase = "laravel"

// storeFile returns the file that contains the URL from --store. Undo keeps it, so that the site
// returns to the same store.
func (h Host) storeFile() string { return h.secretFile("store") }

// hasStoreFile reports whether the site will have a store from --store, in this run or an earlier one.
func (p *Plan) hasStoreFile() bool { return p.Files[p.host.storeFile()].Written.exists() }

// planStoreFile plans to save the URL from --store. Later runs keep that URL, because an app that
// has been hacked must not be able to move the store.
func (p *Plan) planStoreFile() (err error) {
	file, next := p.host.storeFile(), p.given.Store
	saved := readSecret(file)
	if err := p.checkUndoneSettings(saved != "" || next != ""); err != nil {
		return err
	}
	if next == "" {
		return p.keepStoreFile(saved)
	}
	if p.env[storeVariable] != "" && p.origin[storeVariable] == "" {
		return fmt.Errorf("%s in %s would override --store; remove that line, and run this command again", storeVariable, p.host.envFile())
	}
	if next == AppDatabase {
		if next, err = p.appDatabase(); err != nil {
			return fmt.Errorf("cannot use the app's database: %w; pass a URL with --store -", err)
		}
	}
	store, err := p.parseStore(next, nil)
	switch {
	case err != nil:
		return fmt.Errorf("the URL for --store %w", err)
	case store.IsFile():
		return errNotShared
	}
	if p.given.Store == AppDatabase {
		p.note(doctor.OK, "store", p.appEnvFile(), "the URL of "+store.String()+" is copied to "+file, "")
	}
	before, err := p.parseStore(saved, nil)
	p.ReplacesStore = err == nil && !(&config.Config{Store: before}).SharesClaims(&config.Config{Store: store})
	if p.ReplacesStore && p.given.Store == AppDatabase {
		return fmt.Errorf("the app's .env now names the database %s or another user, but the site's store is %s\n"+
			"To keep the store, omit --store. If you have moved oncegate's tables, pass the new URL with --store -", store, before)
	}
	return p.saveSecret(file, next)
}

// storeVariable replaces the configuration's store.
const storeVariable = "ONCEGATE_STORE"

var errNotShared = errors.New("servers cannot share SQLite; pass the URL of a PostgreSQL, MySQL or Redis server with --store -")

// keepStoreFile handles a run without --store. saved is the content of the store's file. It returns
// an error if the site had a shared store whose URL is no longer known.
func (p *Plan) keepStoreFile(saved string) error {
	file := p.host.storeFile()
	switch {
	case saved == "" && p.hasStoreFile():
		return configfile.Errors{{FieldError: strictyaml.FieldError{File: file, Msg: "is missing or empty; " + askForStore}}}
	case saved == "", !p.IsFirst():
		return nil
	}
	p.note(doctor.OK, "store", file, "the site keeps the shared store that this file names", "")
	return p.saveSecret(file, saved)
}

// checkUndoneSettings returns an error if a new configuration would not find the events in the shared
// store that the site had before Undo. hasURL is true if that configuration will name a shared store.
func (p *Plan) checkUndoneSettings(hasURL bool) error {
	undone := p.host.savedConfigFile()
	data, _ := os.ReadFile(undone) // the file rarely exists
	text := string(configfile.DecodeText(data))
	if !p.IsFirst() || p.configIsEdited() || !namesSharedStore(text) {
		return nil
	}
	advice := fmt.Sprintf("rename %s to %s. To start with an empty store anyway, move that file away", undone, configfile.DefaultPath)
	if !hasURL {
		return errors.New("the site had a shared store before undo, and on SQLite its events could run again\nPass --store, or " + advice)
	}
	root, _ := strictyaml.Parse([]byte(text)) // invalid YAML has no settings
	namespace := strictyaml.Find(root, "namespace")
	if strictyaml.Find(root, "store", "schema") != nil || namespace != nil && namespace.Value != p.Name {
		return errors.New("the site had its own namespace or store.schema before undo, and without that its events could run again\nTo keep it, " + advice)
	}
	return nil
}

const askForStore = "add --store laravel, or pass the store's URL with --store -"

var storeSetting = regexp.MustCompile(`(?m)^store:`)

// namesSharedStore reports whether a configuration's text may name a store other than SQLite.
func namesSharedStore(text string) bool {
	if _, errs := strictyaml.Parse([]byte(text)); errs != nil {
		return storeSetting.MatchString(text)
	}
	url, _ := storeURLIn(text)
	return url != "" && !strings.HasPrefix(url, "sqlite")
}

// storeURLIn returns the store's URL as a configuration's text has it, and the path of that setting.
func storeURLIn(text string) (url string, path []string) {
	root, _ := strictyaml.Parse([]byte(text)) // invalid YAML has no settings
	path = []string{"store"}
	if node := strictyaml.Find(root, "store"); node != nil && node.Kind == yaml.MappingNode {
		path = append(path, "url")
	}
	if node := strictyaml.Find(root, path...); node != nil {
		url = node.Value
	}
	return url, path
}

// parseStore returns the store that a value of the store setting names, given some variables.
func (p *Plan) parseStore(value string, env []string) (config.Store, error) {
	file := p.host.configFile()
	overlay := map[string]string{file: "namespace: any\nstore: file:" + p.host.storeFile(), p.host.storeFile(): value}
	c, err := configfile.Load(configfile.Options{Path: file, Overlay: overlay, Env: env}, configfile.SectionStore)
	if errs, ok := errors.AsType[configfile.Errors](err); ok {
		return config.Store{}, errors.New(errs[0].Msg) // the user never sees the text that has the error
	}
	if err != nil {
		return config.Store{}, err
	}
	return c.Store, nil
}

// appDatabase returns the URL of the database in the app's .env. Root's commands connect to the
// store, so the URL must not make a driver read a file, or use root's own identity.
func (p *Plan) appDatabase() (string, error) {
	if p.appEnv == nil {
		return "", errors.New(p.appEnvFile() + " is missing or unreadable")
	}
	if p.appEnv["MYSQL_ATTR_SSL_CA"] != "" {
		return "", errors.New("its .env names a file in MYSQL_ATTR_SSL_CA")
	}
	var env []string
	for name, value := range p.appEnv {
		if strings.HasPrefix(name, "DB_") || name == "DATABASE_URL" {
			env = append(env, name+"="+value)
		}
	}
	store, err := p.parseStore(AppDatabase, env)
	if err != nil {
		return "", err
	}
	if store.IsFile() {
		return "", errors.New("servers cannot share SQLite")
	}
	u, err := url.Parse(store.URL)
	if err != nil {
		return "", errors.New("its address is not valid") // err contains the password
	}
	if !plainHost.MatchString(u.Host) {
		return "", errors.New("it is not reached by a host name and port")
	}
	for option := range u.Query() {
		if !slices.Contains([]string{"sslmode", "ssl-mode", "tls"}, option) {
			return "", errors.New("its URL has options other than those that turn on TLS")
		}
	}
	if password, _ := u.User.Password(); password == "" && store.Kind == "postgres" {
		return "", errors.New("it has no password, so the driver would look for one in root's files")
	}
	return store.URL, nil
}

// CheckPassword returns a warning if the app's .env names the store from --store, but with another password.
func (p *Plan) CheckPassword() []health.Problem {
	appURL, err := p.appDatabase()
	app := *p.Config
	app.Store.URL = appURL
	if err != nil || !p.hasStoreFile() || appURL == p.Config.Store.URL || !p.Config.SharesClaims(&app) {
		return nil
	}
	return []health.Problem{{
		Kind: health.KindSite, Subject: "password", Warning: true, Notify: true,
		Reason:   p.appEnvFile() + " has another password for the store than oncegate.",
		NextStep: "If you have changed the database's password, run `oncegate init --site " + p.Name + " --store laravel --apply`.",
	}}
}

// setStore returns an edited configuration's text with the store from --store. Without that flag, it
// keeps any store that the user has set.
func (p *Plan) setStore(text string) (string, error) {
	reference := "file:" + p.host.storeFile()
	switch current, path := storeURLIn(text); {
	case !p.hasStoreFile(), current == reference, current != "" && p.given.Store == "":
		return text, nil
	case current == "", current == "sqlite":
		return setSetting(text, reference, path...)
	case strings.HasPrefix(current, "sqlite"):
		return "", errors.New("init can move only the default SQLite store; follow docs/guides/stores.md instead")
	}
	return "", fmt.Errorf("store is already set; if --store names the same database, change the setting to %s, and run this command again", reference)
}
