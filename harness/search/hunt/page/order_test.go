package page

import (
	"fmt"
	"testing"

	"cartwheel/harness/checker/cause"
	"cartwheel/harness/search/hunt/result"
)

func TestFailuresAreLedByTheirCauses(t *testing.T) {
	mixedUp := runUnder("pause", "cart lost-element a", "cart false-sibling b", "cart phantom c")
	mixedUp.Findings[len(mixedUp.Findings)-1].Anomalies[0].Cause = cause.OtherKey

	const phantom = "new: phantom under pause"
	for want, change := range map[string]func(*result.Result){
		"[" + phantom + " +2]": func(*result.Result) {},
		"[" + phantom + " +2 new: lost-element under power +0]": func(r *result.Result) { // a second bug
			r.Groups = append(r.Groups, huntOf("", runUnder("power", "set lost-element a")).Groups...)
		},
		"[new: lost-element under pause +0 " + phantom + " +1]": func(r *result.Result) { // mostly seen alone
			r.Groups[1].Count, r.Groups[1].RunsAlone = 3, 2
		},
		"[new: lost-element under pause +0 known: phantom under pause (r) +0]": func(r *result.Result) {
			r.Groups, r.Plan.Known = r.Groups[:2], map[string]string{"phantom under pause": "r"}
		},
	} {
		r := huntOf("", mixedUp)
		change(&r)

		var got []string
		for _, f := range (huntPage{r}).Failures() {
			got = append(got, fmt.Sprintf("%s +%d", f.Title(), len(f.Related)))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
