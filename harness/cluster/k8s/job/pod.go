package job

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"cartwheel/harness/cluster/k8s/kube"
)

// Limits for reading the log of a pod.
const (
	logBytesMax    = 16 << 20
	logReadTimeout = 30 * time.Second
)

// collectResultAndDeletePod reads the result of a pod that has succeeded. It then deletes the pod
// to keep pod lists short; the Job still records its index as complete.
func (w *jobWatcher) collectResultAndDeletePod(ctx context.Context, p corev1.Pod) error {
	if reason, message := podProblem(p.Status); reason != "" {
		w.reportOnce(reason, fmt.Sprintf("pod %s: %s: %s", p.Name, reason, lastLine([]byte(message))))
	}
	if p.Status.Phase != corev1.PodSucceeded || p.DeletionTimestamp != nil {
		return nil
	}

	log, err := w.readLog(ctx, p.Name)
	if apierrors.IsForbidden(err) || ctx.Err() != nil {
		return err
	}
	if err != nil { // its machine may be gone; do not block the other pods
		w.reportOnce("no log", err.Error())
		return nil
	}
	if err := w.Keep(lastLine(log)); err != nil {
		return fmt.Errorf("pod %s: %w", p.Name, err)
	}
	return asOutage(w.client.Delete(ctx, kube.Pods, p.Name))
}

func (w *jobWatcher) readLog(ctx context.Context, pod string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, logReadTimeout)
	defer cancel()
	stream, err := w.client.Logs(ctx, pod, kube.LogOptions{Container: containerName})
	if err != nil {
		return nil, err
	}
	log, err := io.ReadAll(io.LimitReader(stream, logBytesMax))
	return log, errors.Join(err, stream.Close())
}

func lastLine(log []byte) []byte {
	log = bytes.TrimSpace(log)
	return log[bytes.LastIndexByte(log, '\n')+1:]
}

// podProblem returns why a pod does not start or has failed. The reason is empty for a healthy pod.
func podProblem(s corev1.PodStatus) (reason, message string) {
	for _, c := range s.ContainerStatuses {
		if w := c.State.Waiting; w != nil && w.Message != "" {
			return w.Reason, w.Message
		}
		if t := c.State.Terminated; t != nil && t.ExitCode != 0 {
			return fmt.Sprintf("%s, exit code %d", t.Reason, t.ExitCode), t.Message
		}
	}

	for _, c := range s.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Reason, c.Message
		}
	}
	return s.Reason, s.Message
}
