//go:build !nodrivers

package target

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/thirdparty"
)

func TestNoClientFollowsARedirect(t *testing.T) {
	for _, name := range []string{"alternator", "etcd", "k2v", "riak", "swift", "weaviate"} {
		for _, status := range []int{301, 302, 303, 307, 308} {
			t.Run(fmt.Sprint(name, status), func(t *testing.T) {
				other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
					t.Error("another server got the request")
				}))
				defer other.Close()

				node := httptest.NewServer(http.RedirectHandler(other.URL, status))
				defer node.Close()

				for _, settings := range []map[string]string{{"user": "u", "password": "p"}, {"token": "t"}} {
					c, err := builtinProtocols()[name].Open(t.Context(), thirdparty.Hello{
						Address: node.Listener.Addr().String(), Workload: "register", Settings: settings,
					})
					if err != nil {
						t.Fatal(err)
					}
					_, get := c.Get(t.Context(), "k", harness.ReadOptions{})
					_, put := c.Put(t.Context(), "k", "v", nil, harness.WriteOptions{})
					if err := c.Close(); get == nil || put == nil || err != nil {
						t.Errorf("%v: get: %v, put: %v, close: %v; want only get and put to fail",
							settings, get, put, err)
					}
				}
			})
		}
	}
}

// Cassandra answers plain text on a port with TLS by an alert, where Go's servers hang up.
func TestAlertShowsThatTheNodeExpectsTLS(t *testing.T) {
	node := httptest.NewUnstartedServer(http.NotFoundHandler())
	node.Config.ErrorLog = log.New(io.Discard, "", 0)
	node.Listener = alertingListener{node.Listener}
	node.StartTLS()
	defer node.Close()

	address := node.Listener.Addr().String()
	for _, name := range []string{"alternator", "cql", "etcd", "redis", "riak", "swift", "weaviate"} {
		c, err := builtinProtocols()[name].Open(t.Context(), thirdparty.Hello{Address: address, Workload: "register"})
		if err == nil {
			_, err = c.Get(t.Context(), "k", harness.ReadOptions{})
			_ = c.Close()
		}
		err = login.Login{}.Diagnose(t.Context(), address, err)
		if !errors.Is(err, harness.ErrLogin) {
			t.Errorf("%s: %v, want ErrLogin", name, err)
		}
	}
}

type alertingListener struct{ net.Listener }

func (l alertingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return &alertingConn{Conn: conn}, err
}

type alertingConn struct {
	net.Conn
	begun bool
}

func (c *alertingConn) Read(p []byte) (int, error) {
	const handshake, alert = 22, 21 // RFC 8446, section 5.1
	n, err := c.Conn.Read(p)
	if !c.begun && n > 0 && p[0] != handshake {
		_, _ = c.Write([]byte{alert, 3, 3, 0, 2, 2, 10}) // fatal, unexpected message
		return 0, io.EOF
	}
	c.begun = true
	return n, err
}
