// Package secret keeps passwords, tokens and keys out of what a run prints and stores.
//
// It finds secrets in settings and commands by their names and by the syntax around them. There it
// replaces each by a reference to an environment variable, ${CARTWHEEL_SECRET_NAME}, so that the
// run can be repeated. If the end of a secret is ambiguous, the longer reading is taken: resolving
// the reference restores the text either way.
//
// In free text, such as errors and logs, it replaces known secrets by "***", also where a program
// has escaped, unquoted or encoded them. It also replaces unknown ones that have the syntax of a
// secret. Mask a text where it enters the run, before shortening it or joining its lines: a secret
// that was cut in two is not recognized.
//
// A [Set] is filled before a run. After that it is safe for concurrent use.
//
// # What counts as a secret
//
//   - A value whose name is like "password", "secret", "token", "auth", "key" or "api_key". It may
//     be a setting, a flag, a variable, a header, or a field in JSON, YAML, XML or INI text.
//   - The value after any word that contains "auth" or "pass", as in "CONFIG SET primaryauth
//     SECRET", and ">SECRET" in a Redis ACL. Ordinary words, numbers and paths are left alone,
//     except in a command after a word such as "AUTH", "primaryauth" or --pass.
//   - A password in a URL, or in a connection string of ADO.NET, ODBC, JDBC, libpq or Go's MySQL
//     driver.
//   - A password after the short flag of a common tool, such as "mysql -pSECRET", "redis-cli -a",
//     "cqlsh -p", "garage -s", "swift -K", "influx -t" or "curl -u", and the secret key in "mc
//     alias set", "garage key import" or "aws configure set". The tool may be inside "sh -c '...'".
//
// In errors, in the output of commands and fault scripts, and in the logs of clients and nodes,
// these texts become "***":
//
//   - Each of the secrets above that has three or more characters, also where it is encoded or
//     escaped.
//   - The value of each environment variable that is named like a secret, such as "ADMIN_TOKEN",
//     unless the value is a short lower-case word or has fewer than six characters.
//   - Any other text in one of the forms above, such as "Authorization: Bearer ..." in the trace of
//     "sh -x". In output, a plain "key" is taken for a key of the store's data.
package secret
