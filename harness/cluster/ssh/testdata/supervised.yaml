# etcd under a service manager that restarts it unless it was told to stop.
name: etcd
promises: linearizable
protocol: etcd
port: 2379
ssh:
  find: pgrep -x etcd
  stop: [sh, -c, "pkill -x supervise; pkill -x etcd"]
  start:
    - setsid
    - -f
    - supervise
    - "{{.Node}}"
    - "{{.Address}}"
    - '{{list "NODE=http://ADDRESS:2380"}}'
