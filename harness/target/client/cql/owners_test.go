package cql

import (
	"fmt"
	"math"
	"net"
	"testing"
)

func TestOwnersFollowATokenAroundTheRing(t *testing.T) {
	members := []ringMember{
		{address: net.ParseIP("::1"), tokens: []string{"-9000000000000000000", "10", "11"}},
		{address: net.ParseIP("::2"), tokens: []string{"20"}},
		{address: net.ParseIP("::3"), tokens: []string{"-5", "9000000000000000000"}},
		{address: net.ParseIP("::4")},
	}

	for token, want := range map[int64]string{
		10: "[::1 ::2]", 20: "[::2 ::3]", 21: "[::3 ::1]", math.MaxInt64: "[::1 ::3]",
	} {
		if got, err := ringSuccessors(members, token, 2); fmt.Sprint(got) != want {
			t.Errorf("token %d: got %v, %v; want %s", token, got, err, want)
		}
	}

	members[2].datacenter = "b"
	if got, err := tokenOwners(members, 15, map[string]string{"": "1", "b": "3"}); fmt.Sprint(got) != "[::2 ::3]" {
		t.Errorf("got %v, %v for two datacenters; want [::2 ::3]", got, err)
	}

	members[2].datacenter = ""
	members[1].rack = "other"
	if got, err := ringSuccessors(members, 0, 2); err == nil {
		t.Errorf("got %v for two racks, want an error", got)
	}
}
