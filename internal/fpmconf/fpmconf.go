// Package fpmconf reads what matters here of the files of PHP-FPM's pools.
package fpmconf

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Pool is one section of such a file.
type Pool struct {
	Name, Listen, User string
	// Limit is request_terminate_timeout; 0: none.
	Limit time.Duration
	// DisplaysErrors: the pool itself turns display_errors on, whatever php.ini says.
	DisplaysErrors bool
	// End is the offset at which the line of its last setting ends.
	End int
}

// Parse reads sections, and name = value. What PHP-FPM would not start with is passed over.
func Parse(data []byte) (pools []Pool) {
	end, inPool := 0, false
	admin := false // the pool has said display_errors in the way that overrules the other
	for raw := range strings.Lines(string(data)) {
		end += len(raw)
		line, _, _ := strings.Cut(strings.TrimSpace(raw), ";")
		if name, ok := strings.CutPrefix(line, "["); ok {
			name, _, _ = strings.Cut(name, "]")
			if inPool = name != "global"; inPool {
				pools = append(pools, Pool{Name: name})
				admin = false
			}
			continue
		}
		name, value, ok := strings.Cut(line, "=")
		if !ok || !inPool {
			continue
		}
		p := &pools[len(pools)-1]
		p.End = end - strings.Count(raw, "\n")
		value = strings.ReplaceAll(strings.Trim(strings.TrimSpace(value), `"`), "$pool", p.Name)
		switch strings.TrimSpace(name) {
		case "listen":
			p.Listen = value
		case "user":
			p.User = value
		case "request_terminate_timeout":
			p.Limit = duration(value)
		case "php_admin_flag[display_errors]", "php_admin_value[display_errors]":
			p.DisplaysErrors, admin = displays(value), true
		case "php_flag[display_errors]", "php_value[display_errors]":
			if !admin {
				p.DisplaysErrors = displays(value)
			}
		}
	}
	return pools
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
