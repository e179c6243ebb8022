package yamlfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/loaderlimits"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Limits of a file. An alias counts as a copy of what it refers to.
const (
	SizeBytesMax = 1 << 20 // of the file
	depthMax     = 32      // lists and mappings inside each other
	valuesMax    = 100_000 // names, scalars, lists and mappings
	nameBytesMax = 4096    // of a name in a mapping
	textBytesMax = 4 << 20 // of all names and scalars together
)

// A Kind is the shape of a value.
type Kind int

// The kinds of values. Null is nothing at all, or an unquoted null or ~.
const (
	Null Kind = iota
	Scalar
	List
	Mapping
)

// A Node is a value in a file. Aliases and merge keys are resolved.
type Node struct {
	Kind   Kind
	Line   int              // from 1; for a value in a mapping, the line of its name
	Text   string           // of a Scalar or Null, as it was written, without quotes
	Quoted bool             // a Scalar was written in quotes
	Items  []*Node          // of a List
	Names  []string         // of a Mapping, in the order of the file
	Values map[string]*Node // of a Mapping, by name
}

// ReadFile returns the contents of a file for Parse. It stops one byte after SizeBytesMax.
func ReadFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	return io.ReadAll(io.LimitReader(f, SizeBytesMax+1))
}

// Parse returns the document in a file. It is Null if the file has only comments, or nothing.
func Parse(data []byte) (*Node, error) {
	if len(data) > SizeBytesMax {
		return nil, fmt.Errorf("it is longer than %d bytes", SizeBytesMax)
	}

	// Some editors begin a file with a byte order mark, and some write UTF-16.
	text, _, err := transform.String(unicode.BOMOverride(transform.Nop), string(data))
	if err != nil {
		return nil, fmt.Errorf("its encoding: %w", err)
	}

	text = rewriteForParser(text)
	loader, err := yaml.NewLoader(strings.NewReader(text),
		yaml.WithPlugin(loaderlimits.New(loaderlimits.DepthValue(depthMax))))
	if err != nil {
		return nil, err
	}

	var b treeBuilder
	root := &Node{Line: 1}
	for {
		var document yaml.Node
		if err := loader.Load(&document); errors.Is(err, io.EOF) {
			return root, nil
		} else if err != nil {
			return nil, syntaxError(err, text)
		}

		for _, content := range document.Content {
			n, err := b.build(content, 0)
			switch {
			case err != nil:
				return nil, err
			case n.Kind == Null: // an empty document
			case root.Kind != Null:
				return nil, errorAt(document.Line,
					"a second document begins: remove the --- or move the rest to another file")
			default:
				root = n
			}
		}
	}
}

func errorAt(line int, format string, args ...any) error {
	return fmt.Errorf("line %d: %w", line, fmt.Errorf(format, args...))
}

// syntaxError rewrites an error of the parser, and names the usual causes.
func syntaxError(err error, text string) error {
	e, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return err
	}

	if e.Stage == yaml.ReaderStage { // its errors have an offset, and no line
		line := 1 + strings.Count(text[:min(e.Mark.Index, len(text))], "\n")
		return errorAt(line, "%s: save the file as UTF-8, and write a control character as an escape in "+
			"double quotes", e.Message)
	}

	what := e.Message
	if strings.HasPrefix(what, "unknown anchor") { // it is not quoted, since it may be a password
		what = "unknown anchor: define it earlier, or put a value that begins with * in quotes"
	}
	if at := e.ContextMark.Line; at > 0 && at != e.Mark.Line {
		what += fmt.Sprintf(" (%s that begins in line %d)", e.ContextMsg, at)
	}
	lines := strings.Split(text, "\n")
	at := min(max(e.Mark.Line, 1), len(lines))

	// The parser may notice a no-break space only in a later line.
	odd := slices.IndexFunc(lines[:at], unicodeSpacePattern.MatchString)
	switch line := strings.TrimLeft(lines[at-1], " "); {
	case strings.HasPrefix(line, "\t"):
		what += ": indent with spaces, not tabs"
	case strings.HasPrefix(line, "```"):
		what += ": remove the ``` of Markdown"
	case odd >= 0:
		what += fmt.Sprintf(": line %d has a no-break or other special space", odd+1)
	case strings.Contains(line, "{{"):
		what += ": " + quoteTemplates
	}
	return errorAt(at, "%s", what)
}

