package setup

import (
	"context"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/internal/nginxconf"
)

// Undo reverts the applied changes, stops oncegate and returns a diff, which is empty if
// nothing was applied. It keeps the claims, the store's URL and other sites. An edited oncegate.yaml
// is saved under another name. If other files have manual edits and force is false,
// it changes nothing and returns an [*EditedError].
func (h Host) Undo(ctx context.Context, force bool) (diff string, err error) {
	r, file, err := h.readRecord()
	if err != nil || !file.exists() {
		return "", err
	}
	others, err := h.otherSites()
	if err != nil {
		return "", err
	}
	for _, other := range others {
		for shared := range other.Files {
			delete(r.Files, shared)
		}
	}
	keepsStore := r.Files[h.storeFile()].Written.exists()
	delete(r.Files, h.storeFile())
	r.addMovedIncludes(h)
	undo, edits, err := r.planUndo()
	if err != nil {
		return "", err
	}
	diff = undo.diff()
	if keepsStore {
		diff += "\nThe store's URL stays in " + h.storeFile() + ", so that a later init uses the same store.\n"
	}
	if i := slices.IndexFunc(edits, func(c change) bool { return c.path == h.configFile() }); i >= 0 {
		saved := h.savedConfigFile()
		old, err := read(saved)
		if err != nil {
			return "", err
		}
		undo = slices.Insert(undo, 0, change{saved, old, edits[i].to})
		edits = slices.Delete(edits, i, i+1)
		diff += "\nYour edited configuration was saved as " + saved + ".\n"
	}
	if len(edits) > 0 && !force {
		return "", &EditedError{edits.diff(), "Save the edits that you need, then run `oncegate undo --force`."}
	}
	// Keep the agent's key until the rest of Undo has succeeded. If Undo deleted the key now
	// and then had to restore it, root would own the new file, and the PHP agent could not read it.
	undo = undo.keeping(h.keyFile())
	if err := undo.apply(); err != nil {
		return "", err
	}
	err = errors.Join(r.testNginx(ctx), r.testAgentUnits(ctx))
	if err == nil && r.FPM != "" {
		if err = r.testFPM(ctx); errors.Is(err, exec.ErrNotFound) {
			err = nil // this PHP version has been uninstalled
		}
	}
	if err != nil {
		return "", rollbackError(err, undo.reversed().apply())
	}
	if err := h.deactivate(ctx, r); err != nil {
		return "", err // keep the record so that undo can be run again
	}
	if err := errors.Join(os.RemoveAll(h.followedFile()), os.RemoveAll(h.droppedFile())); err != nil {
		return "", err
	}
	if r.hasAgent() {
		if err := os.RemoveAll(h.keyFile()); err != nil {
			return "", err
		}
	}
	if err := put(filepath.Join(h.ConfigDir, undoneName), content{Text: r.Name + "\n" + r.Dir + "\n", Mode: 0o600}); err != nil {
		return "", err
	}
	return diff, os.Remove(h.recordFile())
}

// savedConfigFile returns the name under which Undo keeps an edited oncegate.yaml.
func (h Host) savedConfigFile() string { return h.configFile() + ".saved" }

// addMovedIncludes adds to r.Lines each file that now includes the snippet. A site's file may have
// been renamed or copied since init changed it. Such a file loses only the exact line that init
// adds, because any other line with the include may contain more directives.
func (r record) addMovedIncludes(h Host) {
	h.Nginx = r.Nginx
	line := h.includeLine().Text
	conf, _ := nginxconf.Load(r.Nginx) // Undo's test of the configuration reports the error
	for _, d := range conf.All() {
		if d.Name != "include" || d.Arg(0) != h.snippet() {
			continue
		}
		if path, err := filepath.EvalSymlinks(d.File); err == nil && r.Lines[path].Text == "" {
			r.Lines[path] = addedLine{Text: line, Mark: line}
		}
	}
}

// planUndo returns the file changes that revert what init applied, and the user's manual
// edits that reverting would discard. A file or line that the user has already deleted does
// not count as an edit.
func (r record) planUndo() (undo, edits changes, err error) {
	for _, path := range slices.Sorted(maps.Keys(r.Lines)) {
		now, err := read(path)
		if err != nil {
			return nil, nil, err
		}
		line, without := r.Lines[path], now
		without.Text = strings.ReplaceAll(now.Text, line.Text, "")
		if marked := regexp.MustCompile(`\n.*` + regexp.QuoteMeta(line.Mark) + `.*`); marked.MatchString(without.Text) {
			edits = append(edits, change{path, content{Text: marked.ReplaceAllLiteralString(now.Text, line.Text)}, now})
			without.Text = marked.ReplaceAllString(without.Text, "")
		}
		undo = append(undo, change{path, now, without})
	}
	for _, path := range slices.Sorted(maps.Keys(r.Files)) {
		now, err := read(path)
		if err != nil {
			return nil, nil, err
		}
		file := r.Files[path]
		if now.exists() && !now.same(file.Written) && !file.FromApp { // a Follower changes such a file
			edits = append(edits, change{path, file.Written, now})
		}
		undo = append(undo, change{path, now, content{}})
	}
	return undo, edits, nil
}

// deactivate reloads nginx and then stops oncegate.
func (h Host) deactivate(ctx context.Context, r record) error {
	if err := run(ctx, "systemctl", "try-reload-or-restart", "nginx"); err != nil {
		return err
	}
	err := run(ctx, "systemctl", "disable", "--now", h.timer(), h.unit())
	if r.FPM != "" && isActive(ctx, r.FPM) {
		err = errors.Join(err, run(ctx, "systemctl", "reload", r.FPM))
	}
	return errors.Join(err, r.reloadAgentUnits(ctx), removeIfEmpty(filepath.Dir(h.dropIn())), run(ctx, "systemctl", "daemon-reload"))
}
