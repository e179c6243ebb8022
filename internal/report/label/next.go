package label

import "regexp"

// unknownVerdictAdvice has advice for the reasons of an unknown verdict. The first pattern that
// matches wins.
var unknownVerdictAdvice = []struct{ reason, step string }{
	{`not cleaned up|was not stopped`, "run 'cartwheel clean', and check that no fault is left"},
	{`interrupted|run has not finished`, "repeat the run, and let it finish"},
	{`overloaded`, "repeat the run on an idle machine, or lower --rate"},
	{`^not checked:`, "remove the cause above, or stop claiming what the run cannot check"},
	{`history is malformed`, "fix the program that wrote the history"},
	{`quiescent|still converging|had not finished`, "raise --settle, to give the store more time"},
	{`out of time|its time of|budget|memory`, "run 'cartwheel check' on the run's folder with a " +
		"larger --budget or --memory"},
	{`power loss was not tested|crash point|has no files`, `check that "data" in the target file ` +
		"is the directory in which the store writes"},
	{`no partition dropped|no packet fault`, "check with 'cartwheel doctor' that the store's traffic " +
		"uses the network that the faults affect"},
	{`was not verified|was not healed`, "find the fault in the report, and leave its kind out of " +
		"--nemesis if it cannot work on these nodes"},
	{`no operation succeeded|refused or failed|no write was ack|local copy|listings`, "read " +
		"the errors in the report, and run 'cartwheel client check' with the same flags for the store and its nodes"},
	{`required event|never injected|no fault to inject|no client r`, "raise --time, or try " +
		"another --seed"},
	{`succeeded while no fault|succeeded for`, "if the store cannot keep up, lower --rate or raise " +
		"--timeout; otherwise look for the error in the nodes' logs"},
	{`does not serve|start cluster`, "check the node's address and port, and read the node's log"},
	{`already down|did not answer|did not serve|ended early|time out|taken no write`, "read the " +
		"nodes' logs to see why the store stopped serving"},
}

// AdviceForUnknown returns what a user should do about the reason for an unknown verdict.
func AdviceForUnknown(reason string) string {
	for _, next := range unknownVerdictAdvice {
		if regexp.MustCompile(next.reason).MatchString(reason) {
			return next.step
		}
	}
	return "remove the cause above, and repeat the run or the check"
}
