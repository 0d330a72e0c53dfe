package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// A record describes the changes that init has applied. It is saved as init.json.
type record struct {
	Options
	// Name identifies the site, and is the namespace of its claims.
	Name string `json:"name"`
	// Listen and Inner are the addresses chosen for oncegate and the inner nginx server.
	Listen string `json:"listen"`
	Inner  string `json:"inner"`
	// Health and Admin are the addresses of the health and admin listeners. They are empty for
	// the server's first site, which uses the default addresses.
	Health string `json:"health,omitempty"`
	Admin  string `json:"admin,omitempty"`
	// Pool is the address of the site's PHP-FPM pool, if one was found.
	Pool string `json:"pool,omitempty"`
	// EnvReader is the account with whose rights init read the app's .env.
	EnvReader *account `json:"env_reader,omitempty"`
	// PoolTimeout is true if init added request_terminate_timeout to the pool for this site.
	PoolTimeout bool `json:"pool_timeout,omitempty"`
	// Lowered records the previous value of each mode setting that --mode observe or --mode off
	// changed, so that init can restore it. It is keyed by setting, such as routes.shopify.mode.
	Lowered map[string]loweredMode `json:"lowered,omitempty"`
	// Enforced lists the names of the enforced routes.
	Enforced []string `json:"enforced,omitempty"`
	// Endpoints lists the endpoints of each webhook, by its address. Those that the app no longer
	// has come last. They are kept so that a new endpoint does not inherit their claims.
	Endpoints map[string][]endpoint `json:"endpoints"`
	// PayPalWebhookIDs contains the webhook ID of WooCommerce's PayPal plugin, by phpapp.Webhook.Site.
	PayPalWebhookIDs map[int]string `json:"paypal_webhook_ids,omitempty"`
	// Nginx is nginx's main file. FPM is PHP-FPM's systemd unit, if init changed its pool.
	Nginx string `json:"nginx"`
	FPM   string `json:"fpm,omitempty"`
	// AgentUnits lists the systemd units (PHP-FPM or Apache) that init has configured to load
	// the PHP agent.
	AgentUnits []string `json:"agent_units,omitempty"`
	// AgentFailures maps the name of each route that could use the PHP agent to the reason why init
	// could not load the agent.
	AgentFailures map[string]string `json:"agent_failures,omitempty"`
	// OtherServers lists the app's server blocks that init left unchanged, so that [Site.Check] can
	// tell which are new.
	OtherServers []string `json:"other_servers,omitempty"`
	// Files contains the files that init wrote, and Lines the lines that it added to
	// existing files. Both are keyed by path.
	Files map[string]writtenFile `json:"files"`
	Lines map[string]addedLine   `json:"lines"`
}

// An account names a user, and any group that replaces the user's primary group. The zero value
// stands for a user without any rights.
type account struct {
	User  string `json:"user,omitempty"`
	Group string `json:"group,omitempty"`
}

type writtenFile struct {
	Written content `json:"written"`
	// FromApp is true for a secret that was copied from the app's .env.
	FromApp bool `json:"from_app,omitempty"`
}

type addedLine struct {
	Text string `json:"text"`
	// Mark is a substring that identifies the line even if it has been edited.
	Mark string `json:"mark"`
}

// readRecord reads init.json, which lists the changes that init has applied, and returns it
// both parsed and raw. Both results are empty if the file does not exist.
func (h Host) readRecord() (record, content, error) {
	r := record{Endpoints: map[string][]endpoint{}, Files: map[string]writtenFile{}, Lines: map[string]addedLine{}}
	file, err := read(h.recordFile())
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w; run this as root", err)
	}
	if err == nil && file.exists() {
		if err = json.Unmarshal([]byte(file.Text), &r); err != nil {
			err = fmt.Errorf("%s: %w", h.recordFile(), err)
		}
	}
	return r, file, err
}

// An EditedError reports that an operation would overwrite someone's manual edits.
type EditedError struct {
	Diff   string // from init's version to the current content
	Advice string
}

func (e *EditedError) Error() string {
	return "nothing was changed, because these manual edits would be lost:\n\n" + e.Diff + "\n" + e.Advice
}

// write adds a generated file to the plan, without writing it yet. It returns an
// *EditedError if that would overwrite content that init did not write.
func (p *Plan) write(path, text string, mode fs.FileMode) error {
	now, err := read(path)
	if err != nil {
		return err
	}
	next, written := content{Text: text, Mode: mode}, p.Files[path].Written
	if now.exists() && !now.same(written) && !now.same(next) {
		return &EditedError{changes{{path, written, now}}.diff(), "Move that file away, and run init again."}
	}
	p.Files[path] = writtenFile{Written: next}
	p.changes = append(p.changes, change{path, now, next})
	return nil
}

// insert plans to add line to an existing file at offset, replacing any different line that
// init added earlier. Calls for the same file must have descending offsets.
func (p *Plan) insert(path string, offset int, line, mark string) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(p.changes, func(c change) bool { return c.path == path })
	if i < 0 {
		now, err := read(path)
		if err != nil {
			return err
		}
		i = len(p.changes)
		p.changes = append(p.changes, change{path, now, now})
	}
	text := &p.changes[i].to.Text
	if offset > len(*text) {
		return fmt.Errorf("%s was modified by another process; try again", path)
	}
	*text = (*text)[:offset] + line + (*text)[offset:]
	if earlier := p.Lines[path].Text; earlier != line {
		*text = strings.ReplaceAll(*text, earlier, "")
	}
	p.Lines[path] = addedLine{line, mark}
	return nil
}
