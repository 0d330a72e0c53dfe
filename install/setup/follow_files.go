package setup

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"oncegate/config/configfile"
	"oncegate/internal/untrusted"
)

func (h Host) followedFile() string { return filepath.Join(h.ConfigDir, configfile.FollowedFile) }

func (h Host) droppedFile() string { return filepath.Join(h.ConfigDir, "dropped"+secretExt) }

// copiedFromApp returns the paths of the secrets that init has copied from the app's .env.
func (r record) copiedFromApp() (files []string) {
	for _, file := range slices.Sorted(maps.Keys(r.Files)) {
		if r.Files[file].FromApp {
			files = append(files, file)
		}
	}
	return files
}

// copiedValue returns the value that init last wrote to the secret file with the given name.
func (p *Plan) copiedValue(name string) string {
	return strings.TrimSuffix(p.Files[filepath.Join(p.host.ConfigDir, name)].Written.Text, "\n")
}

// isAsCopied reports whether each secret has only the value that init wrote.
func (p *Plan) isAsCopied(accepted configfile.FollowedSecrets) bool {
	for name, secrets := range accepted {
		if !slices.Equal(secrets, []string{p.copiedValue(name)}) {
			return false
		}
	}
	return true
}

// acceptedSecrets returns the secrets that oncegate would accept after a restart. It omits the copies
// that have been deleted, as by Undo.
func (p *Plan) acceptedSecrets() configfile.FollowedSecrets { return p.acceptedAfter(nil) }

// acceptedAfter returns what acceptedSecrets will return once init has written the given texts, by path.
func (p *Plan) acceptedAfter(texts map[string]string) configfile.FollowedSecrets {
	var saved configfile.FollowedSecrets
	_ = json.Unmarshal([]byte(readSecret(p.host.followedFile())), &saved) // the file exists only during a rotation
	copies := map[string]string{}
	for _, file := range p.copiedFromApp() {
		if copied := cmp.Or(strings.TrimSuffix(texts[file], "\n"), readSecret(file)); copied != "" {
			copies[filepath.Base(file)] = copied
		}
	}
	accepted := configfile.FollowedSecrets{}
	for name, copied := range copies {
		if !slices.Contains(saved[name], copied) {
			accepted[name] = []string{copied}
			continue
		}
		// An old secret in another variable was no rotation if init has made it another endpoint's.
		accepted[name] = slices.DeleteFunc(saved[name], func(secret string) bool {
			for other, theirs := range copies {
				if secret == theirs && secret != copied && !areSiblings(name, other) {
					return true
				}
			}
			return false
		})
	}
	return accepted
}

// encodeSecrets returns the content of a [configfile.FollowedFile].
func encodeSecrets(secrets configfile.FollowedSecrets) string {
	text, _ := json.Marshal(secrets) // cannot fail for strings
	return string(text)
}

// droppedSecrets returns the secrets that oncegate has most recently stopped accepting, newest first. A
// rollback can return to a release whose cached configuration has one, without changing .env.
func (p *Plan) droppedSecrets() configfile.FollowedSecrets {
	dropped := configfile.FollowedSecrets{}
	_ = json.Unmarshal([]byte(readSecret(p.host.droppedFile())), &dropped) // the first rotation creates the file
	return dropped
}

// saveDropped adds the secrets that are accepted now, but are not in next, to the droppedSecrets.
func (p *Plan) saveDropped(next configfile.FollowedSecrets) error {
	dropped := p.droppedSecrets()
	before := encodeSecrets(dropped)
	for name, secrets := range p.acceptedSecrets() {
		stays := func(secret string) bool { return slices.Contains(next[name], secret) }
		if gone := slices.DeleteFunc(slices.Concat(secrets, dropped[name]), stays); len(gone) > 0 {
			dropped[name] = gone[:min(len(gone), maxAccepted)]
		}
	}
	if after := encodeSecrets(dropped); after != before {
		return put(p.host.droppedFile(), content{Text: after, Mode: 0o400})
	}
	return nil
}

// saveAccepted makes oncegate's commands, and the service after a restart, accept these secrets.
func (p *Plan) saveAccepted(accepted configfile.FollowedSecrets) error {
	if err := p.saveDropped(accepted); err != nil {
		return err
	}
	several := configfile.FollowedSecrets{}
	for name, secrets := range accepted {
		file := filepath.Join(p.host.ConfigDir, name)
		if copied := readSecret(file); copied != "" && !slices.Contains(secrets, copied) {
			if err := put(file, content{Text: secrets[0] + "\n", Mode: 0o400}); err != nil {
				return err
			}
		}
		if len(secrets) > 1 {
			several[name] = secrets
		}
	}
	var next content
	if len(several) > 0 {
		next = content{Text: encodeSecrets(several), Mode: 0o400}
	}
	now, err := read(p.host.followedFile())
	if err != nil || now.same(next) {
		return err
	}
	return put(p.host.followedFile(), next)
}

// publishAccepted passes the secrets to the running oncegate through its runtime folder, dir. If
// hasThem is true, oncegate has had them since it started, and needs them only to replace others.
//
// The service owns dir, so nothing in it is followed out of the folder or written in place.
func publishAccepted(dir string, accepted configfile.FollowedSecrets, hasThem bool) error {
	root, err := os.OpenRoot(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // oncegate is not running
	}
	if err != nil {
		return err
	}
	defer root.Close()
	if _, err := root.Lstat(configfile.FollowedFile); hasThem && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	text := encodeSecrets(accepted)
	if now, _ := untrusted.ReadFile(filepath.Join(dir, configfile.FollowedFile), int64(len(text))); string(now) == text {
		return nil
	}
	const scratch = "next"
	if err := root.RemoveAll(scratch); err != nil {
		return err
	}
	file, err := root.OpenFile(scratch, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o400)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	// The service's user is not known, but only that user can enter the folder.
	if err := errors.Join(err, file.Chmod(0o444), file.Close()); err != nil {
		return err
	}
	return root.Rename(scratch, configfile.FollowedFile)
}
