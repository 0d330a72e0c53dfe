package config

import (
	"crypto/sha256"
	"slices"

	"oncegate/internal/untrusted"
)

// A source records the state of a file at the time when the configuration was loaded.
type source struct {
	name  string
	limit int64
	sum   [sha256.Size]byte // of its content
	ok    bool              // false if the file could not be read
}

func sourceOf(name string, limit int64, data []byte, err error) source {
	if err != nil {
		return source{name: name, limit: limit}
	}
	return source{name: name, limit: limit, sum: sha256.Sum256(data), ok: true}
}

// changed reports whether the file's content or readability has changed since it was loaded.
func (s source) changed() bool {
	data, err := untrusted.ReadFile(s.name, s.limit)
	return sourceOf(s.name, s.limit, data, err) != s
}

func anyChanged(sources []source) bool { return slices.ContainsFunc(sources, source.changed) }

// Files returns the names of the files from which c was loaded, including secret files.
func (c *Config) Files() []string {
	names := make([]string, len(c.sources))
	for i, s := range c.sources {
		names[i] = s.name
	}
	return names
}

// HasInlineSecrets reports whether the configuration file contains secrets, as opposed to
// references to variables or files.
func (c *Config) HasInlineSecrets() bool { return c.inlineSecrets }
