package strictyaml

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"
)

// Decode decodes node into the value that into points to. It returns all errors in document
// order, or nil. A field that has an error keeps its previous value. Decode panics if the
// target contains an unsupported type.
func Decode(node *yaml.Node, into any, o Options) Errors {
	d := decoder{Options: o}
	v := reflect.ValueOf(into)
	if v.Kind() != reflect.Pointer || v.IsNil() {
		panic("strictyaml: Decode needs a pointer")
	}
	if node != nil && node.Kind == yaml.DocumentNode && len(node.Content) == 1 {
		node = node.Content[0]
	}
	if node == nil || node.IsZero() {
		return Errors{{Field: o.Field, Msg: "is empty"}}
	}
	d.value(node, v.Elem(), o.Field)
	return d.errs
}

type decoder struct {
	Options
	errs Errors
}

var (
	nodeType     = reflect.TypeFor[yaml.Node]()
	durationType = reflect.TypeFor[time.Duration]()
	sizeType     = reflect.TypeFor[Size]()
)

func (d *decoder) errorf(n *yaml.Node, field, format string, args ...any) {
	d.errs = append(d.errs, FieldError{Line: n.Line, Field: field, Msg: fmt.Sprintf(format, args...)})
}

func (d *decoder) value(n *yaml.Node, v reflect.Value, field string) {
	switch {
	case v.Type() == nodeType:
		v.Set(reflect.ValueOf(*n))
	case n.Kind == yaml.AliasNode:
		d.errorf(n, field, "is an alias; repeat the value instead")
	case n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null":
		d.errorf(n, field, "has no value; give it one, or remove the line")
	case v.Kind() == reflect.Pointer:
		before := len(d.errs)
		elem := reflect.New(v.Type().Elem())
		d.value(n, elem.Elem(), field)
		if len(d.errs) == before {
			v.Set(elem)
		}
	case v.Kind() == reflect.Struct:
		d.structure(n, v, field)
	case v.Kind() == reflect.Map:
		d.mapping(n, v, field)
	case v.Kind() == reflect.Slice:
		d.list(n, v, field)
	default:
		d.scalar(n, v, field)
	}
}

// Given is the set of keys that a mapping contained. If a struct, or a struct that it
// inlines, has a field of this type, Decode records in it every key that had a valid value.
// This distinguishes an absent key from one that is set to the zero value.
type Given map[string]bool

func (d *decoder) structure(n *yaml.Node, v reflect.Value, field string) {
	given := Given{}
	fields := map[string]reflect.Value{}
	var names []string
	for _, f := range reflect.VisibleFields(v.Type()) {
		switch name := Name(f); {
		case f.Type == reflect.TypeFor[Given]():
			v.FieldByIndex(f.Index).Set(reflect.ValueOf(given))
		case name != "":
			fields[name] = v.FieldByIndex(f.Index)
			names = append(names, name)
		}
	}
	d.pairs(n, field, func(key, value *yaml.Node) {
		target, ok := fields[key.Value]
		if !ok {
			d.unknownKey(v.Type(), key, field, names)
			return
		}
		before := len(d.errs)
		d.value(value, target, join(field, key.Value))
		if len(d.errs) == before {
			given[key.Value] = true
		}
	})
}

// Name returns the key from which Decode fills a struct field. It returns "" if the field is
// not decoded or is inlined.
func Name(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
	if name == "-" {
		return ""
	}
	return name
}

func (d *decoder) mapping(n *yaml.Node, v reflect.Value, field string) {
	m := reflect.MakeMap(v.Type())
	d.pairs(n, field, func(key, value *yaml.Node) {
		elem := reflect.New(v.Type().Elem()).Elem()
		d.value(value, elem, join(field, key.Value))
		m.SetMapIndex(reflect.ValueOf(key.Value).Convert(v.Type().Key()), elem)
	})
	v.Set(m)
}

// pairs calls each for every entry of the mapping n. It reports and skips invalid and
// duplicate keys.
func (d *decoder) pairs(n *yaml.Node, field string, each func(key, value *yaml.Node)) {
	if n.Kind != yaml.MappingNode {
		d.errorf(n, field, "must be a mapping (name: value), but is %s", kindName(n))
		return
	}
	first := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		switch line, seen := first[key.Value]; {
		case key.Kind != yaml.ScalarNode || key.ShortTag() == "!!null":
			d.errorf(key, field, "has a key that is not a string")
		case key.ShortTag() == "!!merge":
			d.errorf(key, field, "merge keys (<<) are not supported; repeat the settings instead")
		case seen:
			d.errorf(key, join(field, key.Value), "is already set on line %d; remove one of the two", line)
		default:
			first[key.Value] = key.Line
			each(key, n.Content[i+1])
		}
	}
}

func (d *decoder) list(n *yaml.Node, v reflect.Value, field string) {
	items := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		items = n.Content
	}
	s := reflect.MakeSlice(v.Type(), len(items), len(items))
	for i, item := range items {
		at := field
		if n.Kind == yaml.SequenceNode {
			at = fmt.Sprintf("%s[%d]", field, i)
		}
		d.value(item, s.Index(i), at)
	}
	v.Set(s)
}

func kindName(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	case yaml.AliasNode:
		return "an alias"
	}
	switch n.ShortTag() {
	case "!!int", "!!float":
		return "a number"
	case "!!bool":
		return "true or false"
	}
	return "a string"
}
