# Installs or rewrites a node's packet filter rules. Runs in its network namespace.
#   rules.sh install        finds the backend that works, hooks the chain in, prints the backend
#   rules.sh apply BACKEND  rewrites the chains
#   rules.sh save BACKEND   prints rules and counters
#   rules.sh remove         takes the chains away, whichever backend has them
# The chains' rules come in on standard input. Rules that were there before keep their
# counters: they are recognised by their comments, which are unique. So do rules that were
# elsewhere, if what "save" has printed there comes in before them.
set -euo pipefail

hook() { # backend: chains of our own, first in INPUT and OUTPUT, each once
	local saved jumps=()
	saved=$("iptables-$1-save" -t filter 2>/dev/null) || saved=
	[[ $saved == *"-j CARTWHEEL-IN"* ]] || jumps+=('-I INPUT 1 -m comment --comment cartwheel/jump -j CARTWHEEL-IN')
	[[ $saved == *"-j CARTWHEEL-OUT"* ]] || jumps+=('-I OUTPUT 1 -m comment --comment cartwheel/jump-out -j CARTWHEEL-OUT')
	if [ ${#jumps[@]} != 0 ]; then
		printf '%s\n' '*filter' ':CARTWHEEL-IN - [0:0]' ':CARTWHEEL-OUT - [0:0]' "${jumps[@]}" COMMIT |
			"iptables-$1-restore" -w 5 -n || return
	fi
	[ -z "${CARTWHEEL_KEEP_IPV6-}" ] || return 0 # a real host needs it, perhaps for SSH
	[ -e /proc/net/if_inet6 ] || return 0 # files of /proc have no size
	# A kernel without a filter for IPv6 will do, as long as only the loopback has such an address.
	hook6 "$1" || ! grep -qv ' lo$' /proc/net/if_inet6
}

# Faults are made for IPv4, so nodes must not meet by their link-local IPv6 addresses. Our networks
# have no others, and networks that do are refused for such faults. Neighbor discovery stays.
hook6() { # backend
	[[ $("ip6tables-$1-save" -t filter 2>/dev/null) == *"-j CARTWHEEL-IN"* ]] ||
		"ip6tables-$1-restore" -w 5 -n <<-'END'
			*filter
			:CARTWHEEL-IN - [0:0]
			-A CARTWHEEL-IN -s fe80::/10 ! -i lo ! -p ipv6-icmp -j DROP
			-I INPUT 1 -m comment --comment cartwheel/jump -j CARTWHEEL-IN
			COMMIT
		END
}

apply() { # backend. Words are cut out of the lines, which takes bash less time than to match them.
	local saved line mark text=$'*filter\n:CARTWHEEL-IN - [0:0]\n:CARTWHEEL-OUT - [0:0]\n'
	local -A counter=()
	saved=$("iptables-$1-save" -c -t filter)
	mapfile -t saved <<<"$saved"
	for line in "${saved[@]}"; do
		[[ $line == \[*" -A CARTWHEEL-"*" --comment "* ]] || continue
		mark=${line#* --comment }
		mark=${mark%% *}
		counter[${mark//\"/}]=${line%% *}
	done
	mapfile -t saved
	for line in "${saved[@]}"; do
		[[ $line == *" --comment "* ]] || continue
		mark=${line#* --comment }
		mark=${mark%% *}
		if [[ $line == \[* ]]; then
			mark=${mark//\"/}
			counter[$mark]=${counter[$mark]:-${line%% *}}
			continue
		fi
		text+="${counter[$mark]:-[0:0]} $line"$'\n'
	done
	"iptables-$1-restore" -w 5 -c -n <<<"${text}COMMIT"
}

remove() { # backend. Rules of others, and their counters, stay.
	local tool saved line text chains
	for tool in "iptables-$1" "ip6tables-$1"; do
		saved=$("$tool-save" -t filter 2>/dev/null) || continue
		[[ $saved == *:CARTWHEEL-* ]] || continue
		text=$'*filter\n' chains=()
		mapfile -t saved <<<"$saved"
		for line in "${saved[@]}"; do
			[[ $line != "-A "*" -j CARTWHEEL-"* ]] || text+="-D ${line#-A }"$'\n'
		done
		for line in "${saved[@]}"; do
			[[ $line != :CARTWHEEL-* ]] || chains+=("${line%% *}")
		done
		for line in "${chains[@]}"; do text+="$line - [0:0]"$'\n'"-X ${line#:}"$'\n'; done
		"$tool-restore" -w 5 -n <<<"${text}COMMIT"
	done
}

case $1 in
install)
	for backend in nft legacy; do
		if hook "$backend"; then
			apply "$backend"
			echo "$backend"
			exit 0
		fi
	done
	echo "neither iptables backend works in this kernel" >&2
	exit 1
	;;
apply) apply "$2" ;;
save) "iptables-$2-save" -c -t filter ;;
remove)
	remove nft
	# To ask the older backend would bring its tables into being.
	if grep -qs filter /proc/net/ip_tables_names /proc/net/ip6_tables_names; then remove legacy; fi
	;;
esac
