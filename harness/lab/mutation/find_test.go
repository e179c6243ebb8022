package mutation

import (
	"go/format"
	"strings"
	"testing"
)

// Code may be moved within its package, wrapped, commented and partly renamed; the edit still finds
// it.
func TestEditFindsCodeThatMoved(t *testing.T) {
	e := Edit{
		File: "a",
		From: "	if err := s.send(ctx, owner, key); err != nil {\n		s.failed(owner, err)",
		To:   "import \"math\"\n	if err := ctx.Err(); err != nil {\n		s.failed(owner, math.MaxInt)",
	}

	const code = `package a

func f() error {
	if err := s.send(ctx, owner, key); err != nil {
		s.failed(owner, err)
	}
	return nil
}
`

	for _, c := range []struct{ name, old, new, want string }{
		{"as it was", "", "", "s.failed(owner, math.MaxInt)"},
		{
			"wrapped", "s.send(ctx, owner, key)",
			"s.send(\n\t\tctx, // of the request\n\t\towner,\n\t\tkey,\n\t)",
			"s.failed(owner, math.MaxInt)",
		},
		{"renamed", "owner", "replica", "s.failed(replica, math.MaxInt)"},
		{"imported", "package a", "package a\n\nimport \"math\"", "s.failed(owner, math.MaxInt)"},
		{"two names made one", "key", "owner", ""},
		{"another value", "nil {", "errGone {", ""},
		{
			"twice", "return nil",
			"if err := s.send(ctx, owner, key); err != nil {\n\t\ts.failed(owner, err)\n\t}", "",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := strings.ReplaceAll(code, c.old, c.new)
			if c.old == "" {
				text = code
			}

			matches := e.findMatches(map[string]string{"a/one.go": "package a\n", "a/two.go": text})
			if c.want == "" {
				if len(matches) == 1 {
					t.Errorf("found at %+v, want no unique match", matches[0])
				}
				return
			}
			if len(matches) != 1 || matches[0].file != "a/two.go" {
				t.Fatalf("found at %+v, want one match in a/two.go", matches)
			}

			got, err := format.Source([]byte(e.applyAt(text, matches[0])))
			if err != nil || !strings.Contains(string(got), c.want) ||
				strings.Count(string(got), `import "math"`) != 1 {
				t.Errorf("got %s, %v; want %s", got, err, c.want)
			}
		})
	}
}
