name: riak
about: Riak KV, a key-value store after the Dynamo paper, over HTTP
promises: siblings
availability: majority,away=1 # a quorum of the three replicas, with or without fallbacks
tried: OpenRiak 3.2.3 with riak_kv of September 2024, built from source; not the official image basho/riak-kv
image: basho/riak-kv
nodes: 5
command:
  - bash
  - -c
  - |
    trap 'riak stop; exit' TERM # process 1 ignores signals that it does not handle
    # A lock survives SIGKILL, and looks valid if its process number is in use again
    # (bitcask_lockops.erl). Riak would then answer 404 for the keys of that partition.
    rm -f /var/lib/riak/bitcask/*/*.lock
    riak start || exit
    tail -F --pid "$(pgrep -o beam)" /var/log/riak/console.log &
    {{if and (ne .Number 1) (not .Joining)}}
    until riak-admin member-status | grep -qwF riak@{{.First}}; do
      riak-admin cluster join riak@{{.First}}
      sleep 1
    done
    {{end}}
    wait
files:
  /etc/riak/riak.conf: |
    nodename = riak@{{.Address}}
    distributed_cookie = riak
    listener.http.internal = 0.0.0.0:8098
    listener.protobuf.internal = 0.0.0.0:8087
    # The default. With 16 partitions, five nodes have two copies of some keys on one node.
    ring_size = 64
    transfer_limit = 16
    bitcask.sync.strategy = {{.Settings.sync}}
    # The default mode ignores o_sync (bitcask_file.erl).
    bitcask.io_mode = {{if eq .Settings.sync "o_sync"}}nif{{else}}erlang{{end}}
    erlang.distribution.net_ticktime = 10
    vnode_management_timer = 1s
  # riak.conf has no keys for these. The first two are 60 s by default (riak_core.app.src), and
  # hinted handoff waits for both.
  /etc/riak/advanced.config: |
    [{riak_core, [
      {vnode_inactivity_timeout, 1000},
      {gossip_interval, 2000},
      {forced_ownership_handoff, 64},
      {vnode_parallel_start, 16}
    ]}].
once: # riak-admin can fail with exit status 0, so each step is repeated until its effect shows
  - - bash
    - -c
    - |
      exec >/proc/1/fd/1 2>&1 # into the node's log
      members() { riak-admin member-status | grep -cE "^($1) "; }
      until [ "$(members 'valid|joining')" = {{.Nodes}} ]; do sleep 1; done
      until [ "$(members valid)" = {{.Nodes}} ]; do
        riak-admin cluster plan && riak-admin cluster commit
        sleep 1
      done
      until riak-admin bucket-type status siblings | grep -q 'is active'; do
        riak-admin bucket-type create siblings '{"props":{"allow_mult":true}}'
        riak-admin bucket-type activate siblings
        sleep 1
      done
      until riak-admin ring-status | grep -q 'No pending changes' &&
        riak-admin transfers | grep -q 'No transfers active'; do sleep 1; done
prepare:
  - riak-admin bucket-type create siblings '{"props":{"allow_mult":true}}'
  - riak-admin bucket-type activate siblings
port: 8098
data: /var/lib/riak
quiescent: # packages of Riak 3 spell it "riak admin"
  - sh
  - -c
  - |
    transfers=$(riak-admin transfers 2>/dev/null || riak admin transfers)
    echo "$transfers" | grep -E 'waiting to handoff|does not have|currently down' && exit 1
    echo "$transfers" | grep -q 'No transfers active'
protocol: riak
startup: 10m
notice: "{{.Settings.notice}}" # up to 1.25 times net_ticktime (Erlang's manual, kernel)
settle: "{{.Settings.settle}}"
# Hooks and membership have not been run yet. They follow the pages "Cluster Administration
# Commands", "Adding / Removing Nodes" and "Enabling and Disabling Handoff" of the manual of 2.2.3
# (basho/basho_docs). riak-admin can fail with exit status 0, so each change looks for its effect.
hooks:
  no-handoff:
    run: riak-admin handoff disable both --node riak@{{.Address}}
    changes: riak-admin handoff config
    undo: riak-admin handoff enable both --node riak@{{.Address}}
membership:
  members: [sh, -c, "riak-admin member-status | grep -E '^(valid|leaving|exiting|down) '"]
  join:
    - sh
    - -c
    - |
      riak-admin cluster join riak@{{.First}}; riak-admin cluster plan; riak-admin cluster commit
      [ "$(riak-admin member-status | grep -c '^valid ')" = {{.Nodes}} ]
  leave:
    - sh
    - -c
    - |
      riak-admin cluster leave; riak-admin cluster plan; riak-admin cluster commit
      riak-admin member-status | grep -E '^(leaving|exiting) '
  remove: # "down" lets the ring converge without the dead node
    - sh
    - -c
    - |
      riak-admin down riak@{{.Address}}; riak-admin cluster force-remove riak@{{.Address}}
      riak-admin cluster plan; riak-admin cluster commit
settings:
  type: [siblings, default, ...]
  quorum: [sloppy, strict]
  sync: [o_sync, none]
  notice: [13s, ...]
  settle: [10m, ...]
attached:
  notice: 75s
meanings:
  type: the bucket type; "siblings" has allow_mult=true, and "default" stands for plain buckets
  quorum: with "strict" only a key's primary replicas count, and no fallback nodes (pr, pw)
  sync: with "none", Riak's default, a power loss loses acknowledged writes (bitcask.schema)
  notice: the failure detection time; 1.25 times net_ticktime, which runs set to 10 s in place of 60 s
  settle: the deadline for replicas to converge after the last fault; handoff takes about 4 minutes with Riak's default timers
weaker:
  type=default: lww
published:
  - what: where the last write wins, 71.7 % of acknowledged writes were lost without any fault
    by: Kyle Kingsbury, 2013
    source: https://aphyr.com/posts/285-call-me-maybe-riak
    test: --set type=default --workload set --nemesis none
  - what: under a partition it was 91.7 %, although clients took turns and quorums were strict
    by: Kyle Kingsbury, 2013
    source: https://aphyr.com/posts/285-call-me-maybe-riak
    test: --set type=default --set quorum=strict --workload set
  - what: with siblings no write was lost
    by: Kyle Kingsbury, 2013
    source: https://aphyr.com/posts/285-call-me-maybe-riak
    test: --workload set
