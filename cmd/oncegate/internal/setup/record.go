package setup

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// A record is what was applied on a host.
type record struct {
	Options
	// Listen and Inner are the addresses that were free for oncegate and the inner server.
	Listen string `json:"listen"`
	Inner  string `json:"inner"`
	// Names are those of the routes, by path.
	Names map[string]string `json:"names"`
	// Nginx is nginx's main file, and FPM the unit whose pool was changed, if one was.
	Nginx string `json:"nginx"`
	FPM   string `json:"fpm,omitempty"`
	// Files are those that were written whole, and Lines those that were added to others'
	// files; both by path.
	Files map[string]writtenFile `json:"files"`
	Lines map[string]addedLine   `json:"lines"`
}

type writtenFile struct {
	Before  content `json:"before"`
	Written content `json:"written"`
}

type addedLine struct {
	Text string `json:"text"`
	// Mark is the part by which the line is known even when it was edited.
	Mark string `json:"mark"`
}

// readRecord returns an empty record where nothing was applied.
func (h Host) readRecord() (record, content, error) {
	r := record{Names: map[string]string{}, Files: map[string]writtenFile{}, Lines: map[string]addedLine{}}
	file, err := read(h.recordFile())
	if err == nil && file.exists() {
		if err = json.Unmarshal([]byte(file.Text), &r); err != nil {
			err = fmt.Errorf("%s: %w", h.recordFile(), err)
		}
	}
	return r, file, err
}

// An EditedError says that somebody else has written where init has, or would.
type EditedError struct {
	Diff   string // from what init wrote to what stands there
	Advice string
}

func (e *EditedError) Error() string {
	return "nothing was changed, since this is not as init wrote it:\n\n" + e.Diff + "\n" + e.Advice
}

// write plans a file of init's own.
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

// insert plans a line in somebody else's file, in the place of another that init has
// added there before. Lines of one file are inserted from its end to its start.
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
		i, p.changes = len(p.changes), append(p.changes, change{path, now, now})
	}
	text := &p.changes[i].to.Text
	if offset > len(*text) {
		return fmt.Errorf("%s was changed a moment ago; try again", path)
	}
	*text = (*text)[:offset] + line + (*text)[offset:]
	if earlier := p.Lines[path].Text; earlier != line {
		*text = strings.ReplaceAll(*text, earlier, "")
	}
	p.Lines[path] = addedLine{line, mark}
	return nil
}
