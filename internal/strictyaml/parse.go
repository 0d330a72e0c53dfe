package strictyaml

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
)

const (
	// MaxBytes is the maximum size of a document.
	MaxBytes = 1 << 20
	// MaxDepth is the maximum nesting depth of mappings and lists.
	MaxDepth = 32
)

// Parse parses exactly one YAML document and returns its root node. It enforces MaxBytes and
// MaxDepth and rejects anchors, aliases and tags, so the tree cannot be much larger than the
// text.
func Parse(data []byte) (*yaml.Node, Errors) {
	root, errs := soleDocument(data)
	if errs != nil {
		return nil, errs
	}
	return checked(root)
}

// soleDocument returns the unchecked root node of data, which must contain exactly one
// document.
func soleDocument(data []byte) (*yaml.Node, Errors) {
	if len(data) > MaxBytes {
		return nil, Errors{{Msg: fmt.Sprintf("is larger than %d bytes", MaxBytes)}}
	}
	dec := yaml.NewDecoder(bytes.NewReader(data))
	var doc, next yaml.Node
	switch err := dec.Decode(&doc); {
	case errors.Is(err, io.EOF):
		return nil, Errors{{Msg: "is empty"}}
	case err != nil:
		return nil, Errors{syntaxError(err, data)}
	}
	switch err := dec.Decode(&next); {
	case err == nil:
		return nil, Errors{{Line: next.Line, Msg: "a second document begins here, but only one is allowed"}}
	case !errors.Is(err, io.EOF):
		return nil, Errors{syntaxError(err, data)}
	}
	return doc.Content[0], nil
}

func checked(root *yaml.Node) (*yaml.Node, Errors) {
	var errs Errors
	checkTree(root, 1, &errs)
	if len(errs) > 0 {
		return nil, errs
	}
	return root, nil
}

// checkTree rejects excessive nesting, anchors, aliases and tags.
func checkTree(n *yaml.Node, depth int, errs *Errors) {
	reject := func(msg string) { *errs = append(*errs, FieldError{Line: n.Line, Msg: msg}) }
	switch {
	case depth > MaxDepth:
		reject(fmt.Sprintf("is nested more than %d levels deep", MaxDepth))
		return
	case n.Kind == yaml.AliasNode:
		reject("aliases (*name) are not supported; repeat the value, or quote it if it begins with *")
		return
	case n.Anchor != "":
		reject("anchors (&name) are not supported; remove the anchor, or quote the value if it begins with &")
	case n.Style&yaml.TaggedStyle != 0:
		reject("tags (!name) are not supported; quote the value if it begins with !")
	}
	for _, child := range n.Content {
		checkTree(child, depth+1, errs)
	}
}

// noBreakSpace finds a no-break space before or after a key, where YAML reads it as a letter.
var noBreakSpace = regexp.MustCompile(`(?m)^ *(\x{a0}[ \x{a0}]*\w+:|\w+:\x{a0})`)

const hasNoBreakSpace = "has a no-break space, as in text copied from a web page; replace it with a plain space"

// tabbed finds a line that is indented with a tab.
var tabbed = regexp.MustCompile(`(?m)^ *\t[ \t]*[^ \t\r\n]`)

// syntaxError converts an error from the YAML library.
func syntaxError(err error, data []byte) FieldError {
	line, msg := 0, err.Error()
	if at, ok := errors.AsType[*yaml.LoadError](err); ok {
		line, msg = at.Mark.Line, at.Message
		if at.Stage == yaml.ScannerStage && at.ContextMsg != "" {
			line = at.ContextMark.Line // where an unclosed quote or a key without a colon begins
		}
	}
	// The library reads a secret that starts with * as an alias, and quotes it in full.
	if strings.HasPrefix(msg, "unknown anchor ") {
		msg = "unknown anchor '...' referenced"
	}
	if strings.Contains(msg, "UTF-8") {
		return FieldError{Msg: "is not valid UTF-8; save the file in that encoding"}
	}
	if at := tabbed.FindIndex(data); at != nil {
		msg += fmt.Sprintf("; line %d is indented with a tab, but YAML requires spaces", 1+bytes.Count(data[:at[0]], []byte("\n")))
	}
	if at := noBreakSpace.FindIndex(data); at != nil {
		msg += fmt.Sprintf("; line %d %s", 1+bytes.Count(data[:at[0]], []byte("\n")), hasNoBreakSpace)
	}
	return FieldError{Line: line, Msg: "invalid YAML near this line: " + msg}
}
