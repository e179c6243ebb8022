package runname

import (
	"testing"
	"testing/synctest"
)

func TestUniqueRunNameDiffersAtTheSameTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time stands still
		if first, second := Unique(), Unique(); first == second {
			t.Errorf("got %s twice, want two names", first)
		}
	})
}
