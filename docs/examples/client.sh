#!/bin/sh
# A client for cartwheel, of a store that speaks HTTP: GET, PUT and DELETE of /kv/KEY.
# It needs curl and jq: values are any text, and the shell alone cannot read JSON right.
# Each operation starts some processes, so it does a hundred a second, not thousands.
#
# Copy it, change what it says to the store, and try it:
#     cartwheel client check ./client.sh --at n1=127.0.0.1:8001

content=$(mktemp) || exit 1
trap 'rm -f "$content"' EXIT

tell() { # kind, reason
	jq -nc --arg kind "$1" --arg error "$2" '{$kind, $error}'
}

send() { # method, further arguments of curl; sets status, returns curl's exit code
	method=$1
	shift
	status=$(curl -s --noproxy '*' -m 2.5 -X "$method" -o "$content" -w '%{http_code}' "$@" "$url")
}

read -r hello
address=$(printf '%s' "$hello" | jq -r .address)
# Add the other functions below that your store has: runs then check more.
echo '{"protocol":1,"can":["get","put","delete"]}'

# shellcheck disable=SC2154 # the eval sets key, ttl, limit and after
while read -r op; do
	: >"$content"
	eval "$(printf '%s' "$op" | jq -r '@sh "f=\(.f) key=\(.key | @uri) ttl=\(.ttl)",
		@sh "limit=\(.limit) after=\(.after | @uri) names=\(.names // [] | join(","))"')"
	url=http://$address/kv/$key
	case $f${names:+:row} in
	get-local) f=get url="$url?local=true" ;; # this node's own copy, without any repair
	put-ttl) f=put url="$url?ttl=$ttl" ;;     # in seconds
	# Rows are JSON objects. A patch changes only its own fields, and null removes one.
	put-fields) url=http://$address/rows/$key ;;
	get-fields:row) url="http://$address/rows/$key?names=$names" ;;
	get-local:row) f=get-fields url="http://$address/rows/$key?names=$names&local=true" ;;
	owners) url=http://$address/owners/$key ;;
	scan) url="http://$address/keys?prefix=$key&limit=$limit&after=$after" ;;
	esac
	case $f in
	get | get-fields | owners | scan) send GET ;;
	put-fields) send PATCH --data-binary "$(printf '%s' "$op" | jq -c .fields)" ;;
	put) printf '%s' "$op" | jq -j .value >"$content" && send PUT --data-binary "@$content" ;;
	delete) send DELETE ;;
	*) tell fail "this client does no $f" && continue ;;
	esac
	trouble=$?
	case $trouble:$f:$status in
	7:*) tell fail "no connection" ;;             # nothing was sent, so nothing was done
	0:get:200) jq -Rsc '{kind: "ok", siblings: [{value: .}]}' "$content" ;;
	0:get-fields:200) jq -c '{kind: "ok", fields: .}' "$content" ;;
	0:owners:200 | 0:scan:200) jq -c '{kind: "ok", owners, keys, next}' "$content" ;;
	0:*:2?? | 0:get*:404 | 0:delete:404) echo '{"kind":"ok"}' ;; # no siblings: the key is not there
	# Add a status here only if your store's source says that no replica has the write then.
	0:*:401) tell fail "HTTP $status" ;;          # RFC 9110, section 15.5.2
	*) tell info "curl $trouble, HTTP $status" ;; # nobody knows whether it was done
	esac
done
