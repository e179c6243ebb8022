package rpc

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"cartwheel/internal/testmark"
	"cartwheel/store"
	"cartwheel/store/credentials"
	"cartwheel/store/credentials/certtest"
)

// serveHealth serves gRPC's health service on loopback and returns its address.
func serveHealth(t *testing.T, o ...grpc.ServerOption) string {
	t.Helper()
	s := grpc.NewServer(append(ServerOptions(), o...)...)
	grpc_health_v1.RegisterHealthServer(s, health.NewServer())
	l := listen(t)
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	return l.Addr().String()
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// checkHealth calls the server at the other end.
func checkHealth(t *testing.T, conn *grpc.ClientConn) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	_, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
	return err
}

// startSlowProxy starts a proxy to the address that simulates a long round trip. It also adds the
// delay of the TCP handshake, which is instant on loopback.
func startSlowProxy(t *testing.T, address string, roundTrip time.Duration) string {
	t.Helper()
	l := listen(t)
	relay := func(to, from net.Conn, late time.Duration) {
		defer func() { _ = to.Close() }()
		for buffer := make([]byte, 64<<10); ; {
			n, err := from.Read(buffer)
			time.Sleep(late)
			late = roundTrip / 2
			if _, failed := to.Write(buffer[:n]); err != nil || failed != nil {
				return
			}
		}
	}

	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			beyond, err := net.Dial("tcp", address)
			if err != nil {
				_ = near.Close()
				continue
			}
			go relay(beyond, near, roundTrip+roundTrip/2)
			go relay(near, beyond, roundTrip/2)
		}
	}()
	return l.Addr().String()
}

func TestTLSConnectsOverALongLink(t *testing.T) {
	testmark.Slow(t)
	source, err := credentials.Open(certtest.New(t).Write(t, t.TempDir(), "n1"), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}

	address := serveHealth(t, grpc.Creds(source.Server(false)))
	for _, roundTrip := range []time.Duration{170 * time.Millisecond, 400 * time.Millisecond} {
		conn, err := Dial(startSlowProxy(t, address, roundTrip), grpc.WithTransportCredentials(source.Client()))
		if err != nil {
			t.Fatal(err)
		}
		if err := checkHealth(t, conn); err != nil {
			t.Errorf("a round trip of %v: %v", roundTrip, err)
		}
		_ = conn.Close()
	}
}

func TestAddressesMayHaveAZone(t *testing.T) {
	conn, err := Dial("[fe80::1%eth0]:7070", grpc.WithContextDialer(
		func(_ context.Context, address string) (net.Conn, error) { return nil, errors.New(address) }))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := checkHealth(t, conn); !strings.Contains(err.Error(), " [fe80::1%eth0]:7070") {
		t.Errorf("got %v, want the address to be dialled", err)
	}
}

// TestHelperDials is the child process of TestOnlyClientsFollowAProxy. A new process is needed
// because Go reads HTTPS_PROXY only once.
func TestHelperDials(t *testing.T) {
	address := os.Getenv("CARTWHEEL_TEST_DIAL")
	if address == "" {
		t.Skip("runs as a child of TestOnlyClientsFollowAProxy")
	}

	for who, dial := range map[string]func() (*grpc.ClientConn, error){
		"node":   func() (*grpc.ClientConn, error) { return Dial(address) },
		"client": func() (*grpc.ClientConn, error) { return DialFromOutside(address) },
		"client without a proxy": func() (*grpc.ClientConn, error) {
			return DialFromOutside(address, grpc.WithNoProxy())
		},
	} {
		conn, err := dial()
		if err != nil {
			t.Fatal(err)
		}
		err = checkHealth(t, conn)
		if refused := err != nil && strings.Contains(err.Error(), "407"); refused != (who == "client") {
			t.Errorf("%s: got %v; the proxy refuses with 407", who, err)
		}
		_ = conn.Close()
	}
}

func TestOnlyClientsFollowAProxy(t *testing.T) {
	proxy := listen(t)
	go func() {
		for {
			conn, err := proxy.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Read(make([]byte, 4096))
			_, _ = io.WriteString(conn, "HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")
			_ = conn.Close()
		}
	}()

	_, port, err := net.SplitHostPort(serveHealth(t))
	if err != nil {
		t.Fatal(err)
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestHelperDials$")

	// Go bypasses the proxy for 127.0.0.1 but not for 0.0.0.0, which also means this machine (see
	// net.Dial).
	child.Env = append(os.Environ(), "CARTWHEEL_TEST_DIAL=0.0.0.0:"+port,
		"NO_PROXY=", "no_proxy=", "HTTPS_PROXY=http://"+proxy.Addr().String())
	if said, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, said)
	}
}

// gRPC sends the request's header before it finds that the request is too large.
func TestOversizedRequestFailsDefinitely(t *testing.T) {
	conn, err := Dial(serveHealth(t))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, err = grpc_health_v1.NewHealthClient(conn).Check(t.Context(),
		&grpc_health_v1.HealthCheckRequest{Service: strings.Repeat("x", MessageSizeBytesMax)})
	if err = Decode(err); !errors.Is(err, store.ErrTooLarge) || !store.Definite(err) {
		t.Errorf("got %v, want it too large and definite", err)
	}
}
