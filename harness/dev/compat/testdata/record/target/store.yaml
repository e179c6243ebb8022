# A target file as a user may have written it, with every field that goes with an image.
name: shop
about: keeps each key in a file
promises: linearizable
image: shop:1
nodes: 0x3
least: 1
entrypoint: [/bin/shop]
command: serve --id {{.Node}} --peers '{{list "NODE=ADDRESS:7000" " "}}' --reads {{.Settings.reads}}
user: shop
environment:
  <<: {FIRST: "{{.First}}"}
  PLACE: "{{.Number}} of {{.Nodes}}, after {{.Previous}}, beside {{.Others}}"
files:
  /etc/shop.conf: |
    listen {{.Address}}
    {{if eq .Number 1}}bootstrap{{end}}
port: 8001
data: /var/lib/shop
pauses: main
ready: [probe, :8001, http://localhost/health?ready, -]
once:
  - [shop, init]
  - shop join "{{.Address}}"
notice: 1s
settle: 1s
settings:
  reads: [all, one]
  label: [none, ...]
meanings: {reads: how many nodes a get asks}
weaker: {reads=one: eventual}
prepare: [make an empty folder]
untried: true
published:
  - {what: stale reads, by: its authors, source: its manual, test: --set reads=one}
client: sh client.sh
