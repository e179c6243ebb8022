package yamlfile

import (
	"cmp"
	"encoding"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
)

// Decode stores n in the value that to points to. That is made of strings, ints, bools, pointers,
// slices, maps with string keys, and structs whose fields have a tag `yaml:"name"`. A [Node] takes
// any value as it is.
//
// A type that implements [encoding.TextUnmarshaler] also accepts a scalar. Null leaves a field of a
// struct as it is; in a list or map of strings it is the text that was written. As in
// compose files, a struct ignores unknown names that begin with "x-", which usually hold anchors.
func (n *Node) Decode(to any) error { return n.decode(reflect.ValueOf(to).Elem(), "the file") }

// decode stores n in v. field is the name of the struct's field that n is part of.
func (n *Node) decode(v reflect.Value, field string) error {
	if raw, ok := reflect.TypeAssert[*Node](v.Addr()); ok {
		*raw = *n
		return nil
	}
	if u, ok := reflect.TypeAssert[encoding.TextUnmarshaler](v.Addr()); ok && n.Kind == Scalar {
		if err := u.UnmarshalText([]byte(n.Text)); err != nil {
			return errorAt(n.Line, "%s: %w", field, err)
		}
		return nil
	}

	switch kind := v.Kind(); {
	case kind == reflect.String && (n.Kind == Scalar || n.Kind == Null):
		v.SetString(n.Text)
	case n.Kind == Null:
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return n.decode(v.Elem(), field)
	case kind == reflect.Int && n.Kind == Scalar:
		i, ok := parseInteger(n.Text)
		if !ok {
			return n.typeMismatchError(kind, field)
		}
		v.SetInt(i)
	case kind == reflect.Bool && n.Kind == Scalar:
		b, err := strconv.ParseBool(cmp.Or(yaml11Bools[strings.ToLower(n.Text)], n.Text))
		if err != nil {
			return n.typeMismatchError(kind, field)
		}
		v.SetBool(b)
	case kind == reflect.Slice && n.Kind == List:
		v.Set(reflect.MakeSlice(v.Type(), len(n.Items), len(n.Items)))
		for i, item := range n.Items {
			if err := item.decode(v.Index(i), field); err != nil {
				return err
			}
		}
	case kind == reflect.Map && n.Kind == Mapping:
		v.Set(reflect.MakeMap(v.Type()))
		for _, name := range n.Names {
			value := reflect.New(v.Type().Elem()).Elem()
			if err := n.Values[name].decode(value, field); err != nil {
				return err
			}
			v.SetMapIndex(reflect.ValueOf(name), value)
		}
	case kind == reflect.Struct && n.Kind == Mapping:
		return n.decodeStruct(v)
	default:
		return n.typeMismatchError(kind, field)
	}
	return nil
}

func (n *Node) decodeStruct(v reflect.Value) error {
	fields := map[string]reflect.Value{}
	for f, value := range v.Fields() {
		if name := f.Tag.Get("yaml"); name != "" {
			fields[name] = value
		}
	}

	for _, name := range n.Names {
		value := n.Values[name]
		field, ok := fields[name]
		if !ok && !strings.HasPrefix(name, "x-") {
			return errorAt(value.Line, "unknown field %.80q", name)
		}
		if !ok || value.Kind == Null {
			continue
		}
		if err := value.decode(field, name); err != nil {
			return err
		}
	}
	return nil
}

// yaml11Bools has the booleans that YAML 1.1 has in addition to true and false.
var yaml11Bools = map[string]string{
	"yes": "true", "y": "true", "on": "true", "no": "false", "n": "false", "off": "false",
}

// parseInteger parses 8080, 8_080, 8080.0 and 0x1f90. A leading zero does not mean octal.
func parseInteger(text string) (int64, bool) {
	if f, err := strconv.ParseFloat(text, 64); err == nil {
		return int64(f), f == math.Trunc(f) && math.Abs(f) < 1<<53
	}
	i, err := strconv.ParseInt(text, 0, 0)
	return i, err == nil
}

// typeMismatchError says what a field needs instead of n, in words for users who do not know Go.
func (n *Node) typeMismatchError(kind reflect.Kind, field string) error {
	const mapping = "names with values, such as name: value"
	want := map[reflect.Kind]string{
		reflect.Int: "a whole number", reflect.Bool: "true or false", reflect.String: "text",
		reflect.Slice: "a list, such as [a, b]", reflect.Map: mapping, reflect.Struct: mapping,
	}[kind]

	got := "a list"
	switch {
	case n.Kind == Scalar && len(n.Text) > 40: // a secret that was cut short could not be masked
		got = "text"
	case n.Kind == Scalar:
		got = fmt.Sprintf("%q", strings.TrimSpace(n.Text))
	case n.Kind == Mapping && kind == reflect.String:
		got = `names with values: put text that has ": " or { in quotes`
	case n.Kind == Mapping:
		got = "names with values"
	}
	return errorAt(n.Line, "%s: want %s, not %s", field, want, got)
}
