package tracer

import (
	"path"
	"regexp"
	"strings"
	"unicode"
)

// onDisk reports whether the target of a file descriptor is a file on a disk.
func onDisk(file string) bool {
	return strings.HasPrefix(file, "/") && !strings.HasPrefix(file, "/proc/") &&
		!strings.HasPrefix(file, "/sys/") && !strings.HasPrefix(file, "/dev/") &&
		!strings.HasPrefix(file, "/memfd:")
}

// below returns the path of a file within the data directory, which may be empty for any.
func below(dir, file string) (relative string, ok bool) {
	if dir = path.Clean("/" + dir); dir == "/" {
		return file, onDisk(file)
	}
	if file == dir {
		return "the data directory", true
	}
	return strings.CutPrefix(file, dir+"/")
}

var (
	word = regexp.MustCompile(`[[:alnum:]]+`)
	// varying matches counters, hashes, and most of the suffixes that mkstemp(3) makes.
	varying = regexp.MustCompile(`[0-9]|^[a-f]{3}$|^[a-f]{6,}$|[a-z][A-Z].*[A-Z]|[A-Z]{2}[a-z]`)
	stars   = regexp.MustCompile(`\*([-_.]\*)+`)
)

const classMax = 120 // characters

// classOf returns what the files of one purpose have in common, see [harness.Point.File].
func classOf(relative string) string {
	class := word.ReplaceAllStringFunc(strings.TrimSuffix(relative, " (deleted)"),
		func(w string) string {
			if varying.MatchString(w) {
				return "*"
			}
			return w
		})
	runes := []rune(stars.ReplaceAllString(class, "*"))
	for i, r := range runes {
		if !unicode.IsPrint(r) {
			runes[i] = '?'
		}
	}
	return string(runes[max(0, len(runes)-classMax):])
}
