package scaffold

import (
	"cmp"
	"regexp"
)

const apiManual = "see docs/reference/API.md"

// keyRoute matches a route such as "GET /kv/{key}" in a README, also across the cells of a table.
var keyRoute = regexp.MustCompile("\\b(GET|PUT|POST|DELETE)[ `|*]+(/[\\w/.?=-]*)(?i:\\{key\\}|<key>|:key)[\\s`|*]")

// httpClientFields returns a description of an HTTP API for the user to correct. It has the routes
// that the README lists.
func (p *project) httpClientFields() []targetField {
	calls := map[string]string{}
	for _, m := range keyRoute.FindAllStringSubmatch(p.readFile("README.md"), -1) {
		if calls[m[1]] == "" && !internalWord.MatchString(m[2]) {
			calls[m[1]] = m[1] + " " + m[2] + "$key"
		}
	}

	return []targetField{
		statedField("protocol", "http", "or grpc; for other protocols see docs/guides/CLIENTS.md"),
		guessedField("api", "", "write your store's requests and answers below it; "+apiManual),
		statedField("  get", "", ""),
		statedField("    call", cmp.Or(calls["GET"], "GET /kv/$key"), ""),
		statedField("    value", "$body", "the whole answer; or a field of JSON, such as data.value"),
		statedField("  put", "", ""),
		statedField("    call", cmp.Or(calls["PUT"], calls["POST"], "PUT /kv/$key"), ""),
		statedField("    body", "$value", "plain text; or JSON, such as {value: $value}"),
		statedField("  delete", "", "remove it if the store has none"),
		statedField("    call", cmp.Or(calls["DELETE"], "DELETE /kv/$key"), ""),
	}
}
