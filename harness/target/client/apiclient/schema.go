package apiclient

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"cartwheel/harness"
	"cartwheel/harness/target/client/protoschema"
	"cartwheel/internal/yamlfile"
)

// A schema is a description that was checked against the messages of a gRPC server. Its templates
// and paths know which fields hold bytes, which are in base64 in a message's JSON form.
type schema struct {
	functions map[string]*function
	methods   map[string]protoreflect.MethodDescriptor
	warnings  problems // conditions that can never hold
}

// bindSchema sets the API's schema, if all methods and fields of the description exist.
func (api *API) bindSchema(all protoschema.Methods) error {
	d, err := parseDescription(api.source, api.options) // a copy, because clients share the original
	if err != nil {
		return err
	}

	var b binder
	s := &schema{functions: d.functions, methods: map[string]protoreflect.MethodDescriptor{}}
	for _, name := range d.abilities.Can {
		f := d.functions[name]
		if s.methods[name], err = all.Find(f.method); err != nil {
			b.addf(f.line, "%v", err)
			continue
		}

		if f.body != nil {
			b.bindBody(f.body, &valueType{message: s.methods[name].Input()})
		}
		context := b.bindAnswer(f, &valueType{message: s.methods[name].Output()})
		if name == harness.Get {
			b.context = context
		}
	}

	if len(b.problems) == 0 {
		s.warnings = b.warnings
		api.schema.Store(s)
	}
	return errors.Join(b.problems...)
}

// A valueType is the type of a part of a message. A nil *valueType is unknown, and allows anything.
type valueType struct {
	message protoreflect.MessageDescriptor
	enum    protoreflect.EnumDescriptor
	kind    protoreflect.Kind
	item    *valueType // of a list or a map
	isMap   bool
}

func typeOfField(field protoreflect.FieldDescriptor) *valueType {
	if field.IsMap() {
		return &valueType{item: typeOfField(field.MapValue()), isMap: true}
	}
	single := &valueType{message: field.Message(), enum: field.Enum(), kind: field.Kind()}
	if field.IsList() {
		return &valueType{item: single}
	}
	return single
}

// inJSON returns the type as JSON shows it. Google's well-known types have forms of their own.
func (t *valueType) inJSON() *valueType {
	switch {
	case t == nil || t.message == nil || t.message.ParentFile().Package() != "google.protobuf",
		t.message.Name() == "Empty":
		return t
	case t.message.ParentFile().Path() == "google/protobuf/wrappers.proto":
		return typeOfField(t.message.Fields().Get(0))
	}
	return nil
}

func (t *valueType) isList() bool { return t != nil && t.item != nil && !t.isMap }

// shape returns the kind of YAML value that fills the type.
func (t *valueType) shape() yamlfile.Kind {
	switch {
	case t.isList():
		return yamlfile.List
	case t.isMap || t.message != nil:
		return yamlfile.Mapping
	}
	return yamlfile.Scalar
}

func (t *valueType) String() string {
	switch {
	case t.isMap:
		return "a map"
	case t.item != nil:
		return "a list"
	case t.message == nil:
		return "a field of type " + t.kind.String()
	}

	var names []string
	for _, field := range protoschema.Fields(t.message) {
		names = append(names, string(field.Name()))
	}
	return "the message " + string(t.message.Name()) + " {" + strings.Join(names, ", ") + "}"
}

// A binder checks the templates and paths of a description against types.
type binder struct {
	problems
	warnings problems
	context  *valueType // of the context that get returns
}

// findField returns the type of a part of t, and the part's name in answers.
func (b *binder) findField(line int, t *valueType, name string) (*valueType, string) {
	if t = t.inJSON(); t == nil {
		return nil, name
	}
	if _, err := strconv.Atoi(name); t.isMap || t.isList() && (err == nil || name == everyStep) {
		return t.item, name
	}
	if t.message != nil {
		fields := t.message.Fields()
		if field := cmp.Or(fields.ByTextName(name), fields.ByJSONName(name)); field != nil {
			return typeOfField(field), field.TextName()
		}
	}

	b.addf(line, "there is no field %.80q in %v", name, t)
	return nil, name
}

func (b *binder) bindBody(body *bodyTemplate, t *valueType) {
	if t = t.inJSON(); t == nil || body.source.Kind == yamlfile.Null {
		return
	}

	line, variable := body.source.Line, body.text.soleVariable()
	body.isString, body.isBytes = t.kind == protoreflect.StringKind, t.kind == protoreflect.BytesKind
	switch {
	case variable == contextVariable:
		if b.context != nil && (b.context.shape() != t.shape() || b.context.isMap != t.isMap) {
			b.addf(line, "$context is %v, and cannot fill %v", b.context, t)
		}
	case body.echoesAnswer: // the token of a listing may have any type
	case body.source.Kind != t.shape():
		b.addf(line, "this value cannot fill %v", t)
	case (variable == keyVariable || variable == valueVariable) && !body.isString && !body.isBytes:
		b.addf(line, "$%s is text, and cannot fill %v: this store needs a client program", variable, t)
	default:
		for i, child := range body.children {
			childType := t.item
			if !t.isList() {
				childType, _ = b.findField(child.source.Line, t, body.source.Names[i])
			}
			b.bindBody(child, childType)
		}
	}
}

// bindAnswer binds the paths of a function, and returns the type of its context.
func (b *binder) bindAnswer(f *function, output *valueType) *valueType {
	for _, c := range slices.Concat(f.ok, f.notFound, f.ambiguous, f.failed, f.rejected) {
		b.bindCondition(c, output)
	}

	if f.listing != nil {
		b.bindListing(f.listing, output)
	}

	version := output
	for i, p := range f.siblings {
		if version = b.bindPath(p, output); version.isList() {
			version = version.item
		}
		if i > 0 {
			b.addf(p.line, "siblings: want one path, because all answers have the same type")
		}
	}

	if t := b.bindPath(f.value, version); t != nil && t.shape() != yamlfile.Scalar {
		b.addf(f.value.line, "value is %v: name a string or bytes in value, and a list in siblings", t)
	}
	if t := b.bindPath(f.tombstone, version); t != nil && t.enum != nil {
		b.addf(f.tombstone.line, "tombstone is %v: want a bool", t)
	}
	return cmp.Or(b.bindPath(f.context, output), b.bindPath(f.clock, version))
}

func (b *binder) bindListing(l *listing, output *valueType) {
	for _, c := range l.lastPage {
		b.bindCondition(c, output)
	}
	b.bindPath(l.next, output)

	t := b.bindPath(l.names, output)
	if t.isList() {
		t = t.item
	}
	if t != nil && t.message != nil {
		b.addf(l.names.line, "%s has %v: name one of its fields, as in items.*.name", l.names.text, t)
	}
	l.names.inBase64 = l.names.inBase64 || t != nil && t.kind == protoreflect.BytesKind
}

// bindPath returns the type to which an optional path leads from t.
func (b *binder) bindPath(p *path, t *valueType) *valueType {
	if p == nil || !p.isField() {
		return nil
	}
	for i, step := range p.steps {
		t, p.steps[i] = b.findField(p.line, t, step)
	}

	if t = t.inJSON(); t == nil {
		return nil
	}
	if slices.Contains(p.steps, everyStep) {
		return &valueType{item: t}
	}
	p.inBase64 = p.inBase64 || t.kind == protoreflect.BytesKind
	return t
}
