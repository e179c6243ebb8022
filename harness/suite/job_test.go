package suite

import (
	"testing"
	"testing/synctest"

	"cartwheel/internal/runname"
)

func TestUniqueRunNameDiffersAtTheSameTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time stands still
		if first, second := runname.Unique(), runname.Unique(); first == second {
			t.Errorf("got %s twice, want two names", first)
		}
	})
}