// unicodeSpacePattern matches a Unicode space, such as a no-break space, in the indentation or
// after a name. YAML treats it as ordinary text.
var unicodeSpacePattern = regexp.MustCompile(`^[ -]*(?:[\w-]+:)?[^\P{Zs} ]`)

const quoteTemplates = "put a value that has {{ }} in quotes"

// A treeBuilder converts the parser's nodes, and counts them against the limits.
type treeBuilder struct{ values, textBytes int }

// standardTags lists the standard YAML tags, which are accepted and ignored.
var standardTags = []string{"!!str", "!!int", "!!float", "!!bool", "!!null", "!!seq", "!!map", "!!merge"}

func (b *treeBuilder) build(y *yaml.Node, depth int) (*Node, error) {
	n := &Node{Line: y.Line}
	if y.Kind == yaml.AliasNode {
		y = y.Alias
	}

	b.values++
	b.textBytes += len(y.Value)
	switch {
	case b.values > valuesMax:
		return nil, errorAt(n.Line, "more than %d names and values, with aliases expanded", valuesMax)
	case b.textBytes > textBytesMax:
		return nil, errorAt(n.Line, "more than %d bytes, with aliases expanded", textBytesMax)
	case y.Kind != yaml.ScalarNode && depth == depthMax:
		return nil, errorAt(n.Line, "exceeded max depth of %d", depthMax)
	case y.Tag == "!" || y.Style&yaml.TaggedStyle != 0 && !slices.Contains(standardTags, y.Tag):
		return nil, errorAt(n.Line, "unknown tag: put a value that begins with ! in quotes")
	}

	switch y.Kind {
	case yaml.MappingNode:
		return n, b.buildMapping(n, y.Content, depth+1)
	case yaml.SequenceNode:
		n.Kind = List
		for _, content := range y.Content {
			item, err := b.build(content, depth+1)
			if err != nil {
				return nil, err
			}
			n.Items = append(n.Items, item)
		}
	default:
		n.Text = strings.ReplaceAll(y.Value, dashPlaceholder, "-")
		n.Quoted = y.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0
		if y.ShortTag() != "!!null" {
			n.Kind = Scalar
		}
	}
	return n, nil
}

// buildMapping fills n from names and values, which alternate in content.
func (b *treeBuilder) buildMapping(n *Node, content []*yaml.Node, depth int) error {
	n.Kind, n.Values = Mapping, map[string]*Node{}
	var merged []*Node
	for pair := range slices.Chunk(content, 2) {
		name, err := b.build(pair[0], depth)
		if err != nil {
			return err
		}

		value, err := b.build(pair[1], depth)
		if err != nil {
			return err
		}

		value.Line = name.Line
		switch first := n.Values[name.Text]; {
		case name.Kind == List || name.Kind == Mapping:
			return errorAt(name.Line, "a name must be text: %s", quoteTemplates)
		case len(name.Text) > nameBytesMax:
			return errorAt(name.Line, "a name of more than %d bytes", nameBytesMax)
		case first != nil:
			return errorAt(name.Line, "%.80q is already defined in line %d", name.Text, first.Line)
		case pair[0].ShortTag() != "!!merge":
			n.Names, n.Values[name.Text] = append(n.Names, name.Text), value
		case value.Kind == List:
			merged = append(merged, value.Items...)
		default:
			merged = append(merged, value)
		}
	}

	for _, from := range merged { // own names take precedence, then earlier merges
		if from.Kind != Mapping {
			return errorAt(from.Line, "<< merges names with values, and nothing else")
		}
		for _, name := range from.Names {
			if n.Values[name] == nil {
				n.Names, n.Values[name] = append(n.Names, name), from.Values[name]
			}
		}
	}
	return nil
}

// Find returns the value at a path such as "port", "environment.HOME" or "once[2]", or nil.
func (n *Node) Find(path string) *Node {
	if n == nil || path == "" {
		return n
	}
	if rest, ok := strings.CutPrefix(path, "["); ok && n.Kind == List {
		index, rest, _ := strings.Cut(rest, "]")
		if i, err := strconv.Atoi(index); err == nil && i >= 0 && i < len(n.Items) {
			return n.Items[i].Find(rest)
		}
		return nil
	}

	path = strings.TrimPrefix(path, ".")
	end := strings.IndexAny(path, ".[")
	if value := n.Values[path]; value != nil || end < 0 { // a name may contain dots
		return value
	}
	return n.Values[path[:end]].Find(path[end:])
}
