name: minio
about: an S3 object store with erasure coding and quorums, here with one drive on each node
# MinIO guarantees read-after-write and list-after-write consistency, except on ext4 and NFS
# (minio/docs/distributed/README.md in its source).
promises: quorum
listings: {promises: quorum, ordered: true}
tried: the releases of 2025-07-18 and 2025-09-07, and commit 7aac2a2c5 of 2026-02-12, built from source; the official image minio/minio is untested
image: minio/minio:RELEASE.2025-09-07T16-13-09Z
image-advice: >-
  MinIO has withdrawn its images from Docker Hub. Pass --image with a copy from another registry, or
  with your own build. The image needs the programs minio, sh and curl.
nodes: 4
least: 4
entrypoint: [sh, -c]
command: ['exec minio server --address :9000 {{list "http://ADDRESS:9000/data" " "}}']
environment:
  MINIO_ROOT_USER: "{{.Settings.user}}"
  MINIO_ROOT_PASSWORD: "{{.Settings.password}}"
  MINIO_UPDATE: "off"
  MINIO_CALLHOME_ENABLE: "off"
  MINIO_BROWSER: "off"
  MINIO_CI_CD: "1" # allows a drive on the root file system
  MINIO_STORAGE_CLASS_STANDARD: "EC:{{.Settings.parity}}"
  MINIO_STORAGE_CLASS_OPTIMIZE: "{{.Settings.optimize}}"
ready: [curl, -sSf, "http://127.0.0.1:9000/minio/health/cluster"]
port: 9000
data: /data
protocol: s3
direct: true
timeout: 3s
known:
  - failure: truncated-listing without faults
    reason: by design, a listing with max-keys=1 ends at an object whose name is the prefix (minio/minio 13000)
  - fault: power
    reason: a power loss is simulated on ext4, for which MinIO guarantees no consistency
vary:
  parity: ["2", "1"]
  optimize: [availability, capacity]
settings:
  user: [minioadmin, ...]
  password: [minioadmin, ...]
  parity: ["2", "1", ...]
  optimize: [availability, capacity]
meanings:
  user: the access key ID
  password: the secret key
  parity: how many drives hold the parity of an object; MinIO's default for four drives is 2
  optimize: with "availability", an object gets more parity if drives are offline when it is written
published:
  - id: missing-object
    what: a put with If-Match succeeds if the object does not exist
    by: MinIO's issue tracker, 2025
    source: https://github.com/minio/minio/issues/21526
    version: RELEASE.2025-07-18T21-56-31Z
    test: --workload cas-register --nemesis none --rate 40 --time 10s
    anomaly: ignored-condition
    defect: true
    fixed: RELEASE.2025-09-07T16-13-09Z
    manual: true
  - id: read-quorum
    what: a put with a wrong If-Match succeeds if too few drives are online to read the object
    by: MinIO's issue tracker, 2025
    source: https://github.com/minio/minio/issues/21603
    version: RELEASE.2025-09-07T16-13-09Z
    test: --set parity=1,optimize=capacity --promises eventual --workload cas-register --nemesis kill --keys 100 --rate 25 --time 40s --timeout 10s
    # Objects that n1 has missed cannot be read while n2 is down, but they can be written.
    schedule: |
      [
        {"id": "f1", "kind": "kill", "name": "n1", "nodes": ["n1"], "start": "1s", "stop": "12s"},
        {"id": "f2", "kind": "kill", "name": "n2", "nodes": ["n2"], "start": "11s", "stop": "34s"}
      ]
    anomaly: ignored-condition
    defect: true
    fixed: 7aac2a2c5
    manual: true
  - id: lost-write
    what: undoing a failed overwrite deletes the previous, acknowledged object on remote drives
    by: found with cartwheel
    source: https://github.com/minio/minio/blob/7aac2a2c5/cmd/storage-rest-server.go#L365
    version: 7aac2a2c5
    test: --workload register --nemesis partition --fault-time 3s --gap-time 2s --concurrency 24 --writes 80 --keys 200 --rate 300 --timeout 2s --settle 10s
    anomaly: lost-write
    defect: true
    passes: --workload unique --keys 0 --rate 15
    manual: true
