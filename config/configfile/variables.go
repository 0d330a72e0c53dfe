package configfile

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"strings"
)

// variables resolves ${NAME} from the process environment, and then from the --env-file.
type variables struct {
	env       map[string]string
	file      dotenvFile
	fileName  string   // empty if there is no file
	unread    bool     // the file could not be read, which is reported separately
	forPod    bool     // the configuration will run in a pod, whose environment is unknown
	used      []string // the values that get has returned
	requested []string // the names passed to get

	// installedDir is the folder of the installed file "env", or empty if that file is not in use.
	installedDir string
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
	if v.forPod {
		return "", fmt.Errorf("variable %s cannot be checked outside the pod; for a secret, write file:/run/secrets/oncegate/KEY, and otherwise the value", name)
	}
	if v.fileName == "" {
		return "", fmt.Errorf("variable %s is not set; set it in the environment, or pass a file that defines it with --env-file", name)
	}
	value, ok := v.file.values[name]
	switch {
	case v.unread:
		return "", fmt.Errorf("variable %s is not set in the environment, and %s could not be read", name, v.fileName)
	case !ok && v.file.unclosed > 0:
		return "", fmt.Errorf("variable %s is not set in the environment or in %s; the end of that file is "+
			"ignored because the quote on line %d is never closed",
			name, v.fileName, v.file.unclosed)
	case !ok && v.installedDir != "":
		return "", v.notInstalled(name)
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

func (v *variables) installedFile() string { return filepath.Join(v.installedDir, installedEnv) }

// notInstalled returns the error for a variable that the installed file lacks.
func (v *variables) notInstalled(name string) error {
	advice := "add it to " + v.installedFile()
	if copied := filepath.Join(v.installedDir, name+SecretExt); exists(copied) {
		advice = "write file:" + copied + " to use init's copy, or " + advice
	}
	return fmt.Errorf("variable %s is not set; %s, and restart oncegate", name, advice)
}

var (
	variableName = regexp.MustCompile(`^[A-Za-z0-9_.]{1,128}$`)
	// urlShape matches the start of a URL in which NUL bytes represent variables. The only
	// accepted schemes without // are those of Unix socket upstreams.
	urlShape = regexp.MustCompile(`^(?:\x00|[A-Za-z][A-Za-z0-9+.-]*)://|^(?:http|fcgi)\+unix:`)
	urlWord  = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]*$`)
	hostText = regexp.MustCompile(`^[A-Za-z0-9._:,\[\]-]+$`)
)

// expand replaces each ${NAME} in text with the variable's value, and each $${ with ${. If
// text is a URL, values are escaped as their position requires. Errors never contain a
// value.
func (v *variables) expand(text string) (string, error) {
	if !strings.Contains(text, "${") {
		return text, nil
	}
	shape, names, err := cutVariables(text)
	if err != nil {
		return "", err
	}
	escape := func(_ int, _, value string) (string, error) { return value, nil }
	if urlShape.MatchString(shape) {
		escape = urlEscaper(shape)
	}
	var out strings.Builder
	var errs []error
	for i := range len(shape) {
		if shape[i] != 0 {
			out.WriteByte(shape[i])
			continue
		}
		name := names[0]
		names = names[1:]
		value, err := v.get(name)
		if err == nil {
			value, err = escape(i, name, value)
		}
		if err != nil {
			errs = append(errs, err)
		}
		out.WriteString(value)
	}
	if len(errs) > 0 {
		texts := make([]string, len(errs))
		for i, f := range errs {
			texts[i] = f.Error()
		}
		return "", errors.New(strings.Join(texts, "; "))
	}
	return out.String(), nil
}

// cutVariables returns text with a NUL byte in place of each variable, and the
// variables' names in order.
func cutVariables(text string) (shape string, names []string, err error) {
	if strings.ContainsRune(text, 0) {
		return "", nil, errors.New("contains a NUL byte")
	}
	var b strings.Builder
	for text != "" {
		before, after, found := strings.Cut(text, "${")
		if literal, ok := strings.CutSuffix(before, "$"); found && ok {
			b.WriteString(literal + "${")
			text = after
			continue
		}
		b.WriteString(before)
		if !found {
			break
		}
		name, rest, closed := strings.Cut(after, "}")
		if !closed || !variableName.MatchString(name) {
			return "", nil, errors.New("contains an invalid variable reference; write ${NAME} without a default or spaces, or $${ for a literal ${")
		}
		b.WriteByte(0)
		names = append(names, name)
		text = rest
	}
	return b.String(), names, nil
}

// urlEscaper returns a function that escapes a variable's value for insertion into a URL.
// shape is the URL with a NUL byte in place of each variable, and i is the offset of that
// byte. Values in the scheme or host are validated, and all others are percent-encoded.
func urlEscaper(shape string) func(i int, name, value string) (string, error) {
	_, rest, hasAuthority := strings.Cut(shape, "://")
	authority := len(shape) - len(rest)
	end := len(shape)
	if !hasAuthority {
		authority, end = 0, 0
	} else if n := strings.IndexAny(rest, "/?#"); n >= 0 {
		end = authority + n
	}
	host := authority + strings.LastIndexByte(shape[authority:end], '@') + 1
	return func(i int, name, value string) (string, error) {
		switch {
		case hasAuthority && i < authority:
			if !urlWord.MatchString(value) {
				return "", fmt.Errorf("variable %s is not a valid URL scheme", name)
			}
			return value, nil
		case i >= host && i < end:
			return escapeHost(name, value, i > 0 && shape[i-1] == '[')
		}
		return escapeAll(value), nil
	}
}

// escapeHost validates a host, IP address, port or comma-separated list of them, and adds
// brackets to an IPv6 address. Other characters are an error because a host cannot be
// percent-encoded.
func escapeHost(name, value string, bracketed bool) (string, error) {
	if ip, err := netip.ParseAddr(value); err == nil && ip.Is6() && !bracketed {
		return "[" + value + "]", nil
	}
	if !hostText.MatchString(value) {
		return "", fmt.Errorf("variable %s is not a valid host or port", name)
	}
	return value, nil
}

// escapeAll percent-encodes everything but RFC 3986's unreserved characters,
// which is right for userinfo, one path segment, and a name or value in a query.
func escapeAll(value string) string {
	const hex = "0123456789ABCDEF"
	var b strings.Builder
	for i := range len(value) {
		c := value[i]
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', strings.IndexByte("-._~", c) >= 0:
			b.WriteByte(c)
		default:
			b.Write([]byte{'%', hex[c>>4], hex[c&15]})
		}
	}
	return b.String()
}
