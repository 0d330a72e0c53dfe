package setup

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/internal/strictyaml"
)

func isNotifyFile(file string) bool { return strings.HasPrefix(filepath.Base(file), "notify") }

// Channels returns the URLs in o.Notify.
func (o Options) Channels() []string {
	return strings.FieldsFunc(o.Notify, func(r rune) bool { return r == '\n' })
}

// notifyFiles returns the files that contain the URLs from --notify, in this run or earlier ones.
func (p *Plan) notifyFiles() []string {
	files := slices.DeleteFunc(p.secretFiles(), func(file string) bool { return !isNotifyFile(file) })
	slices.SortStableFunc(files, func(a, b string) int { return len(a) - len(b) })
	return files
}

// notifyValue returns the value of the notify setting that refers to those files.
func (p *Plan) notifyValue() string {
	var references []string
	for _, file := range p.notifyFiles() {
		references = append(references, "file:"+file)
	}
	return list(references)
}

// planNotifyFiles plans to add the channels from --notify, and forgets each channel whose file the
// user has deleted.
func (p *Plan) planNotifyFiles() error {
	p.oldNotify = p.notifyValue()
	added := p.given.Channels()
	for _, file := range p.notifyFiles() {
		switch url := readSecret(file); {
		case url == "":
			delete(p.Files, file)
		case slices.Contains(added, url):
			added = slices.DeleteFunc(added, func(other string) bool { return other == url })
		case p.given.Notify != "":
			p.note(doctor.OK, "notify", file, "this channel is kept too", "to remove it, delete the file and run `oncegate init --apply`")
		}
	}
	for _, url := range added {
		if err := p.saveSecret(p.nextNotifyFile(), url); err != nil {
			return err
		}
	}
	return nil
}

// nextNotifyFile returns the file for a new channel. It prefers a missing one that oncegate.yaml names.
func (p *Plan) nextNotifyFile() string {
	for _, named := range p.namedSecrets(p.configOnDisk()) {
		if isNotifyFile(named.Value) && p.isMissing(named.Value) {
			return named.Value
		}
	}
	file := p.host.secretFile("notify")
	for n := 2; p.Files[file].Written.exists(); n++ {
		file = p.host.secretFile("notify-" + strconv.Itoa(n))
	}
	return file
}

// setNotify returns an edited configuration's text with the channels from --notify. It returns an
// error if the user has written a notify setting that lacks one of them.
func (p *Plan) setNotify(text string) (string, error) {
	root, _ := strictyaml.Parse([]byte(text)) // if the YAML is invalid, loading it returns the error
	if p.oldNotify != "" {
		text = strings.Replace(text, "notify: "+p.oldNotify, "notify: "+p.notifyValue(), 1)
	}
	if p.given.Notify == "" {
		return text, nil
	}
	if strictyaml.Find(root, "notify") == nil {
		return setSetting(text, p.notifyValue(), "notify")
	}
	for _, file := range p.notifyFiles() {
		if !strings.Contains(text, file) {
			return "", fmt.Errorf("notify is already set; add file:%s to its list of channels, and run this command again", file)
		}
	}
	return text, nil
}

// checkNotify warns if a route can hold events and no notification channel is configured.
func (p *Plan) checkNotify() error {
	holds := slices.ContainsFunc(p.Config.Routes, func(r *config.Route) bool {
		return r.Handling != config.HandleOff && r.OnUnknown == config.UnknownHold
	})
	if holds && len(p.Config.Notify) == 0 {
		p.note(doctor.Warning, "notify", p.host.configFile(), "a held event waits for your decision, but no notification channel is set",
			"add --notify with an email, Slack or webhook URL; see docs/guides/monitoring.md")
	}
	return nil
}
