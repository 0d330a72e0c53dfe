// Package nginxconf parses the syntax of nginx configuration files. It records the position
// of each directive, so that callers can insert a line without changing anything else. It
// does not validate directives.
package nginxconf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A Directive is a name with arguments and an optional block.
type Directive struct {
	Name string
	Args []string // as written, quotes included
	File string
	Line int
	// Open is the byte offset in File just after the block's "{", or 0 if there is no block.
	Open int
	// Block contains the nested directives. For an include, it contains those of the
	// included files.
	Block Block
}

// A Block is a list of directives.
type Block []Directive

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
func (b Block) Named(name string) (found Block) {
	for _, d := range b {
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
func (b Block) All() (all Block) {
	for _, d := range b {
		all = append(append(all, d), d.Block.All()...)
	}
	return all
}

// Format returns the block in nginx syntax, without comments. Each line starts with indent.
func (b Block) Format(indent string) string {
	var text strings.Builder
	for _, d := range b {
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
func Load(main string) (Block, error) { return load(main, filepath.Dir(main), 0) }

func load(file, prefix string, depth int) (Block, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("%s includes itself", file)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	b, err := Parse(file, string(text))
	if err != nil {
		return nil, err
	}
	return b, b.include(prefix, depth)
}

func (b Block) include(prefix string, depth int) error {
	for i, d := range b {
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
			included, err := load(file, prefix, depth+1)
			if err != nil {
				return err
			}
			b[i].Block = append(b[i].Block, included...)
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
