package scaffold

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	s3Image = regexp.MustCompile(`(^|/)(minio|garage|seaweedfs|rustfs|cloudserver|versitygw)([:@]|$)`)
	// servesS3Pattern matches a sentence such as "Pail is a small, S3-compatible object store".
	servesS3Pattern = regexp.MustCompile(`(?im)(\bis\s+an?|^(> )?[*_]*an?)\s+([\w,-]+\s+){0,5}?` +
		`\**S3[- ]compatible\**,?\s+([\w,-]+\s+){0,3}?(store|storage|server|gateway)\b( \w+){0,2}`)
	// usesS3Pattern matches such a sentence if the project only uses S3, as in "a backup tool for
	// ...".
	usesS3Pattern = regexp.MustCompile(`(?is)\s(for|to|on|in|over|by|with|from|of|using|uses|that)\s.*S3|` +
		`\b(client|library|sdk|browser|required|needed|must)\b`)
)

const readmeIntroMax = 3000 // characters at the top of a README that say what the project is

// s3ClientFields returns the fields for the built-in S3 client, or nil unless the project plainly
// serves S3. Many other stores mention S3, or start one MinIO container for their backups.
func (p *project) s3ClientFields(ctx context.Context) []targetField {
	var evidence, compose string
	var environment map[string]string
	claims := servesS3Pattern.FindAllString(fmt.Sprintf("%.*s", readmeIntroMax, p.readFile("README.md")), -1)
	if len(slices.DeleteFunc(claims, usesS3Pattern.MatchString)) > 0 {
		evidence = "README.md says that the store is S3-compatible"
	}

	for _, name := range p.filesMatching(composeName) {
		o, err := readComposeOutline(ctx, filepath.Join(p.dir, name))
		if err != nil || o.Nodes < 2 || toolWord.MatchString(name) {
			continue
		}
		compose, environment = p.readFile(name), o.Environment
		if s3Image.MatchString(o.Image) {
			evidence = "the nodes in " + name + " serve S3"
		}
		break
	}

	if evidence == "" {
		return nil
	}

	return []targetField{
		statedField("protocol", "s3", "the built-in client, because "+evidence),
		statedField("settings", "", "of that client; it also takes bucket, region and tls"),
		s3Credential("user", "the access key ID", `ROOT_USER|ACCESS_KEY(?:_ID)?`, environment, compose),
		s3Credential("password", "the secret key", `ROOT_PASSWORD|SECRET(?:_ACCESS)?_KEY`, environment, compose),
		statedField("  if-match", `["on", "off"]`, `put "off" first if puts do not support If-Match`),
		statedField("  if-none-match", `["on", "off"]`, "likewise for If-None-Match"),
	}
}

// s3Credential returns a setting whose value is that of a variable in the nodes' environment. A value
// that is not in the text of the compose file may be a real secret, and is not copied. The default is
// MinIO's.
func s3Credential(setting, meaning, suffixes string, environment map[string]string, compose string) targetField {
	wanted := regexp.MustCompile(`^[A-Z0-9]+_(` + suffixes + `)$`)

	for _, variable := range slices.Sorted(maps.Keys(environment)) {
		switch value := environment[variable]; {
		case value == "" || !wanted.MatchString(variable):
		case strings.Contains(compose, value):
			return statedField("  "+setting, "["+yamlScalar(value)+", ...]", meaning+", from the compose file")
		default:
			reference := "CARTWHEEL_SECRET_" + strings.ToUpper(setting)
			return guessedField("  "+setting, "['${"+reference+"}', ...]",
				meaning+": export "+reference+" with the value of the nodes' "+variable)
		}
	}
	return guessedField("  "+setting, "[minioadmin, ...]", meaning)
}

// usualS3Ports has the port of the S3 API for those stores of [s3Image] that listen on several.
var usualS3Ports = map[string]int{"minio": 9000, "rustfs": 9000, "garage": 3900, "seaweedfs": 8333}

var s3Service = regexp.MustCompile(`(?i)(^|[-_.])(s3|gateway)`)

// s3Port returns the field for the port of the S3 API, if a compose file suggests one. That port may
// belong to another service than the first node.
func (p *project) s3Port(o composeOutline) (port targetField, found bool) {
	services := slices.Sorted(maps.Keys(o.ServicePorts))
	if store := s3Image.FindStringSubmatch(o.Image); store != nil {
		usual := usualS3Ports[store[2]]
		hasUsualPort := func(service string) bool { return slices.Contains(o.ServicePorts[service], usual) }
		if slices.ContainsFunc(services, hasUsualPort) {
			return statedField("port", strconv.Itoa(usual), "the port on which "+store[2]+" serves S3"), true
		}
	}

	for _, name := range services {
		if s3Service.MatchString(name) && len(o.ServicePorts[name]) > 0 {
			port, _ = p.chooseClientPort(o.ServicePorts[name], "the service "+name)
			return port, true
		}
	}
	return port, false
}
