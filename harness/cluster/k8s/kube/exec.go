package kube

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"

	"k8s.io/client-go/tools/remotecommand"
	"k8s.io/klog/v2"
	"k8s.io/streaming/pkg/httpstream"
)

// Exec starts a process in a container, and returns its standard input and output. If the process
// fails, Read returns why. It outlives ctx; Close ends its input and stops listening.
func (c *Client) Exec(ctx context.Context, pod, container string, command ...string,
) (io.ReadWriteCloser, error) {
	q := c.request(http.MethodPost, Pods).Name(pod).SubResource("exec").
		Param("container", container).
		Param("stdin", "true").Param("stdout", "true").Param("stderr", "true")
	for _, word := range command {
		q = q.Param("command", word)
	}
	// WebSocket first and SPDY for older servers, as in pkg/cmd/exec of kubectl.
	first, err := remotecommand.NewWebSocketExecutor(c.config, http.MethodGet, q.URL().String())
	if err != nil {
		return nil, err
	}
	second, err := remotecommand.NewSPDYExecutor(c.config, http.MethodPost, q.URL())
	if err != nil {
		return nil, err
	}
	either, err := remotecommand.NewFallbackExecutor(first, second, func(err error) bool {
		return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
	})
	if err != nil {
		return nil, err
	}
	stdin, w := io.Pipe()
	r, stdout := io.Pipe()
	// client-go would log each stream that we close as an error.
	ctx, cancel := context.WithCancel(klog.NewContext(context.WithoutCancel(ctx), klog.Logger{}))
	p := &process{PipeReader: r, PipeWriter: w, cancel: cancel}
	p.streams.Go(func() {
		var stderr head
		err := either.StreamWithContext(ctx,
			remotecommand.StreamOptions{Stdin: stdin, Stdout: lenient{stdout}, Stderr: &stderr})
		if err != nil {
			err = fmt.Errorf("%s in pod %s: %w %s", command[0], pod, err, stderr.text())
		}
		_ = stdout.CloseWithError(err)
		_ = w.Close()
	})
	return p, nil
}

// A process is the local end of an exec stream.
type process struct {
	*io.PipeReader
	*io.PipeWriter
	cancel  func()
	streams sync.WaitGroup
}

// Write never fails: when the process has ended, Read tells why.
func (p *process) Write(b []byte) (int, error) { return lenient{p.PipeWriter}.Write(b) }

func (p *process) Close() error {
	_, _ = p.PipeWriter.Close(), p.PipeReader.Close()
	p.cancel()
	p.streams.Wait()
	return nil
}

// lenient is a writer that ignores errors, such as that of a closed reader.
type lenient struct{ to io.Writer }

func (l lenient) Write(b []byte) (int, error) {
	_, _ = l.to.Write(b)
	return len(b), nil
}

// head keeps the first 4 KiB that are written to it.
type head struct {
	mu   sync.Mutex
	kept []byte
}

func (h *head) Write(b []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.kept = append(h.kept, b[:min(len(b), 4<<10-len(h.kept))]...)
	return len(b), nil
}

func (h *head) text() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return string(bytes.TrimSpace(h.kept))
}
