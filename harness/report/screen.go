package report

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/verdict"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/plaintext"
)

// The size of a [Screen].
const (
	ScreenLines       = 30
	ScreenColumns     = 120
	ScreenCommandsMax = 3
)

// Limits that leave most of a screen to the example.
const (
	headlineLinesMax = 4
	closingLinesMax  = 8
	noteLinesMin     = 3
)

// A Screen is the text on which a command ends. Its texts may have any length: [Screen.Write] wraps
// them, and leaves to the report what does not fit.
type Screen struct {
	Verdict  string // in capitals
	Class    string // chooses the colour of the verdict on a terminal, see [verdictClass]
	Headline string
	Example  []string // see [evidence.Explain]
	Notes    []string // the most important first
	Closing  []string // lines that the example and the notes must leave room for, such as advice
	Report   string   // the path of the page
	Commands []Command
}

// A Command is a shell command that a report offers.
type Command struct{ Purpose, Line string }

// NewScreen returns the screen of a run. It has no commands.
func NewScreen(res harness.Result) Screen {
	s := Screen{Verdict: strings.ToUpper(res.Word()), Class: verdictClass(res, res.Verdict)}
	s.Headline, s.Notes = escapedReasons(res)
	s.Headline = withoutExample(s.Headline, res.Findings)
	if res.Plan.Mutant != "" {
		s.Notes = append(s.Notes, "bug "+res.Plan.Mutant+" is seeded in the store")
	}
	for _, w := range warnings(res) {
		s.Notes = append(s.Notes, "warning: "+plaintext.Line(w))
	}

	if an := firstViolation(res); an != nil {
		s.Example = evidence.Explain(*an)
		if len(an.Story) > 0 { // --anomaly takes the kind
			s.Example[0] += " (" + plaintext.Line(an.Kind) + ")"
		}
		if statement := strings.TrimSuffix(label.Statement(*an), "."); statement != "" &&
			strings.Contains(s.Headline, statement) {
			s.Example = s.Example[1:]
		}
	}

	if res.Verdict == harness.Unknown {
		s.Closing = []string{"  tested: " + verdict.StoreName(res.Plan), "  next step: " + doubt.Advice(res)}
	}
	if res.Dir != "" {
		s.Report = filepath.Join(res.Dir, IndexFile)
	}
	return s
}

// A screenWidth is the number of columns at which a screen wraps.
type screenWidth int

// widthOf returns [ScreenColumns], or less for a narrower terminal.
func widthOf(w io.Writer) screenWidth {
	const columnsMin = 60 // below that, tables would fill the screen
	if f, ok := w.(*os.File); ok {
		if columns, _, err := term.GetSize(int(f.Fd())); err == nil && columns > 0 {
			return screenWidth(min(max(columns, columnsMin), ScreenColumns))
		}
	}
	return ScreenColumns
}

// Write prints at most [ScreenLines] lines that fit the terminal. Only a path or a word of a command
// can be longer, and it then counts as the lines that a terminal needs for it.
func (s Screen) Write(w io.Writer) error {
	c := widthOf(w)
	head := c.fitLines(c.wrapTexts("", s.Verdict+": "+s.Headline), headlineLinesMax)
	head[0] = colourVerdict(w, s.Verdict, s.Class) + strings.TrimPrefix(head[0], s.Verdict)

	tail := c.fitLines(c.wrapTexts("", s.Closing...), closingLinesMax)
	if s.Report != "" {
		tail = append(tail, "report: "+plaintext.Line(s.Report))
	}
	for _, command := range s.Commands[:min(len(s.Commands), ScreenCommandsMax)] {
		tail = append(tail, command.fold(c)...)
	}

	room := ScreenLines - len(head) - c.height(tail)
	notes := c.wrapTexts("  ", s.Notes...)
	example := c.fitLines(c.wrapTexts("  ", s.Example...), room-min(c.height(notes), noteLinesMin))
	notes = c.fitLines(notes, room-c.height(example))

	if _, err := fmt.Fprintln(w, strings.Join(slices.Concat(head, example, notes, tail), "\n")); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	return nil
}

// wrapTexts returns the escaped lines of some texts, each with the indent. The lines that continue
// one are indented further, so that no text of a store can pass for a line of the report.
func (c screenWidth) wrapTexts(indent string, texts ...string) (lines []string) {
	for _, text := range texts {
		for line := range strings.Lines(plaintext.EscapeMultiline(text)) {
			line = strings.ReplaceAll(strings.TrimSuffix(line, "\n"), "\t", "    ")
			lines = append(lines, plaintext.Wrap(indent+line, int(c), "    ")...)
		}
	}
	return lines
}

// height returns the number of lines that a terminal needs for some lines.
func (c screenWidth) height(lines []string) (n int) {
	for _, line := range lines {
		n += max(1, (utf8.RuneCountInString(line)+int(c)-1)/int(c))
	}
	return n
}

// fitLines returns the first lines that fit into the room, and then one that counts the others.
func (c screenWidth) fitLines(lines []string, room int) []string {
	if c.height(lines) <= max(room, 1) {
		return lines
	}
	if c.height(lines[:1]) >= room {
		return []string{plaintext.Truncate(lines[0]+" …", int(c))}
	}

	kept := 1
	for c.height(lines[:kept+1]) < room {
		kept++
	}
	return append(lines[:kept:kept],
		"  ("+FormatCount(len(lines)-kept, "more line", "more lines")+" in the report, or with --verbose)")
}

// shellWordPattern matches a word of a command, which may have spaces within quotes.
var shellWordPattern = regexp.MustCompile(`(?:\$'(?:\\.|[^'\\])*'|'[^']*'|"(?:\\.|[^"\\])*"|\\.|\S)+`)

// fold returns the lines of a command, which a shell joins again.
func (c Command) fold(columns screenWidth) (lines []string) {
	line := c.Purpose + ":"
	words := shellWordPattern.FindAllString(plaintext.Line(c.Line), -1)
	for i, word := range words {
		width := utf8.RuneCountInString(line + " " + word)
		if i < len(words)-1 {
			width += len(` \`)
		}
		if i > 0 && width > int(columns) {
			lines, line = append(lines, line+` \`), "   "
		}
		line += " " + word
	}
	return append(lines, line)
}

// colourVerdict gives a verdict the colour of its class, if w is a terminal.
func colourVerdict(w io.Writer, verdict, class string) string {
	if !isTerminal(w) {
		return verdict
	}
	colour := map[string]string{"valid": "32", "found": "32", "invalid": "31"}[class]
	return "\x1b[1;" + cmp.Or(colour, "33") + "m" + verdict + "\x1b[0m"
}
