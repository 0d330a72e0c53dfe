package setup

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/internal/strictyaml"
)

// notifyName is the name of the file that contains the URL from --notify. The URL is a secret,
// so it is kept out of oncegate.yaml, which every local user can read.
const notifyName = "notify.secret"

func (h Host) notifyFile() string { return filepath.Join(h.ConfigDir, notifyName) }

// planNotifyFile plans to save the URL from --notify, replacing any earlier one.
func (p *Plan) planNotifyFile(url string) error {
	if url == "" {
		return nil
	}
	file := p.host.notifyFile()
	now, err := read(file)
	next := content{Text: url + "\n", Mode: 0o600}
	p.Files[file] = writtenFile{Written: next}
	p.changes = append(p.changes, change{file, now, next})
	return err
}

// setNotify returns the configuration text with a notify setting that refers to the file in which
// init saves the --notify URL. It returns an error if the text already has a notify setting and
// does not refer to that file.
func (p *Plan) setNotify(text string) (string, error) {
	value := "file:" + p.host.notifyFile()
	root, _ := strictyaml.Parse([]byte(text)) // if the YAML is invalid, setSetting below returns the error
	switch {
	case findSetting(root, "notify") == nil:
		return setSetting(text, value, "notify")
	case strings.Contains(text, value):
		return text, nil
	}
	return "", fmt.Errorf("notify is already set; add %s to its list of channels, and run this command again", value)
}

// hasNotifyFile reports whether --notify was given in this run or an earlier one.
func (p *Plan) hasNotifyFile() bool { return p.Files[p.host.notifyFile()].Written.exists() }

// checkNotify warns if a route uses on_unknown: hold and no notification channel is configured.
func (p *Plan) checkNotify() error {
	holds := slices.ContainsFunc(p.Config.Routes, func(r *config.Route) bool {
		return r.Mode != config.ModeOff && r.OnUnknown == config.UnknownHold
	})
	if holds && len(p.Config.Notify) == 0 {
		p.note(doctor.Warning, "notify", p.host.configFile(), "on_unknown: hold makes a failed event wait for your decision, but no notification channel is set",
			"add --notify with an email, Slack or webhook URL; see docs/guides/monitoring.md")
	}
	return nil
}
