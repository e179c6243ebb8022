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
func (c *Client) Exec(ctx context.Context, pod, container string, command ...string) (io.ReadWriteCloser, error) {
	q := c.newRequest(http.MethodPost, Pods).Name(pod).SubResource("exec").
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
	s := &execStream{PipeReader: r, PipeWriter: w, cancel: cancel}
	s.streams.Go(func() {
		var stderr headBuffer
		err := either.StreamWithContext(ctx,
			remotecommand.StreamOptions{Stdin: stdin, Stdout: errorIgnoringWriter{stdout}, Stderr: &stderr})
		if err != nil {
			err = fmt.Errorf("%s in pod %s: %w %s", command[0], pod, err, stderr.text())
		}
		_ = stdout.CloseWithError(err)
		_ = w.Close()
	})
	return s, nil
}

// An execStream is the local end of an exec stream.
type execStream struct {
	*io.PipeReader
	*io.PipeWriter
	cancel  func()
	streams sync.WaitGroup
}

// Write never fails: when the process has ended, Read tells why.
func (s *execStream) Write(b []byte) (int, error) { return errorIgnoringWriter{s.PipeWriter}.Write(b) }

func (s *execStream) Close() error {
	_, _ = s.PipeWriter.Close(), s.PipeReader.Close()
	s.cancel()
	s.streams.Wait()
	return nil
}

// errorIgnoringWriter is a writer that ignores errors, such as that of a closed reader.
type errorIgnoringWriter struct{ to io.Writer }

func (w errorIgnoringWriter) Write(b []byte) (int, error) {
	_, _ = w.to.Write(b)
	return len(b), nil
}

// headBuffer keeps the first 4 KiB that are written to it.
type headBuffer struct {
	mu   sync.Mutex
	kept []byte
}

func (p *headBuffer) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kept = append(p.kept, b[:min(len(b), 4<<10-len(p.kept))]...)
	return len(b), nil
}

func (p *headBuffer) text() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return string(bytes.TrimSpace(p.kept))
}
