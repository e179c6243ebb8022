name: riak
about: Riak KV, a key-value store after the Dynamo paper, over HTTP
promises: siblings
availability: majority,away=1 # a quorum of the three replicas, with or without fallbacks
replication:
  n: '{{if eq .Settings.local_reads "on"}}3{{end}}'
  w: '{{if eq .Settings.local_reads "on"}}2{{end}}'
  sloppy: '{{eq .Settings.quorum "sloppy"}}'
  converges: '{{.Settings.local_reads}}'
durable-replicas: '{{eq .Settings.sync "o_sync"}}' # on_write skips handoff and repair
tried: OpenRiak 3.2.3, built from source, with its component riak_kv as of September 2024; the official image basho/riak-kv, which has a more complex start script, is untested
image: basho/riak-kv:ubuntu-2.2.3 # the last official one
image-advice: >-
  There is no official image of Riak 3. Build one with Riak in /usr/lib/riak and its configuration in
  /etc/riak, and pass --image, or give it the tag basho/riak-kv:VERSION.
nodes: 5
# Riak 2, whose start script comes from node_package, has "riak-admin". Riak 3 supports only
# "riak admin" (basho/riak issue 1144). Each script below runs after this definition of "admin".
x-admin: &admin >-
  admin() { if grep -qs node_package "$(command -v riak)";
  then riak-admin "$@"; else riak admin "$@"; fi; }
