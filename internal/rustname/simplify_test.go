package rustname

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func randomType(r *rand.Rand, depth int) string {
	if depth == 0 {
		return "kv[9b2ab94dc3a7f68f]::Disk"
	}
	forms := []string{"a::Map<%s, %s>", "fn(%s) -> %s", "<%s as a::From<%s>>::Item", "(&%s, [%s; 4])"}
	return fmt.Sprintf(forms[r.IntN(len(forms))], randomType(r, r.IntN(depth)), randomType(r, r.IntN(depth)))
}

func TestSimplifyGivesAllFormsOneName(t *testing.T) {
	const want = "kv::Store::get::{closure}"
	r := rand.New(rand.NewPCG(1, 2))

	for _, form := range []string{
		"kv::Store<%s>::get::{{closure}}::h05fd289d0d7017f9",
		"<kv::Store<%s>>::get::<%[1]s>::{closure#3}",
		"<kv::Store<%s> as kv::Read<%[1]s>>::get::{closure#0}",
		"kv::io::<impl kv::Store<%s>>::get::{{closure}}",
		"kv::io::<impl kv::Read<%s> for kv::Store>::get::{{closure}}",
	} {
		for range 50 {
			name := fmt.Sprintf(form, randomType(r, 4))
			if got := Simplify(name); got != want {
				t.Fatalf("%s: got %q, want %q", name, got, want)
			}
		}
	}
}

func FuzzSimplify(f *testing.F) {
	f.Add("<kv::Store<fn() -> u8> as kv::Read>::get::<T")
	f.Fuzz(func(t *testing.T, text string) {
		if got := Simplify(text); len(got) > len(text) {
			t.Errorf("got %q, want a text that is no longer than %q", got, text)
		}
	})
}
