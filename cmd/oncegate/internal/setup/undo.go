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
)

// Undo takes out what was applied, stops oncegate, and returns the diff: empty where
// nothing was applied. Claims stay. Where something that init wrote was edited since,
// it changes nothing and returns an *EditedError, unless force says to take that out too.
func (h Host) Undo(ctx context.Context, force bool) (diff string, err error) {
	r, file, err := h.readRecord()
	if err != nil || !file.exists() {
		return "", err
	}
	undo, edits, err := r.undoing()
	if err != nil {
		return "", err
	}
	if edits != nil && !force {
		return "", &EditedError{edits.diff(), "Keep what you need of it; then oncegate undo --force takes it out all the same."}
	}
	if err := undo.apply(); err != nil {
		return "", err
	}
	err = r.testNginx(ctx)
	if err == nil && r.FPM != "" {
		if err = r.testFPM(ctx); errors.Is(err, exec.ErrNotFound) {
			err = nil // that version of PHP is gone
		}
	}
	if err != nil {
		return "", putBack(err, undo.reversed().apply())
	}
	if err := h.deactivate(ctx, r); err != nil {
		return "", err // the record stays, for another try
	}
	return undo.diff(), os.Remove(h.recordFile())
}

// undoing returns the changes that take out what was written, and the edits that
// somebody has made to it. What is gone already is no edit.
func (r record) undoing() (undo, edits changes, err error) {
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
		if file.Written.Link != "" && now.Link == "" {
			continue // somebody's own variables: neither to be shown nor removed
		}
		if now.exists() && !now.same(file.Written) {
			edits = append(edits, change{path, file.Written, now})
		}
		undo = append(undo, change{path, now, file.Before})
	}
	return undo, edits, nil
}

// deactivate stops oncegate, once nginx was told to do without it.
func (h Host) deactivate(ctx context.Context, r record) error {
	if err := run(ctx, "systemctl", "try-reload-or-restart", "nginx"); err != nil {
		return err
	}
	err := run(ctx, "systemctl", "disable", "--now", "oncegate")
	if r.FPM != "" {
		err = errors.Join(err, run(ctx, "systemctl", "try-reload-or-restart", r.FPM))
	}
	return errors.Join(err, removeIfEmpty(filepath.Dir(h.dropIn())), run(ctx, "systemctl", "daemon-reload"))
}
