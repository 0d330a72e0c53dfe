// Package nginxconf parses nginx's configuration files. It does not validate directives.
package nginxconf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A Directive is a name with arguments and an optional block in nginx's configuration. It
// records its position, so that a line can be inserted without changing anything else.
type Directive struct {
	Name string
	Args []string // as written, quotes included
	File string
	Line int
	// Open is the byte offset in File just after the block's "{", or 0 if there is no block.
	Open int
	// Block contains the nested directives. For an include, it contains those of the
	// included files.
	Block Directives
}

// Directives are the contents of a block or a file.
type Directives []Directive

// Arg returns argument i without its quotes, or "" if there is no such argument.
func (d Directive) Arg(i int) string {
	if i >= len(d.Args) {
		return ""
	}
	return strings.Trim(d.Args[i], `"'`)
}

// Where returns the directive's position as file:line.
func (d Directive) Where() string { return fmt.Sprintf("%s:%d", d.File, d.Line) }

// Named returns the directives with the given name. It searches included files but not
// nested blocks.
func (ds Directives) Named(name string) (found Directives) {
	for _, d := range ds {
		if d.Name == name {
			found = append(found, d)
		}
		if d.Name == "include" {
			found = append(found, d.Block.Named(name)...)
		}
	}
	return found
}

// All returns all directives, including nested ones, in source order.
func (ds Directives) All() (all Directives) {
	for _, d := range ds {
		all = append(append(all, d), d.Block.All()...)
	}
	return all
}

// Format returns the block in nginx syntax, without comments. Each line starts with indent.
func (ds Directives) Format(indent string) string {
	var text strings.Builder
	for _, d := range ds {
		text.WriteString(indent + strings.Join(append([]string{d.Name}, d.Args...), " "))
		if d.Open == 0 {
			text.WriteString(";\n")
		} else {
			text.WriteString(" {\n" + d.Block.Format(indent+"    ") + indent + "}\n")
		}
	}
	return text.String()
}

// maxDepth limits the nesting of blocks and of includes.
const maxDepth = 32

// Load parses nginx's main file and the files that it includes. An include that matches no
// file is treated as empty.
func Load(main string) (Directives, error) { return loadFile(main, filepath.Dir(main), 0) }

// LoadPart is like Load for a file other than the main one. prefix is the main file's folder.
func LoadPart(file, prefix string) (Directives, error) { return loadFile(file, prefix, 0) }

func loadFile(file, prefix string, depth int) (Directives, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("%s includes itself", file)
	}
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return nil, nil // a device or pipe may never end
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	ds, err := Parse(file, string(text))
	if err != nil {
		return nil, err
	}
	return ds, ds.include(prefix, depth)
}

func (ds Directives) include(prefix string, depth int) error {
	for i, d := range ds {
		if d.Name != "include" {
			if err := d.Block.include(prefix, depth); err != nil {
				return err
			}
			continue
		}
		pattern := d.Pattern(prefix)
		files, err := filepath.Glob(pattern)
		if err != nil {
			return fmt.Errorf("%s: %w", d.Where(), err)
		}
		for _, file := range files {
			if file != pattern && strings.HasPrefix(filepath.Base(file), ".") {
				continue // glob(3) skips hidden files
			}
			included, err := loadFile(file, prefix, depth+1)
			if err != nil {
				return err
			}
			ds[i].Block = append(ds[i].Block, included...)
		}
	}
	return nil
}

// Pattern returns the glob pattern of an include. A relative pattern is joined to prefix,
// the directory of the main file.
func (d Directive) Pattern(prefix string) string {
	if filepath.IsAbs(d.Arg(0)) {
		return d.Arg(0)
	}
	return filepath.Join(prefix, d.Arg(0))
}

// Parse parses one file without following includes. Errors contain the file name and line.
func Parse(file, text string) (Directives, error) {
	p := parser{file: file, text: text, line: 1}
	return p.block(0)
}

type parser struct {
	file, text string
	at, line   int
}

func (p *parser) block(depth int) (ds Directives, err error) {
	var d Directive
	for {
		token := p.token()
		endsDirective := token == ";" || token == "{"
		switch {
		case token == "" && depth == 0 && d.Name == "", token == "}" && depth > 0:
			return ds, nil
		case token == "", token == "}", depth > maxDepth, d.Name == "" && endsDirective:
			return nil, fmt.Errorf("%s:%d: unbalanced braces or quotes, or a misplaced semicolon; run `nginx -t` for details", p.file, p.line)
		case token == "{":
			d.Open = p.at
			if d.Block, err = p.block(depth + 1); err != nil {
				return nil, err
			}
			fallthrough
		case token == ";":
			ds, d = append(ds, d), Directive{}
		case d.Name == "":
			d = Directive{Name: token, File: p.file, Line: p.line}
		default:
			d.Args = append(d.Args, token)
		}
	}
}

const blanks = " \t\r\n"

// token returns the next word, brace or semicolon, or "" at the end of the text.
func (p *parser) token() string {
	rest := strings.TrimLeft(p.text[p.at:], blanks)
	for strings.HasPrefix(rest, "#") {
		_, rest, _ = strings.Cut(rest, "\n")
		rest = strings.TrimLeft(rest, blanks)
	}
	token := rest[:tokenLength(rest)]
	end := len(p.text) - len(rest) + len(token)
	p.line += strings.Count(p.text[p.at:end], "\n")
	p.at = end
	return token
}

// tokenLength returns the length of the first token in s. As in nginx's ngx_conf_read_token,
// quotes, "#", "}" and "${" have no special meaning inside a word.
func tokenLength(s string) int {
	if s == "" || strings.ContainsAny(s[:1], ";{}") {
		return min(1, len(s))
	}
	quoted := s[0] == '"' || s[0] == '\''
	for i := 0; i < len(s); i++ {
		switch {
		case s[i] == '\\', strings.HasPrefix(s[i:], "${"):
			i++
		case quoted && i > 0 && s[i] == s[0]:
			return i + 1
		case !quoted && strings.IndexByte(blanks+";{", s[i]) >= 0:
			return i
		}
	}
	return len(s)
}
