package k8s

//cartwheel:test slow

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestDeletionExplainsNoEarlierExit(t *testing.T) {
	own := corev1.Pod{UID: "a"}
	for name, next := range map[string]metav1.ObjectMeta{
		"terminating": {UID: "a", DeletionTimestamp: new(metav1.Now())},
		"gone":        {},
		"replaced":    {UID: "b"},
	} {
		for running, want := range map[bool]string{true: "c1", false: ""} {
			n := &node{process: processIdentity{container: "c1"}}
			n.podNetwork.Store(&podNetwork{uid: "a"})
			n.recordContainerEnd(own, running)
			n.recordContainerEnd(corev1.Pod{ObjectMeta: next}, false)
			if n.lastDeletedContainer != want {
				t.Errorf("running %t, then %s: deleted %q, want %q", running, name, n.lastDeletedContainer, want)
			}
		}
	}
}

func TestOnlyAnEvictionByTheKubeletExplainsAnEarlierExit(t *testing.T) {
	for reason, want := range map[string]string{
		corev1.PodReasonTerminationByKubelet: "c1", "EvictionByEvictionAPI": "",
	} {
		pod := corev1.Pod{UID: "a"}
		n := &node{process: processIdentity{container: "c1"}}
		n.podNetwork.Store(&podNetwork{uid: "a"})
		n.recordContainerEnd(pod, false)
		pod.Status.Conditions = []corev1.PodCondition{
			{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: reason},
		}
		if n.recordContainerEnd(pod, false); n.lastDeletedContainer != want {
			t.Errorf("%s: deleted %q, want %q", reason, n.lastDeletedContainer, want)
		}
	}
}
