# Manages a node's packet filter rules. Runs in the node's network namespace.
#   rules.sh install        finds the iptables backend that works, applies the rules, prints it
#   rules.sh apply BACKEND  replaces the contents of our chains
#   rules.sh save BACKEND   prints the rules with their counters
#   rules.sh remove         removes our chains from all backends, and fails if one is left
# The rules are read from standard input. A rule is identified by its unique comment, and keeps its
# counter when it is rewritten. Input may begin with the output of "save" from another namespace,
# whose counters are then carried over.
#
# CARTWHEEL-IN and CARTWHEEL-OUT come first in the mangle table, so they see packets before the
# node's firewall does. CARTWHEEL-QUEUE comes last in the security table, after the firewall: a
# queued packet skips the rest of its table, and the shaper's copies arrive through the loopback
# interface, which most firewalls trust.
# shellcheck shell=bash
set -euo pipefail
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
used=${CARTWHEEL_DIR:-/tmp}/rules # names the backend that has been written to

# Selects a backend, and fails if its programs are not installed. Enterprise Linux 8 has them only
# under the plain names. The version of a legacy iptables before 1.8 names no backend.
use() { # BACKEND
	local version plain=legacy
	backend=$1 suffix=-$1
	! command -v "iptables-$1-save" >/dev/null || return 0
	version=$(iptables --version 2>/dev/null) || return
	[[ $version != *nf_tables* ]] || plain=nft
	suffix=
	[ $plain = "$1" ]
}

has_ipv6() { grep -qsv ' lo$' /proc/net/if_inet6; }

# A real host needs IPv6, perhaps for SSH, so faults apply to both families there. In a container
# they apply to IPv4 only, see block_link_local.
families=iptables
if [ -n "${CARTWHEEL_KEEP_IPV6-}" ] && has_ipv6; then families+=" ip6tables"; fi

# Sets saved to the rules of a table. Returns 2 if the table has native nftables rules: iptables
# can write to such a table, but cannot list it, and may still exit with 0.
list() { # FAMILY TABLE
	local status=0
	saved=$("$1$suffix-save" -c -t "$2" 2>&1) || status=1
	case $saved in
	*"' is incompatible"* | *"Parsing nftables rule failed"*)
		saved="the $2 table has native nftables rules that $1 cannot list: move them to a"
		saved+=" table with another name, see 'nft list ruleset'"
		return 2
		;;
	*"Table \`$2' does not exist"*) saved= ;;
	*) return $status ;;
	esac
}

fail() { echo "$*" >&2 && exit 1; }

restore() { "$1$suffix-restore" -w 5 -c -n <<<"$2"$'\nCOMMIT'; } # FAMILY TEXT

# Faults in containers apply to IPv4, so nodes must not reach each other at link-local IPv6
# addresses. Networks with other IPv6 addresses are refused. Neighbor discovery keeps working.
block_link_local() {
	list ip6tables mangle || { echo "$saved" >&2 && return 1; }
	[[ $saved == *"-j CARTWHEEL-IN"* ]] || restore ip6tables '*mangle
:CARTWHEEL-IN - [0:0]
-A CARTWHEEL-IN -s fe80::/10 ! -i lo ! -p ipv6-icmp -j DROP
-I INPUT 1 -m comment --comment cartwheel/jump -j CARTWHEEL-IN'
}

