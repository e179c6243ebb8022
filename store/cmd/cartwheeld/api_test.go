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

// startHTTPNode starts a single-node cluster, and returns its gRPC and HTTP addresses.
func startHTTPNode(t *testing.T, args ...string) (address, web string) {
	t.Helper()
	address, web = freeAddress(t), freeAddress(t)
	startDaemon(t, nil, append(append(singleNodeArgs(t, address, address), "--http-listen", web), args...)...)
	waitUntilReady(t, address)
	return address, web
}

// An httpResponse is a reply with its body read.
type httpResponse struct {
	*http.Response
	body string
}

// sendRequest sends a request. headers alternates names and values.
func sendRequest(t *testing.T, method, url, body string, headers ...string) httpResponse {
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
	return httpResponse{resp, string(text)}
}

// expect checks the status, and that the body contains some text.
func (h httpResponse) expect(t *testing.T, status int, text string) httpResponse {
	t.Helper()
	if h.StatusCode != status || !strings.Contains(h.body, text) {
		t.Errorf("%s %.100s: got %d %.300q, want %d with %.100q",
			h.Request.Method, h.Request.URL, h.StatusCode, h.body, status, text)
	}
	return h
}

func gzipText(t *testing.T, text string) string {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if _, err := io.WriteString(z, text); errors.Join(err, z.Close()) != nil {
		t.Fatal(err)
	}
	return b.String()
}

// endlessReader is a body that never ends.
type endlessReader struct{ read int }

func (e *endlessReader) Read(p []byte) (int, error) {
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
		{"/v1/keys/k", -1, inFlightBodyBytesMax - 1000, 429, 64 << 10},
	} {
		var a httpAPI
		a.inFlightBodyBytes.Store(c.others)
		body, w := &endlessReader{}, httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodPut, c.path, body)
		r.ContentLength = c.length
		a.ServeHTTP(w, r)
		if w.Code != c.status || body.read > c.most || !strings.Contains(w.Body.String(), `"definite":"true"`) {
			t.Errorf("%+v: %d after %d bytes: %s, want a definite %d after at most %d bytes",
				c, w.Code, body.read, w.Body, c.status, c.most)
		}
		if left := a.inFlightBodyBytes.Load(); left != c.others {
			t.Errorf("%+v: %d bytes still count; want %d", c, left, c.others)
		}
	}
}

// The answer comes before the body is sent, and a client that sends it anyway can finish.
func TestLargeBodyIsRefusedEarly(t *testing.T) {
	_, web := startHTTPNode(t)
	conn := connectTo(t, web)
	const size = 32 << 20
	fmt.Fprintf(conn, "POST /v1/put HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n", size)
	if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil ||
		resp.StatusCode != http.StatusRequestEntityTooLarge {
		t.Fatalf("got %v, %v; want status 413", resp, err)
	}
	if _, err := io.CopyN(conn, &endlessReader{}, size); err != nil {
		t.Errorf("send the body: %v", err)
	}
	sendRequest(t, "PUT", "http://"+web+"/v1/keys/k", gzipText(t, strings.Repeat("x", 8<<20)),
		"Content-Encoding", "gzip").expect(t, 413, "TOO_LARGE")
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

// isServed reports whether a request on a connection gets an answer. The connection stays open.
func isServed(conn net.Conn) bool {
	fmt.Fprint(conn, "HEAD /v1/keys/k HTTP/1.1\r\nHost: a\r\n\r\n")
	_, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: http.MethodHead})
	return err == nil
}

func TestHTTPConnectionsCountTowardTheLimitAndLeaveRoomForNodes(t *testing.T) {
	address, web := startHTTPNode(t, "--connections-max", "20")
	var idle []net.Conn
	for range 30 {
		if conn := connectTo(t, web); isServed(conn) {
			idle = append(idle, conn)
		}
	}

	// 17 if the daemon has not yet noticed that the readiness check closed its connection
	if len(idle) != 18 && len(idle) != 17 {
		t.Fatalf("%d connections were served, want 18", len(idle))
	}

	waitUntilReady(t, address)
	if !isServed(idle[0]) {
		t.Error("an open connection is not served")
	}
}

func TestConnectionsFitTheLimitOfOpenFiles(t *testing.T) {
	for files, want := range map[uint64][2]int{256: {128, 16}, 1 << 20: {4096, 256}} {
		s := settings{connectionsMax: 4096}
		s.fitConnectionLimits(files, slog.New(slog.DiscardHandler))
		if got := [2]int{s.connectionsMax, s.adminDebugConnLimit}; got != want {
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
			end := startHTTPServer(limitListener(l, new(atomic.Int64), 1, log), nil, &httpAPI{}, 0, log)
			conn, err := l.Dial()
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			fmt.Fprint(conn, c.sent)
			reply, err := io.ReadAll(conn)
			if took := time.Since(began); err != nil || !strings.Contains(string(reply), c.reply) ||
				took < c.after || took > c.after+bodyDiscardTimeout+time.Second {
				t.Errorf("%s: closed after %v with %q, %v; want %v", name, took, reply, err, c.after)
			}
			if err := end(); err != nil {
				t.Error(err)
			}
		})
	}
}

// getOverTLS gets a missing key over HTTPS. It trusts ca, and presents the certificate in own, if
// any.
func getOverTLS(t *testing.T, url, ca string, own credentials.Files) bool {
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
		startDaemon(t, nil, append(singleNodeArgs(t, address, address), "--http-listen", web, flag,
			"--tls-cert", f.Cert, "--tls-key", f.Key, "--tls-ca", f.CA,
			"--tls-peer-names", "n1", "--tls-admin-names", "ops")...)
		waitUntilReady(t, address, tlsDialOptions(t, shopper)...)

		got := fmt.Sprintf("certificate %t, none %t, stranger %t, plain %t",
			getOverTLS(t, "https://"+web, shopper.CA, shopper),
			getOverTLS(t, "https://"+web, shopper.CA, credentials.Files{}),
			getOverTLS(t, "https://"+web, shopper.CA, stranger),
			getOverTLS(t, "http://"+web, shopper.CA, shopper))
		if got != want {
			t.Errorf("%s: got %s, want %s", flag, got, want)
		}

		other.Write(t, dir, "n1")
		if flag != "--http-plaintext" && (!getOverTLS(t, "https://"+web, stranger.CA, stranger) ||
			getOverTLS(t, "https://"+web, stranger.CA, shopper)) {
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
	_, web := startHTTPNode(t)
	for name, option := range map[string]connect.ClientOption{
		"gzip": connect.WithSendGzip(), "JSON": connect.WithProtoJSON(), "web": connect.WithGRPCWeb(),
	} {
		c := connect.NewClient[storepb.PutRequest, storepb.PutReply](http.DefaultClient,
			"http://"+web+storepb.KV_Put_FullMethodName, option)
		_, err := c.CallUnary(t.Context(),
			connect.NewRequest(&storepb.PutRequest{Key: []byte(name), Value: []byte("milk")}))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		sendRequest(t, "GET", "http://"+web+"/v1/keys/"+name, "").expect(t, 200, "milk")
		_, err = c.CallUnary(t.Context(), connect.NewRequest(&storepb.PutRequest{}))
		if e, ok := errors.AsType[*connect.Error](err); !ok || len(e.Details()) != 1 ||
			e.Code() != connect.CodeInvalidArgument || e.Meta().Get("cartwheel-outcome") != "not-written" {
			t.Errorf("%s without a key: %v", name, err)
		}
	}
	sendRequest(t, "POST", "http://"+web+storepb.Admin_Status_FullMethodName, "{}").expect(t, 404, "Not Found")
}
