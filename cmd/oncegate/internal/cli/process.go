package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/mattn/go-isatty"
)

// getenv returns the value of an environment variable, or "" if it is unset.
func (p *program) getenv(name string) (value string) {
	for _, entry := range p.env {
		if v, ok := strings.CutPrefix(entry, name+"="); ok {
			value = v
		}
	}
	return value
}

// unescaped returns the writer that a plainWriter wraps, for output that must not be
// altered.
func unescaped(w io.Writer) io.Writer {
	if plain, ok := w.(*plainWriter); ok {
		return plain.w
	}
	return w
}

// dataOut returns standard output for data that another program reads. It escapes text only
// for a terminal.
func (p *program) dataOut() io.Writer {
	if isTerminal(p.stdout) {
		return p.stdout
	}
	return unescaped(p.stdout)
}

func isTerminal(w io.Writer) bool {
	f, ok := unescaped(w).(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}

// maxRequestFile is the size limit of readFile, in bytes.
const maxRequestFile = 64 << 20

// readFile reads the named file, or standard input if the name is "-".
func (p *program) readFile(file string) ([]byte, error) {
	in := p.stdin
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	text, err := io.ReadAll(io.LimitReader(in, maxRequestFile+1))
	if err == nil && len(text) > maxRequestFile {
		err = fmt.Errorf("%s is larger than %d bytes", printable(file), maxRequestFile)
	}
	return text, err
}

// fpmPools is where Debian and Ubuntu keep PHP-FPM's pools.
const fpmPools = "/etc/php/*/fpm/pool.d/*.conf"

// globs expands file patterns. A pattern may match nothing, but a literal file name must
// exist.
func globs(flag string, patterns []string) (names []string, err error) {
	for _, pattern := range patterns {
		found, err := filepath.Glob(pattern)
		if err == nil && found == nil && !strings.ContainsAny(pattern, "*?[") {
			_, err = os.Stat(pattern)
		}
		if err != nil {
			return nil, &usageError{fmt.Errorf("%s: %w", flag, err)}
		}
		names = append(names, found...)
	}
	return names, nil
}
