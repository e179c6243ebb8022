package scaffold

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
)

var (
	s3Image = regexp.MustCompile(`(^|/)(minio|garage|seaweedfs|rustfs|cloudserver|versitygw)([:@]|$)`)
	// s3Claim matches a sentence such as "Pail is a small, S3-compatible object store".
	s3Claim = regexp.MustCompile(`(?im)(\bis\s+an?|^(> )?[*_]*an?)\s+([\w,-]+\s+){0,5}?` +
		`\**S3[- ]compatible\**,?\s+([\w,-]+\s+){0,3}?(store|storage|server|gateway)\b( \w+){0,2}`)
	// s3Use matches such a sentence if the project only uses S3, as in "a backup tool for ...".
	s3Use = regexp.MustCompile(`(?is)\s(for|to|on|in|over|by|with|from|of|using|uses|that)\s.*S3|` +
		`\b(client|library|sdk|browser|required|needed|must)\b`)
)

const introductionMax = 3000 // characters at the top of a README that say what the project is

// s3Client returns the fields for the built-in S3 client, or nil unless the project plainly serves
// S3. Many other stores mention S3, or start one MinIO container for their backups.
func (p *project) s3Client(ctx context.Context) []field {
	var evidence, compose string
	claims := s3Claim.FindAllString(fmt.Sprintf("%.*s", introductionMax, p.read("README.md")), -1)
	if len(slices.DeleteFunc(claims, s3Use.MatchString)) > 0 {
		evidence = "README.md says that the store is S3-compatible"
	}
	for _, name := range p.named(composeName) {
		o, err := readOutline(ctx, filepath.Join(p.dir, name))
		if err != nil || o.Nodes < 2 || toolWord.MatchString(name) {
			continue
		}
		if compose = p.read(name); s3Image.MatchString(o.Image) {
			evidence = "the nodes in " + name + " serve S3"
		}
		break
	}
	if evidence == "" {
		return nil
	}
	return []field{
		stated("protocol", "s3", "the built-in client, because "+evidence),
		stated("settings", "", "of that client; it also takes bucket, region and tls"),
		s3Credential("user", "the access key ID", `ROOT_USER|ACCESS_KEY(?:_ID)?`, compose),
		s3Credential("password", "the secret key", `ROOT_PASSWORD|SECRET(?:_ACCESS)?_KEY`, compose),
		stated("  if-match", `["on", "off"]`, `put "off" first if puts do not support If-Match`),
		stated("  if-none-match", `["on", "off"]`, "likewise for If-None-Match"),
	}
}

// s3Credential returns a setting whose value is that of a variable in the text of a compose file.
// The default is MinIO's.
func s3Credential(setting, meaning, variables, compose string) field {
	assignment := regexp.MustCompile(
		`(?m)^[\s"'-]*[A-Z0-9]+_(?:` + variables + `)(?::\s+|=)["']?([^\s"'$]+)(["'\s]|$)`)
	if m := assignment.FindStringSubmatch(compose); m != nil {
		return stated("  "+setting, "["+scalar(m[1])+", ...]", meaning+", from the compose file")
	}
	return guessed("  "+setting, "[minioadmin, ...]", meaning)
}
