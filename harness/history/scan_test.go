package history

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"cartwheel/harness"
)

var scannedLines = []string{
	`{"index":0,"time":10,"process":-2,"kind":"invoke","f":"get"}`,
	`{"index":19,"time":999999999999999999,"process":3,"kind":"info","f":"put","key":"k","node":"n1",` +
		`"phase":"load","value":"{\"a\":\"\\\"}","context":"AQI=","action":"add","element":"e","error":"timeout"}`,
	`{"index":2,"time":3,"process":4,"kind":"ok","f":"get","key":"",` +
		`"siblings":[{"value":"a"},{"value":"","write":"w"}],"token":"AQ==","state":"s"}`,
}

// scanAndCompare reports whether the scanner accepts a line, which must then mean the same to the
// strict parser.
func scanAndCompare(t *testing.T, p *lineParser, line []byte) bool {
	var got harness.Op
	if !p.parseFastPath(line, &got) {
		return false
	}

	if want, err := p.parseStrictly(line); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%q: got %+v, want %+v and the error %v", line, got, want, err)
	}
	return true
}

func TestScanAgreesWithTheStrictParser(t *testing.T) {
	const alphabet = "\"\\{}[],:-019.eEu=AR/ \n\x7f\xff"
	random, p := rand.New(rand.NewPCG(1, 2)), new(lineParser)
	for _, original := range scannedLines {
		if !scanAndCompare(t, p, []byte(original)) {
			t.Errorf("%s: got no scanned line, want one", original)
		}

		for range 20_000 {
			line := []byte(original)
			for range 1 + random.IntN(2) {
				at := random.IntN(len(line))
				inserted := bytes.Repeat([]byte{alphabet[random.IntN(len(alphabet))]}, random.IntN(3))
				line = slices.Replace(line, at, at+random.IntN(2), inserted...)
			}
			scanAndCompare(t, p, line)
			scanAndCompare(t, p, line[:random.IntN(len(line))])
		}
	}
}

func FuzzScan(f *testing.F) {
	for _, line := range scannedLines {
		f.Add([]byte(line))
	}
	f.Fuzz(func(t *testing.T, line []byte) { scanAndCompare(t, new(lineParser), line) })
}
