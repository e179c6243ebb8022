package uptime

import (
	"encoding/json"
	"testing"
	"time"

	"cartwheel/harness"
)

func TestOnlyALongSevereOverloadUntilTheEndStarvesARecovery(t *testing.T) {
	const s = time.Second
	for o, want := range map[Overload]bool{
		{0, 30 * s, true}:      true,
		{0, 30 * s, false}:     false,
		{0, 26 * s, true}:      false, // it has ended
		{27 * s, 30 * s, true}: false, // it began after the heal
		{24 * s, 30 * s, true}: false, // it was short
	} {
		result, _ := json.Marshal([]Overload{o})
		h := []harness.Op{{Phase: harness.Settle, Time: 30 * s, Result: result}}
		if got := Starved(h, 25*s); got != want {
			t.Errorf("%+v: got %v", o, got)
		}
	}
}
