package api

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"oncegate/admin/session"
)

// A Token lets its holder ask, and decide where it is not read-only.
type Token = session.Token

// TokenFile is the name of the file in the state folder that holds its token.
const TokenFile = "admin.token"

// maxToken bounds the file that holds one.
const maxToken = 4 << 10

// ReadToken returns the token of a state folder. One that another user of the
// machine may have put there, or may read, is refused: he would be let in by it.
func ReadToken(dir string) (string, error) {
	name := filepath.Join(dir, TokenFile)
	f, err := os.OpenFile(name, os.O_RDONLY|dontFollow, 0)
	if err != nil {
		return "", fmt.Errorf("operators' token: %w", err)
	}
	defer f.Close()
	if err := ownAlone(f, dir); err != nil {
		return "", fmt.Errorf("operators' token: %s %w; remove it, and serve makes another", name, err)
	}
	text, err := io.ReadAll(io.LimitReader(f, maxToken))
	if err != nil {
		return "", fmt.Errorf("operators' token: %w", err)
	}
	secret := strings.TrimSpace(string(text))
	if len(secret) < 20 {
		return "", fmt.Errorf("operators' token: %s holds none; remove it, and serve makes another", filepath.Join(dir, TokenFile))
	}
	return secret, nil
}

// OwnToken returns the token of a state folder, and makes it where there is
// none, readable by its owner alone. Of several processes one does.
func OwnToken(dir string) (string, error) {
	secret, err := ReadToken(dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return secret, err
	}
	var raw [32]byte
	rand.Read(raw[:])
	f, err := os.CreateTemp(dir, TokenFile+".*")
	if err != nil {
		return "", fmt.Errorf("operators' token: %w", err)
	}
	_, err = f.WriteString(hex.EncodeToString(raw[:]) + "\n") // CreateTemp's files are their owner's alone
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil {
		// A link, unlike a rename, leaves another's alone.
		if err = os.Link(f.Name(), filepath.Join(dir, TokenFile)); errors.Is(err, fs.ErrExist) {
			err = nil
		}
	}
	if err := errors.Join(err, os.Remove(f.Name())); err != nil {
		return "", fmt.Errorf("operators' token: %w", err)
	}
	return ReadToken(dir)
}
