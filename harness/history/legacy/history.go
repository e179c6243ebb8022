package legacy

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/history/errorkind"
	"cartwheel/internal/storeerror"
)

// UpgradeOp upgrades a line of a history.
func UpgradeOp(op *harness.Op) {
	if op.Error != "" && op.ErrorKind == "" {
		op.Error, op.ErrorKind = upgradeError(op.Error)
	}

	switch {
	case op.Process >= 0:
	case op.Evidence != nil:
		upgradeEvidence(op.Evidence)
	case op.F == "node-state":
		op.Result = upgradeNodeState(op.Result)
	case op.F == harness.EarlierRead && op.Result == nil && storeerror.CommonPermanentError(op.Error) != "":
		// No other key was read as a control, so only the store's words can say that the node worked.
		op.Result = json.RawMessage(`{"reads_other_key":true}`)
	}
}

var openClientPrefix = regexp.MustCompile(`^open client of \S+: `)

// upgradeError returns an error without the words that would influence its class, and its kind.
func upgradeError(text string) (string, harness.ErrorKind) {
	if strings.HasPrefix(text, "open client of ") { // far faster than the pattern
		text = openClientPrefix.ReplaceAllString(text, "")
	}

	switch notSent := strings.HasPrefix(text, "not sent after "); {
	case notSent && strings.HasSuffix(text, "many reads time out"):
		return text, errorkind.FrequentTimeouts
	case notSent:
		return text, errorkind.NotSent
	case strings.Contains(text, "the client program did not start"):
		return text, errorkind.NoClient
	case strings.Contains(text, "is not the name or address of one of the nodes"):
		return text, errorkind.UnknownNode
	}
	return text, ""
}

// upgradeNodeState upgrades the error in the report about a node.
func upgradeNodeState(result json.RawMessage) json.RawMessage {
	var report map[string]any
	if json.Unmarshal(result, &report) != nil || report["error_kind"] != nil {
		return result
	}

	stored, _ := report["error"].(string)
	text, kind := upgradeError(stored)
	if text == stored && kind == "" {
		return result
	}

	report["error"], report["error_kind"] = text, kind
	upgraded, _ := json.Marshal(report) // it has just been decoded
	return upgraded
}

// upgradeEvidence finds the probes that saw a node held at the fault's point.
func upgradeEvidence(e *harness.Evidence) {
	if e.Reached == nil || slices.ContainsFunc(e.Probes, func(p harness.Probe) bool { return p.Held != "" }) {
		return
	}

	for i, p := range e.Probes {
		if node, where, ok := strings.Cut(p.What, " was held "); ok && strings.HasSuffix(where, e.Reached.String()) {
			e.Probes[i].Held = harness.NodeID(node)
		}
	}
}
