package storeerror

import "testing"

func TestPermanent(t *testing.T) {
	for _, c := range []struct {
		texts []string
		want  string
	}{
		{[]string{"at 10.0.0.1:4222: stream not found", "not sent after 3 failures: stream not found"}, "stream not found"},
		{[]string{"segment 7 is corrupt", "segment 12 is corrupt"}, "segment 7 is corrupt"},
		{[]string{"stream not found", "segment 7 is corrupt"}, ""},
		{[]string{"stream not found", "context deadline exceeded"}, ""},
		{[]string{"LOADING Redis is loading the dataset in memory"}, ""},
		{[]string{"etcdserver: no leader"}, ""},
		{[]string{"dial tcp 10.0.0.1:2379: connect: connection refused"}, ""},
		{[]string{"FATAL: the database system is starting up"}, ""},
		{[]string{"WSREP has not yet prepared node for application use"}, ""},
		{nil, ""},
	} {
		if got := CommonPermanentError(c.texts...); got != c.want {
			t.Errorf("%q: got %q, want %q", c.texts, got, c.want)
		}
	}
}
