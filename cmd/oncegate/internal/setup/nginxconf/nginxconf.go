// Package nginxconf reads nginx's configuration as far as its syntax goes, and keeps
// where each directive stands, so that a line can be added to a file and every other
// byte left alone. What a directive means, and whether it is right, is nginx's to say.
package nginxconf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A Directive is a name with arguments, and perhaps a block.
type Directive struct {
	Name string
	Args []string // as written, quotes included
	File string
	Line int
	// Open is the offset in File just behind the block's "{"; 0 without a block.
	Open int
	// Block is what stands in the block or, of an include, in the files that it names.
	Block Block
}

// A Block is a list of directives.
type Block []Directive

// Arg returns an argument without its quotes; empty where there is none.
func (d Directive) Arg(i int) string {
	if i >= len(d.Args) {
		return ""
	}
	return strings.Trim(d.Args[i], `"'`)
}

// Where is file:line.
func (d Directive) Where() string { return fmt.Sprintf("%s:%d", d.File, d.Line) }

// Named returns the block's own directives of a name, those that it includes too.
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

// All returns the directives of every depth, in the order in which they stand.
func (b Block) All() (all Block) {
	for _, d := range b {
		all = append(append(all, d), d.Block.All()...)
	}
	return all
}

// Format writes the block as nginx reads it, each line behind indent. Comments are gone.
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

// maxDepth bounds blocks within blocks, and files within files.
const maxDepth = 32

// Load reads nginx's main file and all that it includes. An include that names no file
// is empty.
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
				continue // as glob(3)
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

// Pattern returns the files that an include names; prefix is the main file's folder.
func (d Directive) Pattern(prefix string) string {
	if filepath.IsAbs(d.Arg(0)) {
		return d.Arg(0)
	}
	return filepath.Join(prefix, d.Arg(0))
}
