package main

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/grpc/test/bufconn"

	"cartwheel/store"
	"cartwheel/store/credentials"
	"cartwheel/store/credentials/certtest"
	"cartwheel/store/storepb"
)

// startWeb starts a single-node cluster, and returns its gRPC and HTTP addresses.
func startWeb(t *testing.T, args ...string) (address, web string) {
	t.Helper()
	address, web = freeAddress(t), freeAddress(t)
	start(t, nil, append(append(aloneAt(t, address, address), "--http-listen", web), args...)...)
	ready(t, address)
	return address, web
}

// An answer is a reply with its body read.
type answer struct {
	*http.Response
	body string
}

// ask sends a request. headers alternates names and values.
func ask(t *testing.T, method, url, body string, headers ...string) answer {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Add(headers[i], headers[i+1])
	}
	resp, err := http.DefaultTransport.RoundTrip(req) // follows no redirect
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer{resp, string(text)}
}

// want checks the status, and that the body contains some text.
func (a answer) want(t *testing.T, status int, text string) answer {
	t.Helper()
	if a.StatusCode != status || !strings.Contains(a.body, text) {
		t.Errorf("%s %.100s: got %d %.300q, want %d with %.100q", a.Request.Method, a.Request.URL,
			a.StatusCode, a.body, status, text)
	}
	return a
}

func zipped(t *testing.T, text string) string {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if _, err := io.WriteString(z, text); errors.Join(err, z.Close()) != nil {
		t.Fatal(err)
	}
	return b.String()
}

// endless is a body that never ends.
type endless struct{ read int }

func (e *endless) Read(p []byte) (int, error) {
	e.read += len(p)
	clear(p)
	return len(p), nil
}

func TestOnlyALimitedPartOfABodyIsRead(t *testing.T) {
	for _, c := range []struct {
		path           string
		length, others int64 // Content-Length, and bytes of other requests under way
		status, most   int
	}{
		{"/v1/put", 160e6, 0, 413, 0},
		{"/v1/put", -1, 0, 413, messageBytesMax + 1},
		{"/v1/keys/k", store.ValueSizeBytesMax + 1, 0, 413, 0},
		{"/v1/keys/k", -1, 0, 413, store.ValueSizeBytesMax + 1},
		{"/v1/keys/k", -1, bodiesBytesMax - 1000, 429, 64 << 10},
	} {
		var a api
		a.bodyBytes.Store(c.others)
		body, w := &endless{}, httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodPut, c.path, body)
		r.ContentLength = c.length
		a.ServeHTTP(w, r)
		if w.Code != c.status || body.read > c.most ||
			!strings.Contains(w.Body.String(), `"definite":"true"`) {
			t.Errorf("%+v: %d after %d bytes: %s", c, w.Code, body.read, w.Body)
		}
		if left := a.bodyBytes.Load(); left != c.others {
			t.Errorf("%+v: %d bytes still count", c, left)
		}
	}
}

// The answer comes before the body is sent, and a client that sends it anyway can finish.
func TestALargeBodyIsRefusedEarly(t *testing.T) {
	_, web := startWeb(t)
	conn := connectTo(t, web)
	const size = 32 << 20
	fmt.Fprintf(conn, "POST /v1/put HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n", size)
	if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil ||
		resp.StatusCode != http.StatusRequestEntityTooLarge {
		t.Fatalf("got %v, %v", resp, err)
	}
	if _, err := io.CopyN(conn, &endless{}, size); err != nil {
		t.Errorf("send the body: %v", err)
	}
	ask(t, "PUT", "http://"+web+"/v1/keys/k", zipped(t, strings.Repeat("x", 8<<20)),
		"Content-Encoding", "gzip").want(t, 413, "TOO_LARGE")
}

func connectTo(t *testing.T, address string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
	return conn
}

// served reports whether a request on a connection gets an answer. The connection stays open.
func served(conn net.Conn) bool {
	fmt.Fprint(conn, "HEAD /v1/keys/k HTTP/1.1\r\nHost: a\r\n\r\n")
	_, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: http.MethodHead})
	return err == nil
}

func TestHTTPConnectionsCountTowardTheLimitAndLeaveRoomForNodes(t *testing.T) {
	address, web := startWeb(t, "--connections-max", "20")
	var idle []net.Conn
	for range 30 {
		if conn := connectTo(t, web); served(conn) {
			idle = append(idle, conn)
		}
	}
	// 17 if the daemon has not yet noticed that the readiness check closed its connection
	if len(idle) != 18 && len(idle) != 17 {
		t.Fatalf("%d connections were served, want 18", len(idle))
	}
	ready(t, address)
	if !served(idle[0]) {
		t.Error("an open connection is not served")
	}
}

func TestConnectionsFitTheLimitOfOpenFiles(t *testing.T) {
	for files, want := range map[uint64][2]int{256: {128, 16}, 1 << 20: {4096, 256}} {
		s := settings{connectionsMax: 4096}
		s.fitConnections(files, slog.New(slog.DiscardHandler))
		if got := [2]int{s.connectionsMax, s.sideConnections}; got != want {
			t.Errorf("%d files: got %v, want %v", files, got, want)
		}
	}
}

