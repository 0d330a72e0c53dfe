// Package fpmconf reads what matters here of the files of PHP-FPM's pools.
package fpmconf

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Pool is what the sections of one name say, in the files of one folder.
type Pool struct {
	Name, Listen, User string
	// Limit is request_terminate_timeout; 0: none.
	Limit time.Duration
	// File has its last setting, whose line ends at the offset End.
	File string
	End  int

	// display_errors, as the pool says it in the way that overrules the other, and in that.
	adminDisplay, display []string
}

// Append reads the sections of a file, and name = value, into the pools of the files
// before it: PHP-FPM reads them in the order of their names. What it would not start with
// is passed over.
func Append(pools []Pool, file string, data []byte) []Pool {
	var p *Pool
	end := 0
	for raw := range strings.Lines(string(data)) {
		end += len(raw)
		line, name, value := setting(raw)
		if section, ok := strings.CutPrefix(line, "["); ok {
			section, _, _ = strings.Cut(section, "]")
			pools, p = enter(pools, file, section)
			continue
		}
		if name == "" || p == nil {
			continue
		}
		p.File, p.End = file, end-strings.Count(raw, "\n")
		value = strings.ReplaceAll(value, "$pool", p.Name)
		switch name {
		case "listen":
			p.Listen = value
		case "user":
			p.User = value
		case "request_terminate_timeout":
			p.Limit = duration(value)
		case "php_admin_flag[display_errors]", "php_admin_value[display_errors]":
			p.adminDisplay = append(p.adminDisplay, value)
		case "php_flag[display_errors]", "php_value[display_errors]":
			p.display = append(p.display, value)
		}
	}
	return pools
}

// enter returns the pool that a section of a file is about; nil: about none.
func enter(pools []Pool, file, section string) ([]Pool, *Pool) {
	if strings.EqualFold(section, "global") {
		return pools, nil
	}
	for i := range pools {
		if p := &pools[i]; strings.EqualFold(p.Name, section) && filepath.Dir(p.File) == filepath.Dir(file) {
			return pools, p
		}
	}
	pools = append(pools, Pool{Name: section, File: file})
	return pools, &pools[len(pools)-1]
}

// setting returns a line without its comment, and what it sets; name is empty where it
// sets nothing.
func setting(raw string) (line, name, value string) {
	line, _, _ = strings.Cut(strings.TrimSpace(raw), ";")
	name, value, ok := strings.Cut(line, "=")
	if !ok {
		return line, "", ""
	}
	return line, strings.TrimSpace(name), strings.Trim(strings.TrimSpace(value), `"'`)
}

// DisplaysErrors reports whether display_errors is on: by the pool, or else by the
// php.ini and conf.d beside its folder, as far as read has them.
func (p Pool) DisplaysErrors(read func(name string) ([]byte, error)) (on bool) {
	// Of PHP's own settings in a pool the first one stands, unlike in php.ini.
	if stated := append(p.adminDisplay, p.display...); stated != nil {
		return displays(stated[0])
	}
	dir := filepath.Join(p.File, "../..")
	more, _ := filepath.Glob(filepath.Join(dir, "conf.d/*.ini")) // a name that is no pattern has none
	for i, file := range append([]string{filepath.Join(dir, "php.ini")}, more...) {
		data, err := read(file)
		on = on || i == 0 && err == nil // PHP's own value
		for raw := range strings.Lines(string(data)) {
			if _, name, value := setting(raw); name == "[PATH" || name == "[HOST" {
				break // the rest is for some requests only
			} else if name == "display_errors" {
				on = displays(value)
			}
		}
	}
	return on
}

func displays(value string) bool {
	return slices.Contains([]string{"1", "on", "yes", "true", "stdout", "stderr"}, strings.ToLower(value))
}

// duration reads a time as PHP-FPM does: a number with s, m, h or d, seconds without.
func duration(s string) time.Duration {
	number := strings.TrimRight(s, "smhd")
	n, err := strconv.ParseUint(number, 10, 31)
	if err != nil {
		return 0
	}
	seconds := n * map[string]uint64{"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400}[s[len(number):]]
	return time.Duration(min(seconds, 1<<31)) * time.Second
}

// EndsWithin returns how long a request may work under a limit, in whole seconds: PHP-FPM
// looks at its workers only every third of that.
func EndsWithin(limit time.Duration) time.Duration {
	return (limit + limit/3 + time.Second - 1).Truncate(time.Second)
}

// LimitFor returns the longest limit that ends a request within a time, or else the
// shortest that there is.
func LimitFor(within time.Duration) time.Duration {
	return max(time.Second, (within.Truncate(time.Second) / 4 * 3).Truncate(time.Second))
}

// ListensAt reports whether host:port, or the path of a socket, leads to the pool:
// Debian's /run/php/php-fpm.sock is a link to that of the version in use.
func (p Pool) ListensAt(address string) bool {
	if address == p.Listen || address == "127.0.0.1:"+p.Listen {
		return true
	}
	there, err := filepath.EvalSymlinks(address)
	if err != nil {
		return false
	}
	here, err := filepath.EvalSymlinks(p.Listen)
	return err == nil && there == here
}
