# etcd on hosts without a service manager. The test writes /usr/local/bin/run-etcd.
name: etcd
promises: linearizable
protocol: etcd
port: 2379
ready: [sh, -c, "etcdctl endpoint status"]
ssh:
  find: pgrep -x etcd
  start: [run-etcd, "{{.Node}}", "{{.Address}}", '{{list "NODE=http://ADDRESS:2380"}}']
  logs: cat /var/log/cartwheel-start.log
hooks:
  defrag:
    run: etcdctl defrag
    prints: Finished defragmenting
