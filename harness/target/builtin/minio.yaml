name: minio
about: an S3 object store with erasure coding and quorums, here with one drive on each node
# MinIO guarantees read-after-write and list-after-write consistency, except on ext4 and NFS
# (docs/distributed/README.md in its source).
promises: quorum
listings: {promises: quorum, ordered: true}
tried: the release of 2025-07-18 and commit 7aac2a2c5 of 2026-02-12, built from source; not the official image minio/minio
image: minio/minio:RELEASE.2025-09-07T16-13-09Z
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
