package secrettest

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"math/rand/v2"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf16"
)

// Marker occurs in every part of a generated secret, and in no other text.
const Marker = "Zq"

// New returns a secret: short words that contain [Marker], between characters that are special in
// some syntax. It has none of the characters in except.
func New(r *rand.Rand, except string) string {
	special := []rune(strings.Map(func(c rune) rune {
		if strings.ContainsRune(except, c) {
			return -1
		}
		return c
	}, " ;&,@/:#?'\"\\{}()<>%+$!*|ü世🛒"))
	var b strings.Builder
	for i := range 1 + r.IntN(3) {
		for range min(i, 1) * (1 + r.IntN(2)) {
			b.WriteRune(special[r.IntN(len(special))])
		}
		fmt.Fprintf(&b, "%s%d", Marker, 100+r.IntN(900))
	}
	return b.String()
}

func quoted(open, end, escapedEnd string) func(string) string {
	return func(s string) string { return open + strings.ReplaceAll(s, end, escapedEnd) + end }
}

func plain(s string) string { return s }

func backslashed(special string) func(string) string {
	return func(s string) (out string) {
		for _, c := range s {
			if strings.ContainsRune(special, c) {
				out += `\`
			}
			out += string(c)
		}
		return out
	}
}

func libpq(s string) string { return "'" + backslashed(`\'`)(s) + "'" }

func inJSON(s string) string {
	text, _ := json.Marshal(s) // a string always has an encoding
	return string(text)
}

func inURL(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

func basic(s string) string { return base64.StdEncoding.EncodeToString([]byte("app:" + s)) }

// Shell quotes a word for a shell.
func Shell(s string) string { return quoted("'", "'", `'\''`)(s) }

// A Syntax is a way to pass a secret.
type Syntax struct {
	Format string // %s stands for the secret; in a command, "¦" separates the words
	Except string // characters that it cannot express
	quote  func(string) string
}

// With returns the text with a secret in it.
func (s Syntax) With(secret string) string { return fmt.Sprintf(s.Format, s.quote(secret)) }

// Values are the syntaxes of a setting's value, or of one argument.
var Values = []Syntax{
	{"postgres://app:%s@db:5432/x", "", inURL},
	{"mongodb://app:%s@a:1,b:2/x?w=1", "/", plain},
	{"jdbc:postgresql://db/x?user=app&password=%s&ssl=true", "&", plain},
	{"https://db/x?api_key=%s", "", url.QueryEscape},
	{"jdbc:sqlserver://db:1433;password=%s;user=app", "", quoted("{", "}", "}}")},
	{"Server=db;Password=%s;Uid=app", ";", plain},
	{"Password=%s;Data Source=db", ";", plain},
	{"Server=db; Password=%s; User Id=app", "", quoted(`"`, `"`, `""`)},
	{"Server=db;Password=%s", "", quoted("'", "'", "''")},
	{"DSN=db;PWD=%s;UID=app", "", quoted("{", "}", "}}")},
	{"host=db password=%s user=app", "", backslashed(`\' `)},
	{"password = %s host=db", "", libpq},
	{"app:%s@tcp(db:3306)/x", "", plain},
	{"app:%s@/x", "", plain},
	{"X-Api-Key: %s", "", plain},
	{"Authorization: Basic %s", "", basic},
	{`{"password": %s}`, "", inJSON},
	{"user: app\npassword: %s\nport: 1", "#", plain},
	{"db:\n  password: %s\n", "", quoted("'", "'", "''")},
	{"[client]\npassword=%s\nport=1", "", plain},
	{"<password>%s</password>", "", html.EscapeString},
}

// Commands are the syntaxes of commands.
var Commands = []Syntax{
	{"c¦--password¦%s¦-v", "", plain},
	{"c¦--api-token=%s", "", plain},
	{"env¦PGPASSWORD=%s¦psql¦-p¦5432", "", plain},
	{"mysqladmin¦-uapp¦-p%s¦ping", "", plain},
	{"/usr/bin/redis-cli¦-a¦%s¦ping", "", plain},
	{"mongosh¦-u¦app¦-p¦%s", "", plain},
	{"sqlcmd¦-Usa¦-P%s", "", plain},
	{"curl¦-su¦app:%s¦db", "", plain},
	{"sh¦-c¦MYSQL_PWD=%s mysql && mkdir -p /a", "", Shell},
	{"bash¦-ec¦mariadb -p\"%s\" | grep a", "", backslashed(`\"$`)},
	{"ssh¦db¦cqlsh -p %s", "", backslashed(` ;&#?'"\{}()<>$!*|`)},
	{"sh¦-c¦psql %s", "", func(s string) string { return Shell("host=db password=" + libpq(s)) }},
}

func ascii(escape func(c rune) string) func(string) string {
	return func(s string) (out string) {
		for _, c := range s {
			if c < 0x80 {
				out += string(c)
			} else {
				out += escape(c)
			}
		}
		return out
	}
}

var asciiJSON = ascii(func(c rune) (out string) {
	for _, unit := range utf16.Encode([]rune{c}) {
		out += fmt.Sprintf(`\u%04X`, unit)
	}
	return out
})

// Encodings are the ways in which programs print a secret.
var Encodings = map[string]func(string) string{
	"plain": plain, "Go": strconv.Quote, "Go in ASCII": strconv.QuoteToASCII, "JSON": inJSON,
	"JSON in ASCII": func(s string) string { return asciiJSON(inJSON(s)) },
	"JSON in Go":    func(s string) string { return strconv.Quote(asciiJSON(inJSON(s))) },
	"Python":        libpq,
	"Python's bytes": func(s string) string {
		return ascii(func(c rune) string { return `\x` + strings.ReplaceAll(fmt.Sprintf("% x", string(c)), " ", `\x`) })(libpq(s))
	},
	"URL query": url.QueryEscape, "URL path": url.PathEscape, "HTML": html.EscapeString,
	"URL in URL": func(s string) string { return inURL(inURL(s)) },
	"XML": func(s string) string {
		named := strings.NewReplacer("&", "&amp;", "<", "&lt;", `"`, "&quot;", "'", "&apos;")
		return ascii(func(c rune) string { return fmt.Sprintf("&#x%X;", c) })(named.Replace(s))
	},
	"shell": Shell, "Python's shlex": quoted("'", "'", `'"'"'`), "basic auth": basic,
}
