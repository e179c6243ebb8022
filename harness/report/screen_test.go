package report

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"cartwheel/harness"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/plaintext"
)

func screenText(t interface{ Fatal(...any) }, s Screen) string {
	var b strings.Builder
	if err := s.Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestScreenKeepsItsSizeWhateverItsTexts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.Custom(func(t *rapid.T) string {
			word := rapid.SampledFrom([]string{"a", "müsli ", "two\nlines", "\x1b[2J\t", strings.Repeat("x", 60)})
			return strings.Repeat(word.Draw(t, "word")+" ", rapid.IntRange(0, 100).Draw(t, "words"))
		})
		texts := rapid.SliceOfN(text, 0, 40)
		command := Command{"repeat", "cartwheel test" + strings.Repeat(" --set a=b", 20)}
		s := Screen{
			Verdict: "INVALID", Headline: text.Draw(t, "headline"), Report: "results/1/index.html",
			Example: texts.Draw(t, "example"), Notes: texts.Draw(t, "notes"), Closing: texts.Draw(t, "closing"),
			Commands: slices.Repeat([]Command{command}, rapid.IntRange(0, 5).Draw(t, "commands")),
		}

		got := screenText(t, s)
		lines := strings.Split(strings.TrimSuffix(got, "\n"), "\n")
		isTooWide := func(line string) bool { return utf8.RuneCountInString(line) > 120 }
		if len(lines) > 30 || slices.ContainsFunc(lines, isTooWide) {
			t.Fatalf("got %d lines, want at most 30 of 120 columns:\n%s", len(lines), got)
		}
		if !strings.HasPrefix(got, "INVALID:") || !strings.Contains(got, "\nreport: ") ||
			strings.Count(got, "\nrepeat: ") != min(len(s.Commands), 3) || strings.Contains(got, "\x1b") {
			t.Fatalf("want the verdict, the report, at most three commands and no escape sequence:\n%s", got)
		}
	})
}

func TestScreenOfAFailingRunHasItsWholeTable(t *testing.T) {
	f := newFixture()
	res := f.result()
	evidence.AddTables(res, f.lines)
	res.Reasons = append(res.Reasons, slices.Repeat([]string{"another reason"}, 50)...)

	got := screenText(t, NewScreen(res))
	an := *firstViolation(res)
	an.Story = nil
	for _, want := range append(evidence.Explain(an), "add eggs", "final read", "more lines in") {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing from\n%s", want, got)
		}
	}
}

func TestFoldedCommandHasTheSameWordsInAShell(t *testing.T) {
	words := slices.Repeat([]string{"--anomaly", "lost-write  under it's \"kill\"", "results/1"}, 8)
	lines := Command{"repeat", `printf '%s\n' ` + plaintext.ShellQuote(words...)}.fold(ScreenColumns)

	script := strings.TrimPrefix(strings.Join(lines, "\n"), "repeat: ")
	got, err := exec.CommandContext(t.Context(), "sh", "-c", script).Output()
	if want := strings.Join(words, "\n") + "\n"; err != nil || string(got) != want || len(lines) < 3 {
		t.Errorf("%s\nprinted %q (%v), want %q from several lines", script, got, err, want)
	}
}

func TestScreenOfAnUnknownRunNamesItsStore(t *testing.T) {
	res := harness.Result{Verdict: harness.Unknown, Reasons: []string{"why"}, Plan: harness.Plan{Target: "cartwheel"}}
	if got := screenText(t, NewScreen(res)); !strings.Contains(got, "tested: the reference store") {
		t.Errorf("got %q, want the reference store in it", got)
	}
}
