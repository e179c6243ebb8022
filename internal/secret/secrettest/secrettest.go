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

func quoteWith(open, end, escapedEnd string) func(string) string {
	return func(s string) string { return open + strings.ReplaceAll(s, end, escapedEnd) + end }
}

func unchanged(s string) string { return s }

func backslashEscaper(special string) func(string) string {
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

func quoteLibpq(s string) string { return "'" + backslashEscaper(`\'`)(s) + "'" }

func quoteJSON(s string) string {
	text, _ := json.Marshal(s) // a string always has an encoding
	return string(text)
}

func escapeURL(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

func encodeBasicAuth(s string) string { return base64.StdEncoding.EncodeToString([]byte("app:" + s)) }

// ShellQuote quotes a word for a shell.
func ShellQuote(s string) string { return quoteWith("'", "'", `'\''`)(s) }

// A Syntax is a way to pass a secret.
type Syntax struct {
	Format           string // %s stands for the secret; in a command, "¦" separates the words
	UnsupportedChars string // characters that it cannot express
	quote            func(string) string
}

// Render returns the text with a secret in it.
func (s Syntax) Render(secret string) string { return fmt.Sprintf(s.Format, s.quote(secret)) }

// ValueSyntaxes are the syntaxes of a setting's value, or of one argument.
var ValueSyntaxes = []Syntax{
	{"postgres://app:%s@db:5432/x", "", escapeURL},
	{"mongodb://app:%s@a:1,b:2/x?w=1", "/", unchanged},
	{"jdbc:postgresql://db/x?user=app&password=%s&ssl=true", "&", unchanged},
	{"https://db/x?api_key=%s", "", url.QueryEscape},
	{"jdbc:sqlserver://db:1433;password=%s;user=app", "", quoteWith("{", "}", "}}")},
	{"Server=db;Password=%s;Uid=app", ";", unchanged},
	{"Password=%s;Data Source=db", ";", unchanged},
	{"Server=db; Password=%s; User Id=app", "", quoteWith(`"`, `"`, `""`)},
	{"Server=db;Password=%s", "", quoteWith("'", "'", "''")},
	{"DSN=db;PWD=%s;UID=app", "", quoteWith("{", "}", "}}")},
	{"host=db password=%s user=app", "", backslashEscaper(`\' `)},
	{"password = %s host=db", "", quoteLibpq},
	{"app:%s@tcp(db:3306)/x", "", unchanged},
	{"app:%s@/x", "", unchanged},
	{"X-Api-Key: %s", "", unchanged},
	{"Authorization: Basic %s", "", encodeBasicAuth},
	{`{"password": %s}`, "", quoteJSON},
	{"user: app\npassword: %s\nport: 1", "#", unchanged},
	{"db:\n  password: %s\n", "", quoteWith("'", "'", "''")},
	{"[client]\npassword=%s\nport=1", "", unchanged},
	{"<password>%s</password>", "", html.EscapeString},
}

// CommandSyntaxes are the syntaxes of commands.
var CommandSyntaxes = []Syntax{
	{"c¦--password¦%s¦-v", "", unchanged},
	{"c¦--api-token=%s", "", unchanged},
	{"env¦PGPASSWORD=%s¦psql¦-p¦5432", "", unchanged},
	{"mysqladmin¦-uapp¦-p%s¦ping", "", unchanged},
	{"/usr/bin/redis-cli¦-a¦%s¦ping", "", unchanged},
	{"mongosh¦-u¦app¦-p¦%s", "", unchanged},
	{"sqlcmd¦-Usa¦-P%s", "", unchanged},
	{"curl¦-su¦app:%s¦db", "", unchanged},
	{"sh¦-c¦MYSQL_PWD=%s mysql && mkdir -p /a", "", ShellQuote},
	{"bash¦-ec¦mariadb -p\"%s\" | grep a", "", backslashEscaper(`\"$`)},
	{"ssh¦db¦cqlsh -p %s", "", backslashEscaper(` ;&#?'"\{}()<>$!*|`)},
	{"sh¦-c¦psql %s", "", func(s string) string { return ShellQuote("host=db password=" + quoteLibpq(s)) }},
}

func nonASCIIEscaper(escape func(c rune) string) func(string) string {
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

var asciiJSON = nonASCIIEscaper(func(c rune) (out string) {
	for _, unit := range utf16.Encode([]rune{c}) {
		out += fmt.Sprintf(`\u%04X`, unit)
	}
	return out
})

// Encodings are the ways in which programs print a secret.
var Encodings = map[string]func(string) string{
	"plain": unchanged, "Go": strconv.Quote, "Go in ASCII": strconv.QuoteToASCII, "JSON": quoteJSON,
	"JSON in ASCII": func(s string) string { return asciiJSON(quoteJSON(s)) },
	"JSON in Go":    func(s string) string { return strconv.Quote(asciiJSON(quoteJSON(s))) },
	"Python":        quoteLibpq,
	"Python's bytes": func(s string) string {
		return nonASCIIEscaper(
			func(c rune) string { return `\x` + strings.ReplaceAll(fmt.Sprintf("% x", string(c)), " ", `\x`) })(
			quoteLibpq(s))
	},
	"URL query": url.QueryEscape, "URL path": url.PathEscape, "HTML": html.EscapeString,
	"URL in URL": func(s string) string { return escapeURL(escapeURL(s)) },
	"XML": func(s string) string {
		named := strings.NewReplacer("&", "&amp;", "<", "&lt;", `"`, "&quot;", "'", "&apos;")
		return nonASCIIEscaper(func(c rune) string { return fmt.Sprintf("&#x%X;", c) })(named.Replace(s))
	},
	"shell": ShellQuote, "Python's shlex": quoteWith("'", "'", `'"'"'`), "basic auth": encodeBasicAuth,
}
