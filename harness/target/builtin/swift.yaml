name: swift
about: OpenStack Swift, an object store with a ring, quorums, handoff nodes and tombstones
promises: eventual
availability: majority,away=1 # writes need a quorum of the three replicas
replication:
  n: '{{if eq .Settings.local_reads "on"}}3{{end}}'
  w: '{{if eq .Settings.local_reads "on"}}2{{end}}'
  sloppy: true # handoff nodes count towards a quorum
  converges: '{{.Settings.local_reads}}'
listings: {promises: eventual, ordered: true, shows-expired: true} # no object expirer runs
tried: version 2.30.1 from Debian 12's packages
packages: [python3-swift, memcached, rsync]
command: [python3, /etc/swift/node.py]
environment: # these halve the time that a node takes to start
  EVENTLET_NO_GREENDNS: "yes"
  SETUPTOOLS_USE_DISTUTILS: stdlib
files:
  /etc/swift/swift.conf: |
    [swift-hash]
    swift_hash_path_suffix = cartwheel
  /etc/rsyncd.conf: |
    uid = 0
    use chroot = no
    reverse lookup = no
    [data]
    path = /data
    read only = no
    [swift]
    path = /etc/swift
  # Swift leaves it to the operator to build and distribute rings. Here nodes copy lists of members
  # from each other, and build the rings from the newest.
  /etc/swift/publish: |
    echo "$1" >/etc/swift/new && mv /etc/swift/new "/etc/swift/lists/$(date +%s%N)"
  # One node runs Swift's proxy, account, container and object servers and their replicators.
  # They are forked from one process, because each would take seconds to import the library.
  /etc/swift/node.py: |
    import array, os, random, subprocess, sys, time
    from contextlib import suppress
    from http.client import HTTPException
    from pathlib import Path
    from urllib.request import urlopen
    import eventlet, eventlet.wsgi
    from swift.account.replicator import AccountReplicator
    from swift.account.server import AccountController
    from swift.common import swob, utils, wsgi
    from swift.common.direct_client import DirectClientException, direct_get_object
    from swift.common.middleware.list_endpoints import ListEndpointsMiddleware
    from swift.common.middleware.memcache import MemcacheMiddleware
    from swift.common.ring import ring
    from swift.container.replicator import ContainerReplicator
    from swift.container.server import ContainerController
    from swift.obj.replicator import ObjectReplicator
    from swift.obj.server import ObjectController
    from swift.obj.updater import ObjectUpdater
    from swift.proxy.server import Application

    SELF, MEMBERS, LISTS = "{{.Address}}", Path("/etc/swift/members"), Path("/etc/swift/lists")
    PORTS = {"object": 6200, "container": 6201, "account": 6202}
    PART_POWER = 3
    CONF = {
        "devices": "/data", "mount_check": "false", "bind_ip": SELF,
        "rsync_module": "{replication_ip}::data",
        "reclaim_age": "{{.Settings.reclaim_age}}", "sync_method": "ssync", "recon_cache_path": "/tmp",
        "account_autocreate": "true", "log_level": "WARNING", "log_max_line_length": "300",
        "log_udp_host": "127.0.0.1", # Swift insists on a syslog
        # Shorter than the defaults, so that nodes react within a fault of a few seconds.
        "node_timeout": "2", "http_timeout": "2", "container_update_timeout": "0.1",
        "error_suppression_interval": "2", "post_quorum_timeout": "0.1", "ring_check_interval": "1",
    }
    ring.DEFAULT_RELOAD_TIME = 1

    def number(ip):
        return int(ip.split(".")[-1])

    def device(ip, port):
        return {"id": number(ip), "region": 1, "zone": number(ip), "weight": 1, "device": "d",
                "ip": ip, "port": port, "replication_ip": ip, "replication_port": port}

    def build_rings():
        """Uses rendezvous hashing, so that a change moves at most one replica of a partition."""
        newest = max(LISTS.glob("[0-9]*")).read_text()
        if MEMBERS.exists() and MEMBERS.read_text() == newest:
            return
        members = newest.split()
        owners = [sorted(map(number, members), key=lambda i: utils.hash_path(f"{part} {i}"))[:3]
                  for part in range(1 << PART_POWER)]
        for kind, port in PORTS.items():
            # A node that leaves must find itself in the ring to hand off its data.
            devices = {number(ip): device(ip, port) for ip in [SELF, *members]}
            ring.RingData([array.array("H", replica) for replica in zip(*owners)],
                          [devices.get(i) for i in range(max(devices) + 1)],
                          32 - PART_POWER).save(f"/etc/swift/{kind}.ring.gz")
        Path("/etc/swift/synced").unlink(missing_ok=True)
        MEMBERS.write_text(newest)
        print("built the rings of", *members, flush=True)

    def follow_members(log):
        while True:
            peer = random.choice(MEMBERS.read_text().split())
            with suppress(OSError, HTTPException), urlopen(f"http://{peer}:8080/lists", None, 1) as r:
                if not (LISTS / r.read().decode()).exists():
                    subprocess.run(["rsync", "-r", "--ignore-existing", "--timeout=1",
                                    "--contimeout=1", f"{peer}::swift/lists/", LISTS],
                                   stderr=subprocess.DEVNULL)
            build_rings()
            time.sleep(0.5)

    def serve(app, port):
        eventlet.wsgi.server(wsgi.get_socket({"bind_port": port}), app, log_output=False,
                             protocol=wsgi.SwiftHttpProtocol)

    def proxy(log):
        app = Application(CONF, log)
        cached = ListEndpointsMiddleware(MemcacheMiddleware(app, CONF), CONF)

        @swob.wsgify
        def route(request):
            """Adds /lists, which names the newest list of members, and
            /local/ACCOUNT/CONTAINER/OBJECT, which asks only this node's object server."""
            if request.path == "/lists":
                return swob.Response(body=max(LISTS.glob("[0-9]*")).name)
            if not request.path.startswith("/local/"):
                return cached
            name = [swob.wsgi_to_str(part) for part in request.split_path(4, 4, True)[1:]]
            try:
                return swob.Response(body=direct_get_object(
                    device(SELF, PORTS["object"]),
                    app.get_object_ring(0).get_part(*name), *name)[1])
            except DirectClientException as e:
                return swob.Response(status=e.http_status)
        serve(route, 8080)

    class ListingReplicator(ContainerReplicator):
        """Skips the queues of expiring objects, which are up to 100 more containers."""
        def _replicate_object(self, partition, path, node):
            if utils.hash_path("AUTH_cartwheel", "cartwheel") in path:
                return super()._replicate_object(partition, path, node)

    def replicator(log):
        """Runs a pass every second, and answers the quiescent command after a whole pass."""
        r, asked = ObjectReplicator(CONF, log), Path("/etc/swift/asked")
        updater = ObjectUpdater(CONF, log)
        accounts, containers = AccountReplicator(CONF, log), ListingReplicator(CONF, log)
        partitions, members = range(1 << PART_POWER), None
        while True:
            answers = asked.exists()
            if members != MEMBERS.read_text():
                members, unsynced = MEMBERS.read_text(), set(partitions)
                time.sleep(ring.DEFAULT_RELOAD_TIME)
            syncs = failures = 0
            for part in random.sample(partitions, len(partitions)):
                r._zero_stats() # or replicate divides by zero if this node lacks the partition
                r.replicate(override_partitions=[part])
                syncs += r.total_stats.rsync
                failures += r.total_stats.failure
                if not r.total_stats.failure:
                    unsynced.discard(part)
            updater.begin = time.time()
            updater.object_sweep("/data/d")
            accounts.run_once()
            containers.run_once()
            if not unsynced and not containers.stats["failure"]:
                Path("/etc/swift/synced").write_text(members)
            if answers:
                syncs += sum(containers.stats[way] for way in ("diff", "rsync", "remote_merge"))
                left = f"{syncs} syncs and {failures} failures in the last replication pass"
                Path("/etc/swift/left").write_text(left if syncs or failures else "")
                asked.unlink(missing_ok=True)
            time.sleep(1)

    def start(name, run):
        pid = os.fork()
        servers[pid] = name
        if pid == 0:
            eventlet.hubs.use_hub(utils.get_hub())
            utils.eventlet_monkey_patch()
            run(utils.get_logger(CONF, name, log_to_console=True,
                                 fmt="%(asctime)s %(server)s: %(message)s"))
            os._exit(1)

    os.makedirs("/data/d", exist_ok=True)
    LISTS.mkdir(exist_ok=True)
    (LISTS / "0").write_text('{{list "ADDRESS" " "}}')
    build_rings()
    rsync = subprocess.Popen("rsync --daemon --no-detach".split(), stdin=subprocess.DEVNULL)
    cache = subprocess.Popen("memcached --user=nobody --listen=127.0.0.1 --threads=1".split())
    servers = {rsync.pid: "rsync", cache.pid: "memcached"}
    for kind, server in [("object", ObjectController), ("container", ContainerController),
                         ("account", AccountController)]:
        start(kind, lambda log: serve(server(CONF, log), PORTS[kind]))
    start("proxy", proxy)
    start("members", follow_members)
    start("replicator", replicator)
    while (ended := os.wait()[0]) not in servers:
        pass # process 1 inherits the children of a failed rsync
    sys.exit(f"the {servers[ended]} process has ended")
