package scaffold

import (
	"strings"
	"testing"

	"cartwheel/harness/target/thirdparty"
)

func TestOnlyAProjectThatServesS3GetsTheBuiltInClient(t *testing.T) {
	const cluster = `services:
  node:
    image: quay.io/minio/minio:latest
    scale: 4
    expose: [9000]
    environment:
      - MINIO_ROOT_USER=tester
      - MINIO_ROOT_PASSWORD=not-a-secret
`

	const backups = "services: {db: {image: kv, scale: 3, expose: [80]}, s3: {image: minio/minio}}"
	for _, c := range []struct{ file, text, user string }{
		{"compose.yaml", cluster, "tester"},
		{"bench/compose.yaml", cluster, ""},
		{"compose.yaml", backups, ""},
		{"README.md", "Pail is a small, S3-compatible\ndistributed object store for homes.", "minioadmin"},
		{"README.md", "# Pail\n\nAn S3 compatible server.", "minioadmin"},
		{"README.md", "Pail is a database on S3-compatible storage.", ""},
		{"README.md", "Pail is an S3-compatible storage client.", ""},
		{"README.md", "Backups go to an S3-compatible store.", ""},
		{"README.md", "Requirements:\n\n* An S3-compatible store", ""},
	} {
		r, _ := writeScaffoldWith(t, Options{}, newRepository(t, files{c.file: c.text}), "")
		if text := readFileOrEmpty(r.Target); strings.Contains(text, "protocol: s3") != (c.user != "") {
			t.Errorf("%q: want the S3 client only with a user, got:\n%s", c.text, text)
		}
		if c.user == "" {
			continue
		}
		s, err := readFilledIn(t, r)
		if user := thirdparty.DefaultSettings(s.Settings)["user"]; err != nil || user != c.user {
			t.Errorf("%q: got the user %q, %v; want %q", c.text, user, err, c.user)
		}
	}
}

func TestS3CredentialFollowsTheVariablesOfCompose(t *testing.T) {
	for value, want := range map[string]string{
		"${PAIL_UNSET:-made-up}":              "[made-up, ...]",
		"${PAIL_UNSET-made-up}":               "[made-up, ...]",
		"${PAIL_UNSET:-${PAIL_NONE:-nested}}": "[nested, ...]",
		"${PAIL_KEY:-made-up}":                "['${CARTWHEEL_SECRET_PASSWORD}', ...]",
		"${PAIL_UNSET}":                       "[minioadmin, ...]",
	} {
		r, _ := writeScaffoldWith(t, Options{}, newRepository(t, files{
			"compose.yaml": "services: {db: {image: rustfs, scale: 4, environment: {RUSTFS_SECRET_KEY: '" +
				value + "'}}}",
			".env": "PAIL_KEY=private",
		}), "")
		if got := readFileOrEmpty(r.Target); !strings.Contains(got, "password: "+want) {
			t.Errorf("%s: want the password %s, got:\n%s", value, want, got)
		}
	}
}

func TestS3PortMayBelongToAnyService(t *testing.T) {
	for service, want := range map[string]string{
		"s3: {image: seaweedfs, expose: [9327, 8333]}": "8333",
		"front: {image: seaweedfs, expose: [8333]}":    "8333",
		"s3-api: {image: seaweedfs, expose: [7000]}":   "7000",
	} {
		r, _ := writeScaffoldWith(t, Options{}, newRepository(t, files{
			"compose.yaml": "services: {filer: {image: seaweedfs, expose: [8888, 18888]}, " + service + "}",
		}), "")
		if got := readFileOrEmpty(r.Target); !strings.Contains(got, "\nport: "+want+" ") {
			t.Errorf("%s: want the port %s, got:\n%s", service, want, got)
		}
	}
}
