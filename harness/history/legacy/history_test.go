package legacy_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/history"
	"cartwheel/harness/history/errorkind"
)

func readLine(t *testing.T, fields string) harness.Op {
	t.Helper()
	h, _, err := history.Read(strings.NewReader(`{"index":0,"time":1,"process":-2,"kind":"fail",` + fields + "}\n"))
	if err != nil {
		t.Fatal(err)
	}
	return h[0]
}

func TestReadingGivesOldErrorsTheirKinds(t *testing.T) {
	for text, want := range map[string]harness.ErrorKind{
		"no leader":                                      "",
		"open client of db-a: no leader":                 "",
		"not sent after 3 failures: no leader":           errorkind.NotSent,
		"not sent after 4 failures: many reads time out": errorkind.FrequentTimeouts,

		"open client of db-a: the client program did not start: exit status 1": errorkind.NoClient,
		`the owner "x" is not the name or address of one of the nodes [n1]`:    errorkind.UnknownNode,
	} {
		op := readLine(t, fmt.Sprintf(`"f":"replica-read","error":%q`, text))

		var report nodestate.Report
		state := readLine(t, fmt.Sprintf(`"f":%q,"result":{"error":%q}`, nodestate.ReportOp, text))
		if err := json.Unmarshal(state.Result, &report); err != nil {
			t.Fatal(err)
		}

		text = strings.TrimPrefix(text, "open client of db-a: ")
		if op.ErrorKind != want || report.ErrorKind != want || op.Error != text || report.Error != text {
			t.Errorf("got %q: %q and %+v, want %q: %q", op.ErrorKind, op.Error, report, want, text)
		}
	}
}

func TestReadingGuessesOnlyTheControlReadThatIsMissing(t *testing.T) {
	for fields, want := range map[string]json.RawMessage{
		`"error":"bad block"`: property.ControlReadResult(true),
		`"error":"timed out"`: nil,
		`"error":"bad block","result":{"reads_other_key":false}`: property.ControlReadResult(false),
	} {
		if got := readLine(t, fmt.Sprintf(`"f":%q,%s`, harness.EarlierRead, fields)).Result; string(got) != string(want) {
			t.Errorf("%s: got %s, want %s", fields, got, want)
		}
	}
}