prepare:
  - curl -X PUT localhost:8080/v1/AUTH_cartwheel/cartwheel
ready:
  - bash
  - -c
  - |
    for port in 6200 6201 6202 8080; do
      : 2>/dev/null </dev/tcp/127.0.0.1/$port || { echo "port $port is closed"; exit 1; }
    done
once:
  - - python3
    - -c
    - |
      from urllib.request import Request, urlopen
      urlopen(Request("http://127.0.0.1:8080/v1/AUTH_cartwheel/cartwheel", method="PUT"))
quiescent:
  - sh
  - -c
  - | # attached nodes lack node.py, and count as quiescent
    cd /etc/swift && [ -e node.py ] || exit 0
    touch asked; while [ -e asked ]; do sleep 0.2; done
    ! grep . left
least: 3
port: 8080
data: /data
protocol: swift
direct: true
timeout: 5s
notice: 2s # node_timeout
tombstones: "{{.Settings.reclaim_age}}s"
hooks:
  audit: # quarantines damaged objects, which the replicator does not notice
    run:
      - python3
      - -c
      - |
        from swift.common.utils import get_logger
        from swift.obj.auditor import AuditorWorker
        conf = {"mount_check": "false", "devices": "/data", "files_per_second": "1000",
                "log_udp_host": "127.0.0.1", "reclaim_age": "{{.Settings.reclaim_age}}"}
        log = get_logger(conf, "auditor", log_to_console=True)
        AuditorWorker(conf, log, "/tmp/object.recon", "/data").audit_all_objects()
    prints: mode completed
