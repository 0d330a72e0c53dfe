package requestdump

import (
	"bytes"
	"encoding/base64"
	"net/http"
	"net/url"
	"strings"

	"oncegate/delivery"
)

func isCurl(text []byte) bool {
	text = bytes.TrimPrefix(text, []byte("$ "))
	rest, ok := bytes.CutPrefix(text, []byte("curl"))
	return ok && len(rest) > 0 && strings.IndexByte(" \t\r\n\\", rest[0]) >= 0
}

// These curl options do not affect the request, so the parser ignores them. It rejects
// unknown options, because they might change the request.
const (
	ignoredOptions = " -o --output -m --max-time --connect-timeout -w --write-out --resolve --cacert --cert --key -x --proxy --retry "
	ignoredFlags   = " --compressed -k --insecure -s --silent -S --show-error -i --include -v --verbose -L --location -f --fail -g --globoff" +
		" -N --no-buffer -4 -6 --ipv4 --ipv6 -# --http1.0 --http1.1 --http2 --http2-prior-knowledge --http3 --path-as-is --fail-with-body "
)

// A curl collects the parsed arguments of a curl command.
type curl struct {
	o        Options
	method   string
	url      string
	header   http.Header
	bodies   [][]byte // joined by &
	json     bool
	warnings []string
}

func readCurl(text string, o Options) (Request, error) {
	words, err := shellWords(strings.TrimPrefix(text, "$ "))
	if err != nil {
		return Request{}, err
	}
	c := &curl{o: o, header: http.Header{}}
	for words = words[1:]; len(words) > 0; {
		used, err := c.parseArg(words)
		if err != nil {
			return Request{}, err
		}
		words = words[used:]
	}
	return c.request()
}

// parseArg parses the next argument, with its value if it has one, and returns the number of
// words that it consumed.
func (c *curl) parseArg(words []string) (used int, err error) {
	name, value, joined := words[0], "", false
	if !strings.HasPrefix(name, "-") || name == "-" {
		if c.url != "" {
			return 0, formatError("the curl command has two URLs; keep only the webhook's URL")
		}
		c.url = name
		return 1, nil
	}
	isFlag := func(name string) bool { return strings.Contains(ignoredFlags, " "+name+" ") }
	switch {
	case strings.HasPrefix(name, "--"):
		name, value, joined = strings.Cut(name, "=")
	case isFlag(name):
		return 1, nil
	case len(name) > 2 && isFlag(name[:2]): // -sS
		for len(name) > 2 && isFlag("-"+name[1:2]) {
			name = name[1:]
		}
		words[0] = "-" + name[1:]
		return 0, nil
	case len(name) > 2: // -XPOST
		name, value, joined = name[:2], name[2:], true
	}
	if isFlag(name) {
		return 1, nil
	}
	used = 1
	if !joined {
		if len(words) < 2 {
			return 0, formatError("the curl option %s needs a value", name)
		}
		value, used = words[1], 2
	}
	return used, c.option(name, value)
}

func (c *curl) option(name, value string) error {
	switch name {
	case "-X", "--request":
		c.method = value
	case "--url":
		c.url = value
	case "-H", "--header":
		return c.headerLine(value)
	case "-A", "--user-agent":
		c.header.Set("User-Agent", value)
	case "-e", "--referer":
		c.header.Set("Referer", value)
	case "-b", "--cookie":
		c.header.Set("Cookie", value)
	case "-u", "--user":
		c.header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(value)))
	case "-d", "--data", "--data-ascii":
		return c.data(value, true)
	case "--data-binary":
		return c.data(value, false)
	case "--data-raw":
		c.bodies = append(c.bodies, []byte(value))
	case "--json":
		c.json = true
		return c.data(value, false)
	default:
		if !strings.Contains(ignoredOptions, " "+name+" ") {
			return formatError("the curl option %s is not supported; use a raw HTTP request instead", name)
		}
	}
	return nil
}

func (c *curl) headerLine(line string) error {
	name, value, ok := strings.Cut(line, ":")
	if strings.HasPrefix(line, "@") || !ok {
		return formatError("a header in the curl command is not in the form `Name: value`")
	}
	c.header.Add(strings.TrimSpace(name), strings.Trim(value, " \t"))
	return nil
}

// data appends to the body. If text is true, it removes line breaks from a file's contents,
// as curl's -d option does.
func (c *curl) data(value string, text bool) error {
	name, isFile := strings.CutPrefix(value, "@")
	if !isFile {
		c.bodies = append(c.bodies, []byte(value))
		return nil
	}
	if c.o.ReadFile == nil || name == "-" {
		return formatError("the curl command reads its body from a file or standard input; put the body in the command instead")
	}
	body, err := c.o.ReadFile(name)
	if err != nil {
		return err
	}
	if text {
		body = []byte(strings.NewReplacer("\r", "", "\n", "", "\x00", "").Replace(string(body)))
		c.warnings = append(c.warnings, "curl's -d option removes line breaks from a file; use --data-binary to keep them")
	}
	c.bodies = append(c.bodies, body)
	return nil
}

func (c *curl) request() (Request, error) {
	if !strings.Contains(c.url, "://") {
		c.url = "http://" + c.url // as curl does
	}
	u, err := url.Parse(c.url)
	if err != nil || u.Host == "" {
		return Request{}, formatError("the curl command has no URL")
	}
	separator := "&"
	if c.json {
		separator = ""
	}
	d := &delivery.Delivery{Method: c.method, Target: targetOf(c.url), Host: u.Host, Header: c.header, Body: bytes.Join(c.bodies, []byte(separator))}
	if d.Method == "" {
		d.Method = http.MethodGet
		if c.bodies != nil {
			d.Method = http.MethodPost
		}
	}
	if host := d.Header.Get("Host"); host != "" {
		d.Host = host
		d.Header.Del("Host")
	}
	if c.bodies != nil && len(d.Header["Content-Type"]) == 0 {
		kind := "application/x-www-form-urlencoded"
		if c.json {
			kind = "application/json"
		}
		d.Header.Set("Content-Type", kind)
	}
	return Request{Delivery: d, Warnings: c.warnings}, nil
}
