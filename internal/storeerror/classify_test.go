package storeerror

import (
	"errors"
	"strings"
	"testing"

	"cartwheel/internal/secret"
)

func TestPermanent(t *testing.T) {
	for _, c := range []struct {
		texts []string
		want  string
	}{
		{[]string{"stream not found", "stream not found\n"}, "stream not found"},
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

func TestOwnWordsOmitThePrefixAndKeepSecretsMasked(t *testing.T) {
	err := secret.Error(WithPrefix("at primary:80: ", errors.New("hunter2 is wrong")),
		strings.NewReplacer("hunter2", "***").Replace)
	if got, want := TextWithoutPrefix(err), "*** is wrong"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