membership:
  members: cat /etc/swift/members
  # Under load there is always something to sync, so one successful sync of each partition suffices.
  settled: cmp /etc/swift/members /etc/swift/synced
  add: [sh, /etc/swift/publish, '{{list "ADDRESS" " "}}']
  remove: [sh, /etc/swift/publish, '{{peers "ADDRESS" " "}}']
  leave:
    - sh
    - -c
    - | # the node must stay until it has handed off its objects and its updates of listings
      sh /etc/swift/publish '{{peers "ADDRESS" " "}}'
      for peer in {{list "ADDRESS" " "}}; do
        until rsync -I --timeout=1 --contimeout=1 "$peer::swift/synced" /tmp/synced 2>/dev/null &&
          [ "$(cat /tmp/synced)" = '{{peers "ADDRESS" " "}}' ]; do sleep 0.5; done
      done
      listing=$(printf /AUTH_cartwheel/cartwheelcartwheel | md5sum | cut -c-32) # utils.hash_path
      while find /data/d/objects /data/d/async_pending /data/d/containers/*/*/$listing \
        -type f ! -name '.*' ! -name 'hashes.*' 2>/dev/null | grep -q .; do sleep 0.5; done
crashes:
  ignore: [^rsync ended with status] # whenever its peer is out of reach
events:
  ring change: built the rings
  delayed listing update: saving for async update later
  quarantine: Quarantined object
known:
  - fault: clock
    reason: the write with the later timestamp wins, so clocks must agree (swift/clock)
vary:
  nodes: [3, 4] # the fourth is a handoff node
  reads: [any, newest]
settings:
  reclaim_age: ["604800", "2", ...]
  reads: [any, newest]
  local_reads: ["on", "off"]
attached:
  local_reads: "off"
meanings:
  local_reads: enables the checks of each node's own copy; they need an HTTP route that only this target file adds to the proxy
  reclaim_age: for how many seconds a node keeps the tombstone of a deleted object
  reads: whether a read returns the first copy that Swift finds, or the newest copy of all replicas (X-Newest)
published:
  - id: reclaim
    what: a deleted object comes back if a node misses the delete, and stays down for longer than tombstones are kept (reclaim_age)
    by: Swift's documentation
    source: https://docs.openstack.org/swift/latest/config/object_server_config.html
    test: --workload delete --set reclaim_age=2 --nemesis kill=one
    anomaly: resurrected
    passes: --set reclaim_age=604800
  - id: clock
    what: with clock skew, a new put can get an older timestamp than the stored object; Swift's proxy acknowledges that put but discards it
    by: Swift's source code, version 2.30.1
    source: https://github.com/openstack/swift/blob/2.30.1/swift/proxy/controllers/obj.py
    test: --workload register --nemesis clock=bump --rate 40 --settle 15s
    anomaly: lost-write
