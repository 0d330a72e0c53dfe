package lock

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// An older release rejects a record as corrupt if it has an unknown field in a known Format. This
// test has no -update flag, because a format must not change once it is released.
func TestStoredFieldsChangeOnlyWithFormat(t *testing.T) {
	var r Record
	got := slices.Concat(
		encodedFields(t, &r, "Record", reflect.ValueOf(&r).Elem()),
		jsonFields(reflect.TypeFor[journalEntry]()),
		jsonFields(reflect.TypeFor[savedChange]()),
		storedConstants(t),
	)
	path := fmt.Sprintf("testdata/format-%d.txt", Format)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("%v; for a new format, create the file with these lines:\n%s", err, strings.Join(got, "\n"))
	}
	want := strings.Split(strings.TrimSpace(string(text)), "\n")
	for _, line := range got {
		if !slices.Contains(want, line) {
			t.Errorf("added: %s", line)
		}
	}
	for _, line := range want {
		if !slices.Contains(got, line) {
			t.Errorf("removed: %s", line)
		}
	}
	if t.Failed() {
		t.Logf("Increase Format. Edit %s only if older releases are unaffected, as when a constant is renamed.", path)
	}
}

// encodedFields returns the name, kind and sample encoding of each stored field in v, which is a
// part of the zero record r.
func encodedFields(t *testing.T, r *Record, name string, v reflect.Value) (lines []string) {
	if v.Kind() == reflect.Struct {
		for field, value := range v.Fields() {
			lines = append(lines, encodedFields(t, r, name+"."+field.Name, value)...)
		}
		return lines
	}
	setSample(t, v)
	defer v.SetZero()
	encoded := r.Encode(nil)
	if len(encoded) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s %s %x", name, v.Kind(), encoded)}
}

// setSample sets v to a fixed value that is not zero.
func setSample(t *testing.T, v reflect.Value) {
	switch {
	case v.CanInt():
		v.SetInt(100)
	case v.CanUint():
		v.SetUint(100)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("a")
	case v.Kind() == reflect.Array:
		setSample(t, v.Index(0))
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		setSample(t, v.Index(0))
	default:
		t.Fatalf("setSample does not support %s", v.Type())
	}
}

// jsonFields returns the name, type and tag of each field of a struct.
func jsonFields(s reflect.Type) (lines []string) {
	for field := range s.Fields() {
		line := fmt.Sprintf("%s.%s %s %s", s.Name(), field.Name, field.Type, field.Tag)
		lines = append(lines, strings.TrimSpace(line))
	}
	return lines
}

// storedConstants returns the name and value of each role, state, flag and cause.
func storedConstants(t *testing.T) (lines []string) {
	fset := token.NewFileSet()
	var files []*ast.File
	for _, name := range []string{"claim.go", "record.go"} {
		file, err := parser.ParseFile(fset, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	// The stored constants do not depend on imports or other files, so ignore their absence.
	config := types.Config{Error: func(error) {}}
	pkg, _ := config.Check("lock", fset, files, nil)
	stored := []string{"lock.Role", "lock.State", "lock.Flags", "lock.Cause"}
	for _, name := range pkg.Scope().Names() {
		if name == "StateNewer" {
			continue // it is never stored
		}
		c, ok := pkg.Scope().Lookup(name).(*types.Const)
		if ok && c.Exported() && slices.Contains(stored, c.Type().String()) {
			lines = append(lines, fmt.Sprintf("%s = %s", name, c.Val()))
		}
	}
	return lines
}
