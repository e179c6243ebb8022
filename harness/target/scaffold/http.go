package scaffold

import (
	"cmp"
	"regexp"
	"strings"
)

const apiManual = "see docs/reference/API.md"

// keyRoute matches a route such as "GET /kv/{key}" in a README, also across the cells of a table.
var keyRoute = regexp.MustCompile("\\b(GET|PUT|POST|DELETE)[ `|*]+(/[\\w/.?=-]*)(?i:\\{key\\}|<key>|:key)[\\s`|*]")

// jsonValueExample matches the body of a curl command that sends a value in JSON.
var jsonValueExample = regexp.MustCompile(`\s(?:-d|--data(?:-raw)?|--json) +['"]\{[^{}]*?\\?"((?i:v|val|value|data))\\?" *:`)

// httpClientFields returns a description of an HTTP API for the user to correct. It has the routes
// that the README lists.
func (p *project) httpClientFields() []targetField {
	calls := map[string]string{}
	for _, m := range keyRoute.FindAllStringSubmatch(p.readFile("README.md"), -1) {
		if calls[m[1]] == "" && !internalWord.MatchString(m[2]) {
			calls[m[1]] = m[1] + " " + m[2] + "$key"
		}
	}

	// If the README lists only one of get and put, the other probably has the same path.
	_, route, _ := strings.Cut(cmp.Or(calls["GET"], calls["PUT"], calls["POST"]), " ")
	call := func(method, listed string) targetField {
		if route == "" {
			return unfilledField("    call", "the request, such as "+method+" /kv/$key; "+apiManual)
		}
		return statedField("    call", cmp.Or(listed, method+" "+route), "")
	}

	api := statedField("api", "", "")
	if route != "" {
		api = guessedField("api", "", "from the routes in README.md; "+apiManual)
	}

	value := statedField("    value", "$body", "the whole answer; or a field of JSON, such as data.value")
	body := statedField("    body", "$value", "plain text; or JSON, such as {value: $value}")
	if m := jsonValueExample.FindStringSubmatch(p.readFile("README.md")); m != nil {
		value = guessedField(value.name, m[1], "a field of JSON, as in a put; or $body for the whole answer")
		body = statedField(body.name, "{"+m[1]+": $value}", "as in the README's example")
	}

	fields := []targetField{
		statedField("protocol", "http", "or grpc or redis; for other protocols see docs/guides/YOUR-STORE.md"),
		api,
		statedField("  get", "", ""),
		call("GET", calls["GET"]),
		value,
		statedField("    # siblings", "versions", "the list of concurrent versions, if the store keeps them"),
		statedField("    # context", "context", "their context, which a put must then send as $context"),
		statedField("  put", "", ""),
		call("PUT", cmp.Or(calls["PUT"], calls["POST"])),
		body,
	}
	if calls["DELETE"] == "" {
		example := "{call: DELETE " + cmp.Or(route, "/kv/$key") + "}"
		return append(fields, statedField("  # delete", example, "if the store has one"))
	}
	return append(fields, statedField("  delete", "", ""), call("DELETE", calls["DELETE"]))
}
