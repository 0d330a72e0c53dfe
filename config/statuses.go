package config

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
)

var errStatuses = errors.New("must be a status or class from 300 to 599, with a minus sign to exclude it, such as [5xx, -503]")

// parseStatuses evaluates a list such as [5xx, -503] from left to right.
func parseStatuses(texts []string) (set StatusSet, err error) {
	for _, text := range texts {
		low, high, add, ok := statusRange(text)
		if !ok {
			return set, errStatuses
		}
		for status := low; status <= high; status++ {
			set[status] = add
		}
	}
	return set, nil
}

func statusRange(text string) (low, high int, add, ok bool) {
	rest, minus := strings.CutPrefix(text, "-")
	if class, isClass := strings.CutSuffix(rest, "xx"); isClass {
		n, err := strconv.Atoi(class)
		return n * 100, n*100 + 99, !minus, err == nil && len(class) == 1 && n >= 3 && n <= 5
	}
	n, err := strconv.Atoi(rest)
	return n, n, !minus, err == nil && len(rest) == 3 && (n >= 300 || n == http.StatusAccepted) && n <= 599
}

func (l *loader) unknownStatuses(field string, texts []string) {
	for i, text := range texts {
		if _, _, _, ok := statusRange(text); !ok {
			l.errorf(item(field, i), "%s", errStatuses)
		}
	}
}