x-both: &both eval "$0"; eval "$1"
command:
  - bash
  - -c
  - *both
  - *admin
  - |
    trap 'riak stop; exit' TERM # process 1 ignores signals that it does not handle
    # A lock survives SIGKILL, and looks valid if its process number is in use again
    # (bitcask_lockops.erl). Riak would then answer 404 for the keys of that partition.
    rm -f /var/lib/riak/bitcask/*/*.lock
    rm -f /var/log/riak/console.log # or a restart would print its lines again
    riak start || { cat /var/log/riak/console.log; exit 1; }
    tail -n +1 -s 0.2 -F --pid "$(pgrep -o beam)" /var/log/riak/console.log &
    {{- if or (eq .Settings.local_reads "on") (eq .Settings.sync "on_write")}}
    riak eval '{ok, M} = c:c("/etc/riak/replica", [{outdir, "/tmp"}]), M:add_routes().'
    # Riak 2 has no eval, but exits with 0.
    [ -e /tmp/replica.beam ] || { echo "Riak 2 needs --set sync=none,local_reads=off"; exit 1; }
    {{- end}}
    {{if and (ne .Number 1) (not .Joining)}}
    while [ "$(admin member-status | grep -c riak@)" -lt 2 ] && kill -0 $!; do
      admin cluster join riak@{{.First}}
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
    bitcask.sync.strategy = {{if eq .Settings.sync "o_sync"}}o_sync{{else}}none{{end}}
    # The default mode ignores o_sync (bitcask_file.erl).
    bitcask.io_mode = {{if eq .Settings.sync "o_sync"}}nif{{else}}erlang{{end}}
    erlang.distribution.net_ticktime = 10
    vnode_management_timer = 1s
    # By default a node builds one hash tree an hour, and starts an exchange every 15 s.
    anti_entropy.tree.build_limit.number = 100
    anti_entropy.tree.build_limit.per_timespan = 1s
    anti_entropy.tree.expiry = {{.Settings.tree_expiry}}
    anti_entropy.trigger_interval = 500ms
    anti_entropy.concurrency_limit = 8
  # riak.conf has no keys for these. The first two are 60 s by default (riak_core.app.src), and
  # hinted handoff waits for both. This file replaces the release's own, which names the folder of
  # its schemas (rel/files/advanced.config): share/schema in Riak 3, and lib in Riak 2.
  /etc/riak/advanced.config: |
    [{riak_core, [
      {schema_dirs, ["/usr/lib/riak/share/schema", "/usr/lib/riak/lib"]},
      {vnode_inactivity_timeout, 1000},
      {gossip_interval, 2000},
      {forced_ownership_handoff, 64},
      {vnode_parallel_start, 16}
    ]},
    {riak_kv, [{delete_mode, {{.Settings.delete_mode}} }]},
    % Idle schedulers would spin, and take the processors from the other nodes.
    {vm_args, [{'+sbwt', none}]}].
  # Riak's API cannot read one replica. This adds /replica/{owners,copy}/TYPE/BUCKET/KEY.
  /etc/riak/replica.erl: |
    -module(replica).
    -export([add_routes/0, init/1, content_types_provided/2, json/2]).

    add_routes() ->
        riak_core:wait_for_application(riak_api),
        [webmachine_router:add_route({["replica", What, type, bucket, key], ?MODULE, [What]})
         || What <- ["owners", "copy"]].

    init([What]) -> {ok, What}.

    content_types_provided(Req, What) -> {[{"application/json", json}], Req, What}.

    json(Req, What) ->
        [Type, Bucket, Name] = [list_to_binary(mochiweb_util:unquote(wrq:path_info(Part, Req)))
                                || Part <- [type, bucket, key]],
        Key = {riak_kv_wm_utils:maybe_bucket_type(Type, Bucket), Name},
        {ok, Ring} = riak_core_ring_manager:get_my_ring(),
        case lists:member(riak_kv, riak_core_node_watcher:services(node())) andalso
             is_list(riak_core_bucket:get_bucket(element(1, Key))) of
            false -> { {halt, 503}, Req, What};
            true ->
                Ordered = riak_core_ring:preflist(riak_core_util:chash_key(Key), Ring),
                {mochijson2:encode(answer(What, Key, lists:sublist(Ordered, 3))), Req, What}
        end.

    answer("owners", _, Owners) -> % in the order of the preference list, each node once
        lists:foldr(fun({_, Node}, Later) -> [Node | lists:delete(Node, Later)] end, [], Owners);
    answer("copy", Key, Owners) -> % asking a fallback would delay its handoff
        Copies = [copy(riak_kv_vnode:local_get(I, Key)) || {I, Node} <- Owners, Node == node()],
        case lists:append(Copies) of
            [] -> [];
            All -> [{struct, [{value, base64:encode(Value)},
                              {deleted, dict:is_key(<<"X-Riak-Deleted">>, Meta)}]}
                    || {Meta, Value} <- riak_object:get_contents(riak_object:reconcile(All, true))]
        end.

    copy({ok, Object}) -> [Object];
    copy({error, notfound}) -> [].
once: # "admin" can fail with exit status 0, so each step is repeated until its effect shows
  - - bash
    - -c
    - *both
    - *admin
    - |
      exec >/proc/1/fd/1 2>&1 # into the node's log
      members() { admin member-status | grep -cE "^($1) "; }
      until [ "$(members 'valid|joining')" = {{.Nodes}} ]; do sleep 1; done
      until [ "$(members valid)" = {{.Nodes}} ]; do
        admin cluster plan && admin cluster commit
        sleep 1
      done
      until admin bucket-type status siblings | grep -q 'is active'; do
        admin bucket-type create siblings '{"props":{"allow_mult":true
          {{- if eq .Settings.sync "on_write"}},"sync_on_write":"all"{{end}}}}'
        admin bucket-type activate siblings
        sleep 1
      done
      until admin ring-status | grep -q 'No pending changes' &&
        admin transfers | grep -q 'No transfers active'; do sleep 1; done
prepare:
  - *admin
  - admin bucket-type create siblings '{"props":{"allow_mult":true}}'
  - admin bucket-type activate siblings
port: 8098
data: /var/lib/riak
quiescent:
  - sh
  - -c
  - *both
  - *admin
  - |
    transfers=$(admin transfers)
    echo "$transfers" | grep -E 'waiting to handoff|does not have|currently down' && exit 1
    echo "$transfers" | grep -q 'No transfers active'
protocol: riak
direct: true
startup: 10m
notice: "{{.Settings.notice}}" # up to 1.25 times net_ticktime (Erlang's manual, kernel)
settle: "{{.Settings.settle}}"
# Hooks and membership follow the pages "Cluster Administration
# Commands", "Adding / Removing Nodes" and "Enabling and Disabling Handoff" of the manual of 2.2.3
# (basho/basho_docs). "admin" can fail with exit status 0, so each change looks for its effect.
hooks:
  no-handoff:
    run: [sh, -c, *both, *admin, "admin handoff disable both --node riak@{{.Address}}"]
    changes: [sh, -c, *both, *admin, "admin handoff config"]
    undo: [sh, -c, *both, *admin, "admin handoff enable both --node riak@{{.Address}}"]
membership:
  members: [sh, -c, *both, *admin, "admin member-status | grep -E '^(valid|leaving|exiting|down) '"]
  settled: [sh, -c, *both, *admin, "admin ring-status | grep -q 'No pending changes'"]
  join:
    - sh
    - -c
    - *both
    - *admin
    - |
      admin cluster join riak@{{.First}}; admin cluster plan; admin cluster commit
      [ "$(admin member-status | grep -c '^valid ')" = {{.Nodes}} ]
  leave:
    - sh
    - -c
    - *both
    - *admin
    - |
      admin cluster leave; admin cluster plan; admin cluster commit
      admin member-status | grep -E '^(leaving|exiting) '
  remove: # "down" lets the ring converge without the dead node
    - sh
    - -c
    - *both
    - *admin
    - |
      admin down riak@{{.Address}}; admin cluster force-remove riak@{{.Address}}
      admin cluster plan; admin cluster commit
crashes:
  ignore: ['^(grep|erl_call|riak|su|sudo) ended with status'] # the commands above poll
events:
  peer down: not responding
  hinted handoff: hinted transfer of riak_kv_vnode .* completed
  ownership handoff: ownership transfer of riak_kv_vnode .* completed
  anti-entropy: Repaired \d+ keys during active anti-entropy
known:
  - fault: '{{if or (ne .Settings.sync "on_write") (ne .Settings.type "siblings")}}power{{end}}'
    reason: writes are acknowledged before they are synced (riak/o-sync)
vary:
  quorum: [sloppy, strict]
settings:
  type: [siblings, default, ...]
  quorum: [sloppy, strict]
  sync: [on_write, o_sync, none]
  notice: [13s, ...]
  settle: [10m, ...]
  delete_mode: [keep, "3000", ...]
  tree_expiry: [1m, 1w, ...]
  local_reads: ["on", "off"]
own-image:
  sync: none
  local_reads: "off"
attached:
  sync: none
  local_reads: "off"
  notice: 75s
meanings:
  type: the bucket type; "siblings" has allow_mult=true, and "default" stands for plain buckets
  quorum: with "strict" only a key's primary replicas count, and no fallback nodes (pr, pw)
  sync: '"on_write" sets sync_on_write=all for the bucket type "siblings", and needs Riak 3.0.8; the other values are sync strategies of Bitcask, whose default is "none"'
  notice: the failure detection time; it is 1.25 times net_ticktime, which cartwheel lowers from 60 s to 10 s
  settle: the deadline for replicas to converge after the last fault; handoff takes about 4 minutes with Riak's default timers
  delete_mode: tombstones are kept, or removed this many ms after all owners have them; Riak's default is 3000
  tree_expiry: how often the hash trees of anti-entropy are rebuilt from the data; Riak's default is 1w
  local_reads: enables the client functions get-local and owners, which use HTTP routes that only this target file adds to Riak 3
weaker:
  type=default: lww
published:
  - id: o-sync
    what: Riak's storage engine, Bitcask, ignores the option to sync every write (O_SYNC), so acknowledged writes are lost when the power fails
    by: nuno-faria, 2024
    source: https://github.com/basho/bitcask/pull/272
    version: 3.2.3
    manual: true
    test: --set sync=o_sync,local_reads=on --workload unique --nemesis power=all --rate 40 --time 10s --settle 3m
    anomaly: lost-write
    passes: --set sync=on_write
    defect: true
  - id: stale-tree
    what: after a power loss, background repair (anti-entropy) does not notice that a replica lacks keys until Riak rebuilds its hash trees, by default after a week
    by: Riak's developers, 2013
    source: https://github.com/basho/riak_kv/pull/765
    version: 3.2.3
    manual: true
    test: --set sync=on_write,local_reads=on,tree_expiry=1w --workload unique --nemesis power=all --rate 20000 --concurrency 34 --writes 95 --time 10s --availability none --settle 3m
    anomaly: missing-replica
    passes: --set tree_expiry=1m
  - what: where the last write wins, 71.7 % of acknowledged writes were lost without any fault
    by: Kyle Kingsbury, 2013
    source: https://aphyr.com/posts/285-call-me-maybe-riak
    test: --set type=default --workload set --nemesis none
  - what: with last-write-wins and a partition, 91.7 % of acknowledged writes were lost, although clients wrote one at a time and quorums were strict
    by: Kyle Kingsbury, 2013
    source: https://aphyr.com/posts/285-call-me-maybe-riak
    test: --set type=default --set quorum=strict --workload set
  - what: with siblings no write was lost
    by: Kyle Kingsbury, 2013
    source: https://aphyr.com/posts/285-call-me-maybe-riak
    test: --workload set
  - what: anti-entropy and read repair correct a node that is restored from a backup; in our runs of 3.2.3, no write was lost after a rollback or a wipe, but a wiped node, which this file joins again, stayed in the state "joining"
    by: Riak's documentation
    source: https://github.com/basho/basho_docs/blob/master/content/riak/kv/2.2.3/using/cluster-operations/backing-up.md
    test: --workload register --nemesis disk=rollback+wipe
