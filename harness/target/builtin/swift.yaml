name: swift
about: OpenStack Swift, an object store with a ring, quorums, handoff nodes and tombstones
promises: eventual
availability: majority,away=1 # writes need a quorum of the three replicas
replication: {n: 3, w: 2, sloppy: true, converges: true} # handoff nodes count towards a quorum
listings: {promises: eventual, ordered: true}
tried: 2.30.1 of Debian 12
packages: [python3-swift, memcached]
command: [python3, /etc/swift/node.py]
environment: # these halve the time that a node takes to start
  EVENTLET_NO_GREENDNS: "yes"
  SETUPTOOLS_USE_DISTUTILS: stdlib
files:
  /etc/swift/swift.conf: |
    [swift-hash]
    swift_hash_path_suffix = cartwheel
  # One node runs Swift's proxy, account, container and object servers and their replicators.
  # They are forked from one process, because each would take seconds to import the library.
  /etc/swift/node.py: |
    import array, os, subprocess, sys, time
    from pathlib import Path
    import eventlet, eventlet.wsgi
    from swift.account.server import AccountController
    from swift.common import swob, utils, wsgi
    from swift.common.direct_client import DirectClientException, direct_get_object
    from swift.common.middleware.list_endpoints import ListEndpointsMiddleware
    from swift.common.middleware.memcache import MemcacheMiddleware
    from swift.common.ring import RingData
    from swift.container.replicator import ContainerReplicator
    from swift.container.server import ContainerController
    from swift.obj.replicator import ObjectReplicator
    from swift.obj.server import ObjectController
    from swift.obj.updater import ObjectUpdater
    from swift.proxy.server import Application

    MEMBERS = '{{list "ADDRESS"}}'.split(",")
    PORTS = {"object": 6200, "container": 6201, "account": 6202}
    PART_POWER = 3
    CONF = {
        "devices": "/data", "mount_check": "false", "bind_ip": "{{.Address}}",
        "reclaim_age": "{{.Settings.reclaim_age}}", "sync_method": "ssync", "recon_cache_path": "/tmp",
        "account_autocreate": "true", "log_level": "WARNING", "log_max_line_length": "300",
        "log_udp_host": "127.0.0.1", # Swift insists on a syslog
        # Shorter than the defaults, so that nodes react within a fault of a few seconds.
        "node_timeout": "2", "http_timeout": "2", "container_update_timeout": "0.1",
        "error_suppression_interval": "2", "post_quorum_timeout": "0.1",
    }

    def device(i, port):
        return {"id": i, "region": 1, "zone": i, "weight": 1, "device": "d", "ip": MEMBERS[i],
                "port": port, "replication_ip": MEMBERS[i], "replication_port": port}

    def serve(app, port):
        eventlet.wsgi.server(wsgi.get_socket({"bind_port": port}), app, log_output=False,
                             protocol=wsgi.SwiftHttpProtocol)

    def proxy(log):
        app = Application(CONF, log)
        cached = ListEndpointsMiddleware(MemcacheMiddleware(app, CONF), CONF)

        @swob.wsgify
        def route(request):
            """Adds /local/ACCOUNT/CONTAINER/OBJECT, which asks only this node's object server."""
            if not request.path.startswith("/local/"):
                return cached
            name = [swob.wsgi_to_str(part) for part in request.split_path(4, 4, True)[1:]]
            try:
                return swob.Response(body=direct_get_object(
                    device({{.Number}} - 1, PORTS["object"]),
                    app.get_object_ring(0).get_part(*name), *name)[1])
            except DirectClientException as e:
                return swob.Response(status=e.http_status)
        serve(route, 8080)

    class ListingReplicator(ContainerReplicator):
        """Skips the queues of expiring objects, which only rsync could create on other nodes."""
        def _replicate_object(self, partition, path, node):
            if utils.hash_path("AUTH_cartwheel", "cartwheel") in path:
                return super()._replicate_object(partition, path, node)

    def replicator(log):
        """Runs a pass every second, and answers the quiescent command after a whole pass."""
        r, asked = ObjectReplicator(CONF, log), Path("/etc/swift/asked")
        # These two complete the listings. Below per_diff rows, containers need no rsync.
        updater = ObjectUpdater(CONF, log)
        containers = ListingReplicator({**CONF, "per_diff": "1000000"}, log)
        while True:
            answers = asked.exists()
            r._zero_stats()
            r.replicate()
            updater.begin = time.time()
            updater.object_sweep("/data/d")
            containers.run_once()
            if answers:
                syncs = r.total_stats.rsync + containers.stats["diff"]
                failures = r.total_stats.failure
                left = f"{syncs} syncs and {failures} failures in the last replication pass"
                Path("/etc/swift/left").write_text(left if syncs or failures else "")
                asked.unlink(missing_ok=True)
            time.sleep(1)

    def start(name, run):
        if os.fork() == 0:
            eventlet.hubs.use_hub(utils.get_hub())
            utils.eventlet_monkey_patch()
            run(utils.get_logger(CONF, name, log_to_console=True,
                                 fmt="%(asctime)s %(server)s: %(message)s"))
            os._exit(1)

    os.makedirs("/data/d", exist_ok=True)
    for kind, port in PORTS.items():
        owners = [array.array("H", [(part + r) % len(MEMBERS) for part in range(1 << PART_POWER)])
                  for r in range(3)]
        devices = [device(i, port) for i in range(len(MEMBERS))]
        RingData(owners, devices, 32 - PART_POWER).save(f"/etc/swift/{kind}.ring.gz")
    cache = subprocess.Popen("memcached --user=nobody --listen=127.0.0.1 --threads=1".split())
    for kind, server in [("object", ObjectController), ("container", ContainerController),
                         ("account", AccountController)]:
        start(kind, lambda log: serve(server(CONF, log), PORTS[kind]))
    start("proxy", proxy)
    start("replicator", replicator)
    sys.exit(f"process {os.wait()[0]} has ended")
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
events:
  handoff: Handoff requested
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
meanings:
  reclaim_age: for how many seconds a node keeps the tombstone of a deleted object
  reads: the first replica that has the object answers, or the newest of all (X-Newest)
published:
  - id: reclaim
    what: a node that returns after reclaim_age brings back deleted objects
    by: Swift's documentation
    source: https://docs.openstack.org/swift/latest/config/object_server_config.html
    test: --workload delete --set reclaim_age=2 --nemesis kill=one
    anomaly: resurrected
    passes: --set reclaim_age=604800
  - id: clock
    what: the proxy acknowledges and drops a put whose timestamp is older than the stored object
    by: Swift's source code, version 2.30.1
    source: https://github.com/openstack/swift/blob/2.30.1/swift/proxy/controllers/obj.py
    test: --workload register --nemesis clock=bump --rate 40 --settle 15s
    anomaly: lost-write