func TestSilentConnectionsAreClosed(t *testing.T) {
	for name, c := range map[string]struct {
		sent, reply string
		after       time.Duration
	}{
		"nothing":     {"", "", headerTimeout},
		"idle":        {"GET / HTTP/1.1\r\nHost: a\r\n\r\n", "404", idleTimeout},
		"half a body": {"PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nx", "408", readTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, log := bufconn.Listen(1<<16), slog.New(slog.DiscardHandler)
			end := serveHTTP(limit(l, new(atomic.Int64), 1, log), nil, &api{}, 0, log)
			conn, err := l.Dial()
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			fmt.Fprint(conn, c.sent)
			reply, err := io.ReadAll(conn)
			if took := time.Since(began); err != nil || !strings.Contains(string(reply), c.reply) ||
				took < c.after || took > c.after+discardTimeout+time.Second {
				t.Errorf("%s: closed after %v with %q, %v; want %v", name, took, reply, err, c.after)
			}
			if err := end(); err != nil {
				t.Error(err)
			}
		})
	}
}

// overTLS gets a missing key over HTTPS. It trusts ca, and presents the certificate in own, if
// any.
func overTLS(t *testing.T, url, ca string, own credentials.Files) bool {
	t.Helper()
	pem, err := os.ReadFile(ca)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(pem)
	if own.Cert != "" {
		pair, err := tls.LoadX509KeyPair(own.Cert, own.Key)
		if err != nil {
			t.Fatal(err)
		}
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &pair, nil
		}
	}
	c := http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	resp, err := c.Get(url + "/v1/keys/k")
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusNotFound
}

func TestHTTPHasTheTLSOfTheOtherPorts(t *testing.T) {
	ours, other := certtest.New(t), certtest.New(t)
	shopper, stranger := ours.Write(t, t.TempDir(), "shopper"), other.Write(t, t.TempDir(), "shopper")
	for flag, want := range map[string]string{
		"--log-level=info":           "certificate true, none false, stranger false, plain false",
		"--tls-client-cert-optional": "certificate true, none true, stranger false, plain false",
		"--http-plaintext":           "certificate false, none false, stranger false, plain true",
	} {
		address, web, dir := freeAddress(t), freeAddress(t), t.TempDir()
		f := ours.Write(t, dir, "n1")
		start(t, nil, append(aloneAt(t, address, address), "--http-listen", web, flag,
			"--tls-cert", f.Cert, "--tls-key", f.Key, "--tls-ca", f.CA)...)
		ready(t, address, secured(t, shopper)...)
		got := fmt.Sprintf("certificate %t, none %t, stranger %t, plain %t",
			overTLS(t, "https://"+web, shopper.CA, shopper),
			overTLS(t, "https://"+web, shopper.CA, credentials.Files{}),
			overTLS(t, "https://"+web, shopper.CA, stranger),
			overTLS(t, "http://"+web, shopper.CA, shopper))
		if got != want {
			t.Errorf("%s: got %s, want %s", flag, got, want)
		}
		other.Write(t, dir, "n1")
		if flag != "--http-plaintext" && (!overTLS(t, "https://"+web, stranger.CA, stranger) ||
			overTLS(t, "https://"+web, stranger.CA, shopper)) {
			t.Errorf("%s: new certificates are not used", flag)
		}
	}
	s := settings{httpListen: "192.0.2.1:80", httpPlaintext: true}
	s.tls.files = shopper
	if err := errors.Join(s.checkAddresses()...); !strings.Contains(err.Error(), "has no TLS") {
		t.Errorf("no TLS for other machines: got %v", err)
	}
}

func TestConnectAndGRPCWebAreServed(t *testing.T) {
	_, web := startWeb(t)
	for name, option := range map[string]connect.ClientOption{
		"gzip": connect.WithSendGzip(), "JSON": connect.WithProtoJSON(), "web": connect.WithGRPCWeb(),
	} {
		c := connect.NewClient[storepb.PutRequest, storepb.PutReply](http.DefaultClient,
			"http://"+web+storepb.KV_Put_FullMethodName, option)
		_, err := c.CallUnary(t.Context(), connect.NewRequest(
			&storepb.PutRequest{Key: []byte(name), Value: []byte("milk")}))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		ask(t, "GET", "http://"+web+"/v1/keys/"+name, "").want(t, 200, "milk")
		_, err = c.CallUnary(t.Context(), connect.NewRequest(&storepb.PutRequest{}))
		if e, ok := errors.AsType[*connect.Error](err); !ok || len(e.Details()) != 1 ||
			e.Code() != connect.CodeInvalidArgument || e.Meta().Get("cartwheel-outcome") != "not-written" {
			t.Errorf("%s without a key: %v", name, err)
		}
	}
	ask(t, "POST", "http://"+web+storepb.Admin_Status_FullMethodName, "{}").want(t, 404, "Not Found")
}
