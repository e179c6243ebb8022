name: garage
about: K2V of Garage, a key-value store after the Dynamo paper, over HTTP
promises: siblings
availability: majority,away=1 # a quorum of the three replicas
untried: true
tried: the client has run only against a fake server, and never against the official image dxflrs/garage:v2.0.0
prepare:
  - garage key import --yes GKca27eee1ca27eee1ca27eee1 ca27eee1ca27eee1ca27eee1ca27eee1ca27eee1ca27eee1ca27eee1ca27eee1
  - garage bucket create cartwheel
  - garage bucket allow --read --write --key GKca27eee1ca27eee1ca27eee1 cartwheel
port: 3904
protocol: k2v
notice: 90s # five pings 15 s apart must fail, the last after 10 s (src/net/peering.rs)
settle: "{{.Settings.settle}}"
settings:
  region: [garage, ...]
  settle: [12m, ...]
meanings:
  region: s3_region in the configuration of Garage
  settle: the deadline for replicas to converge after the last fault; anti-entropy runs every 10 minutes
published:
  - what: a put may be stored even though it returned an error, and a put may be stored twice
    by: specification of K2V
    source: https://git.deuxfleurs.fr/Deuxfleurs/garage/src/branch/main/doc/drafts/k2v-spec.md
    test: --workload register
