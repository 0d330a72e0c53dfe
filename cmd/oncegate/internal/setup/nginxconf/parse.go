package nginxconf

import (
	"fmt"
	"strings"
)

// Parse parses one file without following includes. Errors contain the file name and line.
func Parse(file, text string) (Block, error) {
	p := parser{file: file, text: text, line: 1}
	return p.block(0)
}

type parser struct {
	file, text string
	at, line   int
}

func (p *parser) block(depth int) (b Block, err error) {
	var d Directive
	for {
		switch token := p.token(); {
		case token == "" && depth == 0 && d.Name == "", token == "}" && depth > 0:
			return b, nil
		case token == "", token == "}", depth > maxDepth, d.Name == "" && (token == ";" || token == "{"):
			return nil, fmt.Errorf("%s:%d: unbalanced braces or quotes, or a misplaced semicolon; run `nginx -t` for details", p.file, p.line)
		case token == "{":
			d.Open = p.at
			if d.Block, err = p.block(depth + 1); err != nil {
				return nil, err
			}
			fallthrough
		case token == ";":
			b, d = append(b, d), Directive{}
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