# Writes the rules that belong to one family. Words are cut out of lines because that is faster
# than a regular expression in bash.
write() { # FAMILY
	local line mark foreign='/128 ' lines queue='' text=$'*mangle\n:CARTWHEEL-IN - [0:0]\n:CARTWHEEL-OUT - [0:0]'
	local -A counter=()
	if list "$1" mangle; then # otherwise write anyway, since this call may heal a fault
		[[ $saved == *"-j CARTWHEEL-IN"* ]] ||
			text+=$'\n-I INPUT 1 -m comment --comment cartwheel/jump -j CARTWHEEL-IN'
		[[ $saved == *"-j CARTWHEEL-OUT"* ]] ||
			text+=$'\n-I OUTPUT 1 -m comment --comment cartwheel/jump-out -j CARTWHEEL-OUT'
	fi
	if [ "$1" = ip6tables ]; then # neighbor discovery is not affected, just like ARP
		foreign='/32 '
		text+=$'\n-A CARTWHEEL-IN -p ipv6-icmp -j RETURN'
		queue=$'\n-A CARTWHEEL-QUEUE -p ipv6-icmp -j RETURN'
	fi
	mapfile -t lines <<<"$saved"
	for line in "${lines[@]}" "${input[@]}"; do
		[[ $line == *"-A CARTWHEEL-"*" --comment "* && $line != *"$foreign"* ]] || continue
		mark=${line#* --comment }
		mark=${mark%% *}
		mark=${mark//\"/}
		case $line in
		\[*) counter[$mark]=${counter[$mark]:-${line%% *}} ;;
		"-A CARTWHEEL-QUEUE "*) queue+=$'\n'$line ;;
		*) text+=$'\n'"${counter[$mark]:-[0:0]} $line" ;;
		esac
	done
	restore "$1" "$text" || return
	if [[ $queue != *NFQUEUE* ]]; then # the chain exists only after the first queued fault
		"$1$suffix" -w 5 -t security -F CARTWHEEL-QUEUE 2>/dev/null || true
		return
	fi
	list "$1" security || fail "$saved"
	[[ $saved == *"-j CARTWHEEL-QUEUE"* ]] ||
		queue+=$'\n-A INPUT -m comment --comment cartwheel/jump-queue -j CARTWHEEL-QUEUE'
	restore "$1" $'*security\n:CARTWHEEL-QUEUE - [0:0]'"$queue"
}

apply() {
	local family
	for family in $families; do write "$family" || return; done
}

# Writes nothing to a backend unless it can list the rules again, in all families.
install() {
	local family why=
	for backend in nft legacy; do
		use "$backend" || continue
		for family in $families; do
			list "$family" mangle && continue
			[ $? != 2 ] || fail "$saved"
			why+="; $family ($backend): $saved"
			continue 2
		done
		echo "$backend" >"$used"
		apply || { why+="; the $backend backend rejects the rules" && continue; }
		if [[ -z ${CARTWHEEL_KEEP_IPV6-} && -e /proc/net/if_inet6 ]]; then
			block_link_local || ! has_ipv6 || fail "IPv6 between the nodes cannot be blocked"
		fi
		echo "$backend"
		return
	done
	fail "no iptables backend works${why:-: install iptables 1.8 or later}"
}

# Removes a chain if it exists, without listing the table. Emptying the chain ends its faults.
# iptables cannot delete a jump that comes after a native rule, but nft can.
remove_chain() { # FAMILY TABLE PARENT CHAIN COMMENT
	local line iptables="$1$suffix -w 5 -t $2" parent=("${1%tables}" "$2" "$3")
	$iptables -F "$4" 2>/dev/null || return 0
	while $iptables -D "$3" -m comment --comment "cartwheel/$5" -j "$4" 2>/dev/null; do :; done
	! $iptables -X "$4" 2>/dev/null || return 0
	while read -r line; do
		[[ $line != *"jump $4 "* ]] || nft delete rule "${parent[@]}" handle "${line##* }" || true
	done < <(nft -a list chain "${parent[@]}" 2>/dev/null)
	$iptables -X "$4" || left+=" $4 ($1$suffix -t $2)"
}

# Other rules and their counters are not touched. Earlier releases used the filter table.
remove() {
	local family table left='' written
	written=$(cat "$used" 2>/dev/null) || true
	for backend in nft legacy; do
		use "$backend" || { [ "$backend" != "$written" ] || fail "iptables is gone"; continue; }
		for family in iptables ip6tables; do
			for table in mangle security filter; do
				# Listing a legacy table would create it.
				[ "$backend" = nft ] ||
					grep -qsx $table "/proc/net/${family%tables}_tables_names" || continue
				if list $family $table; then
					[[ $saved == *:CARTWHEEL-* ]] || continue
				elif [[ $? = 1 && $backend/$table = "$written/mangle" && $families = *$family* ]]; then
					fail "packet filter rules may be left, $family cannot list them: $saved"
				fi
				remove_chain $family $table INPUT CARTWHEEL-IN jump
				remove_chain $family $table OUTPUT CARTWHEEL-OUT jump-out
				remove_chain $family $table INPUT CARTWHEEL-QUEUE jump-queue
				! list $family $table || [[ $saved != *:CARTWHEEL-* ]] ||
					fail "packet filter rules are left, see '$family$suffix -t $table -S'"
			done
		done
	done
	[ -z "$left" ] || fail "packet filter chains are left:$left"
}

case $1 in
install) mapfile -t input && install ;;
apply) mapfile -t input && use "$2" && apply ;;
save)
	use "$2"
	for family in $families; do
		list "$family" mangle || fail "$saved"
		echo "$saved"
	done
	;;
remove) remove ;;
esac
