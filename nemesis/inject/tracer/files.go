package tracer

import (
	"path"
	"regexp"
	"strings"
	"unicode"
)

// isOnDisk reports whether the target of a file descriptor is a file on a disk.
func isOnDisk(file string) bool {
	return strings.HasPrefix(file, "/") && !strings.HasPrefix(file, "/proc/") &&
		!strings.HasPrefix(file, "/sys/") && !strings.HasPrefix(file, "/dev/") && !strings.HasPrefix(file, "/memfd:")
}

// relativeToDir returns the path of a file within the data directory, which may be empty for any.
func relativeToDir(dir, file string) (relative string, ok bool) {
	if dir = path.Clean("/" + dir); dir == "/" {
		return file, isOnDisk(file)
	}
	if file == dir {
		return "the data directory", true
	}
	return strings.CutPrefix(file, dir+"/")
}

var (
	wordPattern = regexp.MustCompile(`[[:alnum:]]+`)
	// varyingWordPattern matches counters, hashes, and most of the suffixes that mkstemp(3) makes.
	varyingWordPattern = regexp.MustCompile(`[0-9]|^[a-f]{3}$|^[a-f]{6,}$|[a-z][A-Z].*[A-Z]|[A-Z]{2}[a-z]`)
	wildcardRunPattern = regexp.MustCompile(`\*([-_.]\*)+`)
)

const fileClassLenMax = 120 // characters

// fileClass returns what the files of one purpose have in common, see [harness.Point.File].
func fileClass(relative string) string {
	class := wordPattern.ReplaceAllStringFunc(strings.TrimSuffix(relative, " (deleted)"), func(w string) string {
		if varyingWordPattern.MatchString(w) {
			return "*"
		}
		return w
	})
	runes := []rune(wildcardRunPattern.ReplaceAllString(class, "*"))
	for i, r := range runes {
		if !unicode.IsPrint(r) {
			runes[i] = '?'
		}
	}
	return string(runes[max(0, len(runes)-fileClassLenMax):])
}
