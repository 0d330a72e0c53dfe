package configfile

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// A fieldDoc is the documentation of one setting, parsed from its struct field's comment.
type fieldDoc struct {
	meaning      string   // Markdown
	values       []string // the allowed values of an enum
	defaultValue string   // Markdown; empty if there is no default
	example      string   // YAML, including the setting's name
}

// fieldComments contains the comments of struct fields, by names such as "config.Policy.Lease".
type fieldComments map[string]string

// readFieldComments parses the packages that declare settings.
func readFieldComments(t *testing.T) fieldComments {
	comments := fieldComments{}
	for _, pkg := range []string{"config", "config/configfile", "keyextract", "provider", "verify"} {
		files, err := filepath.Glob("../../" + pkg + "/*.go")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			for node := range ast.Preorder(file) {
				if spec, ok := node.(*ast.TypeSpec); ok {
					comments.add(file.Name.Name, spec)
				}
			}
		}
	}
	return comments
}

func (c fieldComments) add(pkg string, spec *ast.TypeSpec) {
	structType, ok := spec.Type.(*ast.StructType)
	if !ok {
		return
	}
	for _, field := range structType.Fields.List {
		for _, name := range field.Names {
			c[pkg+"."+spec.Name.Name+"."+name.Name] = field.Doc.Text()
		}
	}
}

var (
	blockBreak = regexp.MustCompile(`\n\n+`)
	enumItem   = regexp.MustCompile("^- `?([A-Za-z0-9_-]+)`?: (.*)")
)

// doc returns the documentation for a field of the struct type owner. Booleans and
// enums need no example in their comment, and a default tag supplies the default.
func (c fieldComments) doc(owner reflect.Type, field reflect.StructField) fieldDoc {
	name := field.Tag.Get("yaml")
	d := parseFieldDoc(name, c[owner.String()+"."+field.Name])
	if value, ok := field.Tag.Lookup("default"); ok {
		d.defaultValue = "`" + value + "`"
	}
	isBool := typeName(field.Type) == "boolean"
	if isBool && d.defaultValue == "" && d.example == "" {
		d.defaultValue = "`false`"
	}
	if isBool && d.example == "" {
		d.example = name + ": true"
	}
	for _, value := range d.values {
		if d.example == "" && d.defaultValue != "`"+value+"`" {
			d.example = name + ": " + value
		}
	}
	return d
}

// parseFieldDoc parses paragraphs and list items. A paragraph may end with "Default: text"
// and "Example: value". An example in backquotes is complete YAML, not just the value.
func parseFieldDoc(name, comment string) (d fieldDoc) {
	inList := false
	for _, block := range blockBreak.Split(strings.ReplaceAll(comment, "\n  - ", "\n\n- "), -1) {
		text, example, _ := strings.Cut(strings.Join(strings.Fields(block), " "), "Example: ")
		if quoted, ok := strings.CutPrefix(example, "`"); ok {
			d.example, _, _ = strings.Cut(quoted, "`")
		} else if example != "" {
			d.example = name + ": " + example
		}
		text, defaultValue, ok := strings.Cut(text, "Default: ")
		if ok {
			d.defaultValue = strings.TrimRight(defaultValue, ". ")
		}
		if m := enumItem.FindStringSubmatch(text); m != nil {
			d.values = append(d.values, m[1])
			text = "- `" + m[1] + "`: " + m[2]
		}
		isItem := strings.HasPrefix(text, "- ")
		if !inList || !isItem {
			d.meaning += "\n"
		}
		d.meaning = strings.TrimSpace(d.meaning + "\n" + text)
		inList = isItem
	}
	return d
}
