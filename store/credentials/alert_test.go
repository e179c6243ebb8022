package credentials_test

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"cartwheel/store/credentials"
	"cartwheel/store/credentials/certtest"
)

// The server has refused the client and closed the connection before the client writes.
func TestWriteAfterRejectionReturnsTheTLSAlert(t *testing.T) {
	files := certtest.New(t).Write(t, t.TempDir(), "n1")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	closed := make(chan error, 2)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			closed <- err
			return
		}
		// ServerHandshake closes the connection when it fails.
		if _, _, err = open(t, files).Server(false).ServerHandshake(conn); err == nil {
			closed <- errors.New("the client was let in")
		}
		closed <- nil
	}()

	raw, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()

	conn, _, err := open(t, credentials.Files{CA: files.CA}).Client().ClientHandshake(t.Context(),
		l.Addr().String(), raw)
	if err != nil {
		t.Fatal(err)
	}
	if err := <-closed; err != nil {
		t.Fatal(err)
	}

	// the first write may still find room in the buffers of the kernel
	for deadline := time.Now().Add(30 * time.Second); err == nil && time.Now().Before(deadline); {
		_, err = conn.Write([]byte("hello"))
	}
	if err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("got %v, want the alert that a certificate is required", err)
	}
}
