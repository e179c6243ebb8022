package imported

import "testing"

func TestQuorumModels(t *testing.T) {
	first := formatEDN("0 invoke write 1", "0 ok write 1", "0 invoke write 2")
	one, two := formatEDN("1 invoke read nil", "1 ok read 1"), formatEDN("1 invoke read nil", "1 ok read 2")
	acked := formatEDN("0 ok write 2")
	expectOutcome(t, first+two+one+acked, "register", invalid, "")
	expectOutcome(t, first+two+one+acked, "register --promises quorum", valid, "quorum")
	expectOutcome(t, first+acked+one, "register --promises quorum", invalid, "1 of 1 reads were stale")
	expectOutcome(t, first+acked+one, "register --promises lww,quorum", valid, "")
	expectOutcome(t, first+acked+one+two, "register --promises quorum+lww", invalid, "Timestamps do not")
	expectOutcome(t, two+first+acked, "register --promises quorum", invalid, "had not begun")
	expectOutcome(t, two+first+acked+two, "register --promises quorum --initial 2", valid, "")
	expectOutcome(t, first+acked, "register --promises quorum", unknown, "")

	added := formatEDN("0 invoke add 1", "0 ok add 1", "1 invoke read nil", "1 ok read nil")
	late := added + formatEDN("1 invoke read nil", "1 ok read #{1}")
	expectOutcome(t, late, "set", valid, "")
	expectOutcome(t, late, "set --promises quorum", invalid, "stale")
	expectOutcome(t, added+one, "counter --promises quorum", invalid, "stale")

	hidden := jsonLines(`1 0 invoke put "value":"a"`, `2 0 ok put "value":"a"`, `3 1 invoke put "value":"b"`,
		`4 1 ok put "value":"b"`, `5 2 invoke get`, `6 2 ok get "siblings":[{"value":"b"}]`)
	expectOutcome(t, hidden, "register --promises quorum", valid, "")
	expectOutcome(t, hidden, "mvr --promises quorum", invalid, "stale")

	expectOutcome(t, first, "register --promises quorum+siblings", refused, "is for mvr and cart")
	expectOutcome(t, first, "txn-rw-register --promises quorum", refused, "is for register, set")
}

func TestQuorumListsNeedUniqueElements(t *testing.T) {
	twice := successfulOp("0", "append 7") + successfulOp("0", "append 8") + successfulOp("0", "append 7")
	retried := formatEDN("0 invoke append 7", "0 fail append 7") + successfulOp("0", "append 7")
	read := func(list string) string { return formatEDN("1 invoke read nil", "1 ok read "+list) }
	for _, args := range []string{"list-append --promises quorum", "list-append --promises quorum+lww"} {
		expectOutcome(t, twice+read("[7 8 7]"), args, unknown, "elements must be unique")
		expectOutcome(t, twice+read("[7 8]"), args, unknown, "elements must be unique")
		expectOutcome(t, retried+read("[7]"), args, valid, "")
		expectOutcome(t, retried+read("[7 7]"), args, invalid, "twice")
	}
}

func TestEveryWriteReplacesTheInitialValue(t *testing.T) {
	const args = "register --promises quorum+lww --initial 1"
	one := formatEDN("1 invoke read nil", "1 ok read 1")
	expectOutcome(t, successfulOp("0", "write 5")+one, args, invalid, "That is the initial value")
	expectOutcome(t, one+successfulOp("0", "write 5")+one, args, invalid, "1 of 2 reads were stale")
	expectOutcome(t, successfulOp("0", "write 1")+successfulOp("0", "write 5")+one, args, valid, "")
	expectOutcome(t, formatEDN("0 invoke write 5")+one+formatEDN("0 ok write 5", "1 invoke read nil", "1 ok read 5"),
		args, valid, "")
}

func TestOnlyEachNodesLastReplicaReadCounts(t *testing.T) {
	const n1, n2 = `replica-read "node":"n1"`, `replica-read "node":"n2"`
	const shows = `,"siblings":[{"value":"a"}]`
	history := func(reads ...string) string {
		ops := []string{`1 0 invoke put "value":"a"`, `1 0 ok put "value":"a"`}
		for _, read := range reads {
			ops = append(ops, "2 -2 "+read)
		}
		return jsonLines(ops...)
	}

	for _, args := range []string{"register", "register --promises quorum"} {
		expectOutcome(t, history("invoke "+n1, "ok "+n1, "invoke "+n1, "ok "+n1+shows), args, valid, "")
		expectOutcome(t, history("invoke "+n1, "ok "+n1+shows, "invoke "+n1, "ok "+n1), args, invalid, "")
		expectOutcome(t, history("invoke "+n1, "ok "+n1, "invoke "+n1, "fail "+n1), args, unknown, "")
		// These reads overlap.
		expectOutcome(t, history("invoke "+n1, "invoke "+n2, "ok "+n1+shows, "ok "+n2), args, invalid, "")
		expectOutcome(t, history("invoke "+n1, "invoke "+n2, "ok "+n1, "ok "+n2+shows), args, invalid, "")
	}
}
