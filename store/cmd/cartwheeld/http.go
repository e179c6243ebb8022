package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	stdlog "log"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

// Limits of every HTTP port, so that no client keeps a connection or memory for ever.
const (
	headerBytesMax = 64 << 10
	headerTimeout  = 10 * time.Second // also for the TLS handshake
	readTimeout    = 30 * time.Second // for a whole request
	writeTimeout   = 2 * time.Minute  // from the request's header to the end of the reply
	idleTimeout    = time.Minute      // between two requests
)

// startHTTPServer serves until end is called, which gives running requests some time to end. With
// secure, it serves TLS only.
//
// It speaks HTTP/1 only: with one request on a connection at a time, the limit of connections also
// limits requests.
func startHTTPServer(
	listener net.Listener, secure *tls.Config, handler http.Handler, timeout time.Duration, log *slog.Logger,
) (end func() error) {
	if secure != nil {
		listener = tls.NewListener(listener, secure)
	}

	server := &http.Server{
		Handler:           handler,
		MaxHeaderBytes:    headerBytesMax,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		ErrorLog:          stdlog.New(&httpErrorLog{log: log}, "", 0),
	}

	var running sync.WaitGroup
	var serveErr error
	running.Go(func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			serveErr = fmt.Errorf("serve %s: %w", listener.Addr(), err)
		}
	})

	return func() error {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		err := server.Shutdown(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			err = server.Close()
		}
		running.Wait()
		return errors.Join(err, serveErr)
	}
}

// An httpErrorLog logs the errors of an HTTP server, such as failed handshakes. Clients cause most
// of them, so it logs one a second at most.
type httpErrorLog struct {
	log  *slog.Logger
	rate oncePerSecond
}

func (l *httpErrorLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	// EOF: somebody only tested whether the port is open
	if !strings.HasSuffix(text, ": EOF") && l.rate.allow() {
		l.log.Warn("serving HTTP failed", "err", text)
	}
	return len(line), nil
}
