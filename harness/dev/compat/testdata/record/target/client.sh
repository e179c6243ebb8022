# A client of protocol 1. Its store is a folder, with a file for each key.
# shellcheck shell=sh
set -eu

# field sets $text to the value of a field in $line. Without the field the client exits.
field() {
	case $line in
	*"\"$1\":\""*) text=${line#*"\"$1\":\""} text=${text%%\"*} ;;
	*) echo "no field $1 in $line" >&2 && exit 1 ;;
	esac
}

read -r line
case $line in
*'"protocol":1'[,\}]*) ;;
*) echo "another protocol: $line" >&2 && exit 1 ;;
esac
field node
field address
field workload
mkdir -p keys
echo '{"protocol":1,"can":["get","put"]}'

while read -r line; do
	field key
	file=keys/$(printf %s "$text" | tr / _)
	field f
	if [ "$text" = put ]; then
		field value
		printf '%s\n' "$text" >"new.$$"
		mv "new.$$" "$file"
		echo '{"kind":"ok"}'
	elif [ "$text" != get ]; then
		echo '{"kind":"fail","error":"unknown function"}'
	elif [ -e "$file" ]; then
		read -r text <"$file"
		printf '{"kind":"ok","siblings":[{"value":"%s"}]}\n' "$text"
	else
		echo '{"kind":"ok"}'
	fi
done
