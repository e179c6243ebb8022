package tracer

import (
	"strings"
	"testing"
	"unicode"

	"pgregory.net/rapid"
)

func TestFilesOfOnePurposeHaveOneClass(t *testing.T) {
	for file, want := range map[string]string{
		"member/wal/0000000000000001-00000000000003e8.wal": "member/wal/*.wal",
		"pg_wal/000000010000000000000001":                  "pg_wal/*",
		"objects/512/fae/d41d8cd98f00/1700000000.123.data": "objects/*/*/*/*.data",
		"snapshot.tmp (deleted)":                           "snapshot.tmp",
		"tmp/xKqTzb":                                       "tmp/*",
		"MANIFEST-000004":                                  "MANIFEST-*",
		"nb-1-big-CompressionInfo.db":                      "nb-*-big-CompressionInfo.db",
		"a\x1b[m\n":                                        "a?[m?",
	} {
		if got := fileClass(file); got != want {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}

func checkClass(t interface{ Fatalf(string, ...any) }, file string) {
	class := fileClass(file)
	unfit := func(r rune) bool { return !unicode.IsPrint(r) || '0' <= r && r <= '9' }
	if len([]rune(class)) > fileClassLenMax || strings.ContainsFunc(class, unfit) {
		t.Fatalf("%q has the class %q, want at most %d permitted characters", file, class, fileClassLenMax)
	}
}

func TestClassIsShortPrintableAndWithoutDigits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { checkClass(t, rapid.String().Draw(t, "file")) })
}

func FuzzClassOf(f *testing.F) {
	f.Add("wal/0001.log")
	f.Fuzz(func(t *testing.T, file string) { checkClass(t, file) })
}

func TestOnlyFilesInTheDirectoryAreData(t *testing.T) {
	for _, c := range []struct {
		dir, file string
		want      bool
	}{
		{"/data/", "/data/wal", true},
		{"/data", "/data", true},
		{"/data", "/database/wal", false},
		{"", "/var/wal", true},
		{"", "/proc/self/stat", false},
		{"", "socket:[12]", false},
	} {
		if _, got := relativeToDir(c.dir, c.file); got != c.want {
			t.Errorf("%s in %q: got %v, want %v", c.file, c.dir, got, c.want)
		}
	}
}
