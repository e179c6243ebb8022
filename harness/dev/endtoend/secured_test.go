package endtoend

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"cartwheel/internal/testmark"
)

// Clients need TLS and a login. The set-up uses a second port, within the container.
const securedEtcd = `name: secured
promises: linearizable
nodes: 1
packages: [etcd-server, etcd-client]
protocol: etcd
port: 2379
files: {/etc/node.pem: %q, /etc/node.key: %q}
command:
  - etcd
  - --data-dir=/data/etcd
  - --listen-client-urls=https://0.0.0.0:2379,http://127.0.0.1:2378
  - --advertise-client-urls=https://{{.Address}}:2379
  - --cert-file=/etc/node.pem
  - --key-file=/etc/node.key
once:
  - etcdctl --endpoints=127.0.0.1:2378 user add root:open-sesame
  - etcdctl --endpoints=127.0.0.1:2378 auth enable
`

func TestSecuredEtcd(t *testing.T) {
	testmark.Slow(t)
	p := newProject(t, nil)
	certified := httptest.NewTLSServer(nil) // for example.com
	certified.Close()
	key, err := x509.MarshalPKCS8PrivateKey(certified.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certified.Certificate().Raw})
	p.write("ca.pem", string(cert))
	p.write("etcd.yaml", fmt.Sprintf(securedEtcd, cert,
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	const test = "test --target etcd.yaml --nemesis kill=all --time 4s --rate 40 --seed 1 " +
		fastFaults + " --set ca-file=ca.pem,server-name=example.com,user=root,password="
	if out := p.expect(valid, test+"open-sesame"); strings.Contains(out, "open-sesame") {
		t.Errorf("the password was printed:\n%s", out)
	}
	p.expect(unknown, test+"not-the-one", "authentication failed", "Check the settings user")
}
