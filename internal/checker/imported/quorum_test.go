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
