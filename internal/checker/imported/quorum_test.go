package imported

import "testing"

func TestQuorumModels(t *testing.T) {
	first := edns("0 invoke write 1", "0 ok write 1", "0 invoke write 2")
	one, two := edns("1 invoke read nil", "1 ok read 1"), edns("1 invoke read nil", "1 ok read 2")
	acked := edns("0 ok write 2")
	expect(t, first+two+one+acked, "register", invalid, "")
	expect(t, first+two+one+acked, "register --promises quorum", valid, "quorum")
	expect(t, first+acked+one, "register --promises quorum", invalid, "1 of 1 reads were stale")
	expect(t, first+acked+one, "register --promises lww,quorum", valid, "")
	expect(t, first+acked+one+two, "register --promises quorum+lww", invalid, "Timestamps do not")
	expect(t, two+first+acked, "register --promises quorum", invalid, "had not begun")
	expect(t, two+first+acked+two, "register --promises quorum --initial 2", valid, "")
	expect(t, first+acked, "register --promises quorum", unknown, "")

	added := edns("0 invoke add 1", "0 ok add 1", "1 invoke read nil", "1 ok read nil")
	late := added + edns("1 invoke read nil", "1 ok read #{1}")
	expect(t, late, "set", valid, "")
	expect(t, late, "set --promises quorum", invalid, "stale")
	expect(t, added+one, "counter --promises quorum", invalid, "stale")

	hidden := jsonLines(`1 0 invoke put "value":"a"`, `2 0 ok put "value":"a"`,
		`3 1 invoke put "value":"b"`, `4 1 ok put "value":"b"`,
		`5 2 invoke get`, `6 2 ok get "siblings":[{"value":"b"}]`)
	expect(t, hidden, "register --promises quorum", valid, "")
	expect(t, hidden, "mvr --promises quorum", invalid, "stale")

	expect(t, first, "register --promises quorum+siblings", refused, "is for mvr and cart")
	expect(t, first, "txn-rw-register --promises quorum", refused, "is for register, set")
}

func TestQuorumListsNeedUniqueElements(t *testing.T) {
	twice := did("0", "append 7") + did("0", "append 8") + did("0", "append 7")
	retried := edns("0 invoke append 7", "0 fail append 7") + did("0", "append 7")
	read := func(list string) string { return edns("1 invoke read nil", "1 ok read "+list) }
	for _, args := range []string{"list-append --promises quorum", "list-append --promises quorum+lww"} {
		expect(t, twice+read("[7 8 7]"), args, unknown, "elements must be unique")
		expect(t, twice+read("[7 8]"), args, unknown, "elements must be unique")
		expect(t, retried+read("[7]"), args, valid, "")
		expect(t, retried+read("[7 7]"), args, invalid, "twice")
	}
}

func TestEveryWriteReplacesTheInitialValue(t *testing.T) {
	const args = "register --promises quorum+lww --initial 1"
	one := edns("1 invoke read nil", "1 ok read 1")
	expect(t, did("0", "write 5")+one, args, invalid, "That is the initial value")
	expect(t, one+did("0", "write 5")+one, args, invalid, "1 of 2 reads were stale")
	expect(t, did("0", "write 1")+did("0", "write 5")+one, args, valid, "")
	expect(t, edns("0 invoke write 5")+one+edns("0 ok write 5", "1 invoke read nil", "1 ok read 5"),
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
		expect(t, history("invoke "+n1, "ok "+n1, "invoke "+n1, "ok "+n1+shows), args, valid, "")
		expect(t, history("invoke "+n1, "ok "+n1+shows, "invoke "+n1, "ok "+n1), args, invalid, "")
		expect(t, history("invoke "+n1, "ok "+n1, "invoke "+n1, "fail "+n1), args, unknown, "")
		// These reads overlap.
		expect(t, history("invoke "+n1, "invoke "+n2, "ok "+n1+shows, "ok "+n2), args, invalid, "")
		expect(t, history("invoke "+n1, "invoke "+n2, "ok "+n1, "ok "+n2+shows), args, invalid, "")
	}
}
