package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
)

// fakeOperatorStore is a fake store that refuses a task a few times before it runs it.
type fakeOperatorStore struct {
	harness.Target
	refuses int
	did     []string
}

func (s *fakeOperatorStore) Tasks() []string { return []string{harness.TaskDrain} }

func (s *fakeOperatorStore) BeginTask(
	_ context.Context, _ harness.Cluster, n harness.NodeID, task string,
) (string, error) {
	return s.do("begin " + task + " at " + string(n))
}

func (s *fakeOperatorStore) EndTask(
	_ context.Context, _ harness.Cluster, n harness.NodeID, task string,
) (string, error) {
	return s.do("end " + task + " at " + string(n))
}

func (s *fakeOperatorStore) do(what string) (string, error) {
	if s.refuses > 0 {
		s.refuses--
		return "", errors.New("busy")
	}
	s.did = append(s.did, what)
	return what, nil
}

func TestTaskIsRepeatedUntilItsNodeHasDoneIt(t *testing.T) {
	f := harness.Fault{ID: "f1", Kind: OperatorKind, Name: harness.TaskDrain, Nodes: []harness.NodeID{"n2"}}
	for _, tt := range []struct {
		name    string
		refuses int
		proven  bool
	}{
		{"at once", 0, true},
		{"after a while", 5, true},
		{"never", 1000, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, now := startFakeCluster(t)
				s := &fakeOperatorStore{refuses: tt.refuses}
				o := &Operator{}
				o.SetTarget(s)
				e, err := o.Inject(t.Context(), c, f, now)
				time.Sleep(time.Second)
				err = errors.Join(err, o.Heal(t.Context(), c, f, &e, now))
				if e.IsVerified() != tt.proven || (err == nil) != tt.proven {
					t.Errorf("proven %t, %v: %s; want proven %t", e.IsVerified(), err, joinProblems(e), tt.proven)
				}
				want := []string{"begin drain at n2", "end drain at n2"}
				if tt.proven && !slices.Equal(s.did, want) {
					t.Errorf("it did %q, want %q", s.did, want)
				}
			})
		})
	}
}

// A store that does not support restore is not asked to run it.
func TestOnlySupportedTasksArePlanned(t *testing.T) {
	c := fake.New(5)
	for _, tt := range []struct {
		name  string
		store harness.Target
		asked []string
		ok    bool
	}{
		{"all it can do", &fakeOperatorStore{}, nil, true},
		{"one that it can do", &fakeOperatorStore{}, []string{harness.TaskDrain}, true},
		{"one that it cannot do", &fakeOperatorStore{}, []string{harness.TaskRestore}, false},
		{"none at all", &fake.Store{}, nil, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := &Operator{Names: tt.asked}
			o.SetTarget(tt.store)
			if err := o.Check(c); (err == nil) != tt.ok {
				t.Fatalf("Check() = %v, want success: %t", err, tt.ok)
			}
			for _, f := range o.Plan(rand.New(rand.NewPCG(1, 1)), c.Nodes(), time.Minute) {
				if tt.ok && f.Name != harness.TaskDrain {
					t.Errorf("%s is planned, want only drains", f.Name)
				}
			}
		})
	}
}
