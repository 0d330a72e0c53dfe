package cli

import (
	"fmt"
	"maps"
	"slices"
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

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// printable is a text that came from outside, as a terminal may show it: control
// characters as Unicode's pictures of them.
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

func shortened(s string, limit int) string { return display.Shortened(s, limit) }

// since writes a moment as people say it.
func since(at time.Time) string { return ago(time.Since(at)) }

func ago(age time.Duration) string { return span(age) + " ago" }

func span(d time.Duration) string { return display.Span(d) }

// count writes a number of things.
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
