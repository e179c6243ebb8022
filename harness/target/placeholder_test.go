package target

import (
	"strings"
	"testing"
)

func TestPlaceholderIsRefusedInAnyForm(t *testing.T) {
	for _, line := range []string{
		"data: FILL_IN", `command: "FILL_IN"`, "command: [kv, FILL_IN]", "environment: {A: FILL_IN}",
		"api: {get: {call: FILL_IN $key}}",
	} {
		_, err := parseTargetFile("t.yaml", t.TempDir(), "", []byte("name: kv\n"+line))
		if err == nil || !strings.Contains(err.Error(), "line 2: ") || !strings.Contains(err.Error(), "replace FILL_IN") {
			t.Errorf("%s: got %v, want a refusal of line 2", line, err)
		}
	}
}

func TestFieldWithoutItsPlaceholderNeedsAValue(t *testing.T) {
	for _, line := range []string{"promises:   # a comment", `promises: ""`, "data:"} {
		_, err := parseTargetFile("t.yaml", t.TempDir(), "", []byte("name: kv\n"+line+"\nport: 1\nclient: ./c\n"))
		if err == nil || !strings.Contains(err.Error(), "line 2: ") || !strings.Contains(err.Error(), "has no value") {
			t.Errorf("%s: got %v, want a refusal of line 2", line, err)
		}
	}
}
