package cli

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"oncegate/admin/display"
	"oncegate/config"
)

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// printable makes untrusted text safe to show on one terminal line. It replaces control
// characters with their Unicode symbols.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r < ' ':
			return '\u2400' + r
		case !unicode.IsPrint(r):
			return '\uFFFD'
		}
		return r
	}, s)
}

// since formats a past time relative to now.
func since(at time.Time) string { return ago(time.Since(at)) }

func ago(age time.Duration) string { return display.Span(age) + " ago" }

// count formats n with a noun, as in "1 route" or "2 routes".
func count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

func countDeliveries(n int) string {
	if n == 1 {
		return "1 delivery"
	}
	return fmt.Sprintf("%d deliveries", n)
}

func routeNames(c *config.Config) string {
	names := make([]string, len(c.Routes))
	for i, r := range c.Routes {
		names[i] = r.Name
	}
	return strings.Join(names, ", ")
}
