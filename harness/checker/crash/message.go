package crash

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

const dateWord = `(?:(?:Mon|Tues?|Wed(?:nes)?|Thu(?:rs)?|Fri|Sat(?:ur)?|Sun)(?:day)?|Jan(?:uary)?|` +
	`Feb(?:ruary)?|Mar(?:ch)?|Apr(?:il)?|May|June?|July?|Aug(?:ust)?|Sep(?:t|tember)?|` +
	`Oct(?:ober)?|(?:Nov|Dec)(?:ember)?|[AP]M|UTC|GMT|BST|[CEW]ES?T|[CEMP][SD]T)`

var (
	// variableWord matches words and quotations with a digit: keys, nodes, times and addresses.
	variableWord = re(`\B"[^"\s]*\d[^"]*"|[^\s(),=\[\]{}]*\d[^\s(),=\[\]{}]*`)
	// maskedNumberSequence matches a date or a list, once its numbers have been replaced by #.
	maskedNumberSequence = re(`(?i)(?:\b` + dateWord + `[ ,.]+)*#(?:[ ,]+(?:#|` + dateWord + `\b))*`)
	// linePrefix matches what loggers put before a message, such as the thread and the level.
	linePrefix = re(`^(?:[\s#:|,\]-]|\[[^\]]*\]|(?:ERROR|FATAL|WARN(?:ING)?|INFO|CRITICAL)\b)+`)

	structuredLine = re(`\{\s*"[^"]+"\s*:|\b(msg|message)="`)
	textField      = re(`([\w@.-]+)(?:"\s*:\s*|=)"((?:[^"\\]|\\.)*)"`)
	// contextField matches the fields of a structured line that do not say what has happened.
	contextField = re(`(?i)time|date|level|severity|logger|thread|host|version|stack|trace|caller|` +
		`^(ts?|ctx|node|peer|key|value)$|(^|[_.-])id$`)

	// genericHeading matches first lines that are the same for all crashes of a store.
	genericHeading = re(`BUG REPORT START|A fatal error has been detected by the Java`)
	// messageBelowHeading matches the line that says what has happened.
	messageBelowHeading = re(`==> .*|Guru Meditation: .*|crashed by signal.*|\bSIG[A-Z]+ \(.*|` +
		`(fatal error:|guarantee\(|assert\().*`)
	whatLine     = re(`^terminate called .*'(.+)'\n +what\(\): +(.*)`)
	rustPanic    = re(`^.*thread '.*?' (?:\(\d+\) )?(?:panicked at (?:\S+:\n)?)?(.*)`)
	javaThread   = re(`^Exception in thread ".*?" `)
	pythonError  = re(`\n(?: +\| )?(\w.*)`)
	crateVersion = re(`/registry/src/[^/]+/([^/]+?)-\d+\.[^/]*(/.*)`)
)

// messageOf returns the words of a report that say what has happened.
func messageOf(report string) string {
	first, _, _ := strings.Cut(report, "\n")
	if m := whatLine.FindStringSubmatch(report); m != nil {
		return m[1] + ": " + m[2]
	}

	if m := rustPanic.FindStringSubmatch(report); m != nil {
		return m[1]
	}
	if m := pythonError.FindStringSubmatch(report); m != nil && isTraceback(first) {
		return m[1]
	}
	if genericHeading.MatchString(first) {
		return cmp.Or(messageBelowHeading.FindString(report), first)
	}
	return javaThread.ReplaceAllString(first, "")
}

// stripVariableParts returns a message without the parts that differ from one occurrence to the
// next.
func stripVariableParts(message string) string {
	if at := structuredLine.FindStringIndex(message); at != nil {
		message = cmp.Or(structuredLineMessage(message, at[0]), message)
	}
	message = maskedNumberSequence.ReplaceAllString(variableWord.ReplaceAllString(message, "#"), "#")
	message = cmp.Or(linePrefix.ReplaceAllString(message, ""), message)
	return strings.Join(strings.Fields(message), " ")
}

// structuredLineMessage returns the message of a line in JSON or logfmt, and then its other texts,
// such as an error. The line's JSON object or its message begins at start.
func structuredLineMessage(line string, start int) string {
	var messages, others []string
	if start > 0 && line[start] == '{' {
		messages = []string{strings.TrimSpace(line[:start])}
	}

	for _, m := range textField.FindAllStringSubmatch(line, -1) {
		text := strings.ReplaceAll(m[2], `\"`, `"`)
		if m[1] == "msg" || m[1] == "message" {
			messages = append(messages, text)
		} else if !contextField.MatchString(m[1]) {
			others = append(others, variableWord.ReplaceAllString(text, "#"))
		}
	}

	slices.Sort(others) // some loggers print fields in a random order
	return strings.Join(append(messages, others...), ", ")
}

// sourceFileIn returns the source file that a text names, without the folder in which it was built.
func sourceFileIn(text string) string {
	m := sourcePosition.FindStringSubmatch(text)
	if m == nil {
		return ""
	}

	file := path.Clean(m[1] + m[3])
	if crate := crateVersion.FindStringSubmatch(file); crate != nil {
		return crate[1] + crate[2]
	}

	switch {
	case !path.IsAbs(file):
		return file
	case strings.Contains(file, "/src/"):
		return "src/" + textAfterLast(file, "/src/")
	}
	return path.Base(file)
}
