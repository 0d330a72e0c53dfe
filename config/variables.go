package config

import (
	"fmt"
	"strings"
)

// variables resolves ${NAME} from the process environment, and then from the --env-file.
type variables struct {
	env       map[string]string
	file      map[string]dotenvValue
	fileName  string   // empty if there is no file
	unread    bool     // the file could not be read, which is reported separately
	unclosed  int      // the line of an unclosed quote in the file, or 0
	used      []string // the values that get has returned
	requested []string // the names passed to get
}

// environment converts "NAME=value" strings to a map. If a name repeats, the last value
// wins.
func environment(list []string) map[string]string {
	env := make(map[string]string, len(list))
	for _, entry := range list {
		if name, value, ok := strings.Cut(entry, "="); ok {
			env[name] = value
		}
	}
	return env
}

// get returns a variable's value, or an error if it is unset or empty. The error never
// contains a value.
func (v *variables) get(name string) (string, error) {
	v.requested = append(v.requested, name)
	if value, ok := v.env[name]; ok {
		if strings.TrimSpace(value) == "" {
			return "", fmt.Errorf("variable %s is empty in the environment; give it a value", name)
		}
		v.used = append(v.used, value)
		return value, nil
	}
	if v.fileName == "" {
		return "", fmt.Errorf("variable %s is not set; set it in the environment, or pass a file that defines it with --env-file", name)
	}
	value, ok := v.file[name]
	switch {
	case v.unread:
		return "", fmt.Errorf("variable %s is not set in the environment, and %s could not be read", name, v.fileName)
	case !ok && v.unclosed > 0:
		return "", fmt.Errorf("variable %s is not set in the environment or in %s; the end of that file is "+
			"ignored because the quote on line %d is never closed",
			name, v.fileName, v.unclosed)
	case !ok:
		return "", fmt.Errorf("variable %s is not set in the environment or in %s", name, v.fileName)
	case value.missing != "":
		return "", fmt.Errorf("variable %s refers to %s, which is not set in the environment or earlier in %s", name, value.missing, v.fileName)
	case value.null:
		return "", fmt.Errorf("variable %s is null in %s; give it a value", name, v.fileName)
	case strings.TrimSpace(value.text) == "":
		return "", fmt.Errorf("variable %s is empty in %s; give it a value", name, v.fileName)
	}
	v.used = append(v.used, value.text)
	return value.text, nil
}
