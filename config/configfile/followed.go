package configfile

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"

	"oncegate/config"
)

// FollowedFile is the name of the file that contains [FollowedSecrets] as JSON.
const FollowedFile = "followed" + SecretExt

// maxFollowedFile is the size limit for a [FollowedFile], in bytes.
const maxFollowedFile = 1 << 20

// FollowedSecrets lists the signing secrets that a route accepts in place of a file beside the
// configuration, by the name of that file. The first secret of a list is the one to sign with.
//
// oncegate-secrets.service writes them to two places:
//   - Beside the configuration, while the app has several values of one secret. systemd passes a copy
//     to the service at startup. A list there applies only while it includes the content of its secret
//     file, so that `oncegate init` can still replace the secret.
//   - In the service's runtime folder, because systemd's copies do not change until a restart. A list
//     there always applies.
type FollowedSecrets map[string][]string

// followed returns the signing secrets that a setting stands for. text is the setting as it is
// written, and secret is its value.
func (l *loader) followed(text, secret string) []string {
	path, isFile := strings.CutPrefix(text, "file:")
	if isFile {
		l.signingFiles = append(l.signingFiles, path)
	}
	dir, err := filepath.Abs(filepath.Dir(l.file))
	if !isFile || err != nil || filepath.Dir(path) != dir || filepath.Ext(path) != SecretExt {
		return []string{secret}
	}
	name := filepath.Base(path)
	for _, runtime := range filepath.SplitList(l.vars.env["RUNTIME_DIRECTORY"]) {
		if list := l.readFollowed(runtime)[name]; len(list) > 0 {
			return list
		}
	}
	if credentials := l.vars.env["CREDENTIALS_DIRECTORY"]; credentials != "" {
		dir = credentials
	}
	if list := l.readFollowed(dir)[name]; slices.Contains(list, secret) {
		return list
	}
	return []string{secret}
}

// readFollowed returns the secrets in a folder's [FollowedFile], or nil if that cannot be read.
func (l *loader) readFollowed(dir string) (secrets FollowedSecrets) {
	data, err := l.readSource(config.SourceFile{Name: filepath.Join(dir, FollowedFile), Limit: maxFollowedFile, Optional: true})
	if err != nil || json.Unmarshal(data, &secrets) != nil {
		return nil
	}
	for _, list := range secrets {
		l.hidden = append(l.hidden, list...)
	}
	return secrets
}
