#!/usr/bin/env bash
# Usage: compose.sh up | down
# Starts the cluster of docker/compose.yaml and waits until it serves, or removes it with its data.
. harness/dev/make/common.sh

# Compose 2 is a plugin of the docker command; Compose 1 is a separate command.
compose=docker-compose
if docker compose version >/dev/null 2>&1; then compose="docker compose"; fi
[ "$1" = up ] || exec $compose -f docker/compose.yaml down -v

$compose -f docker/compose.yaml up -d
deadline=$((SECONDS + 60))
for port in 7071 7072 7073 7074 7075; do
	# A listing succeeds only when every partition has a quorum.
	until output=$(bin/cartwheelctl --server 127.0.0.1:$port list up: 2>&1); do
		[ $SECONDS -lt $deadline ] || die "$output"
		sleep 0.2
	done
done
