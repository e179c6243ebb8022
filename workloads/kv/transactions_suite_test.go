package kv_test

import (
	"time"

	"cartwheel/harness/checker/isolation"
	"cartwheel/harness/suite"
)

// transactionTrials has each isolation level of a store twice: it satisfies that model, and
// violates the next stronger one.
var transactionTrials = []trial{
	{"etcd's transactions are strictly serializable", "", suite.Config{
		Suite: "etcd-txn", Target: "etcd", Workload: "txn-list-append", Nemesis: "partition",
		Rate: 100, Time: 15 * time.Second,
	}},
	{"PostgreSQL's serializable is serializable", "", suite.Config{
		Suite: "postgres", Target: "postgres", Workload: "txn-list-append", Nemesis: "pause,kill",
	}},
	{"PostgreSQL's serializable keeps a bank's total", "", suite.Config{
		Suite: "postgres-bank", Target: "postgres", Workload: "bank", Nemesis: "kill",
	}},
	{"PostgreSQL's repeatable read is snapshot isolation", "", suite.Config{
		Suite: "postgres-snapshot", Target: "postgres", Settings: "isolation=repeatable-read",
		Promises: "snapshot-isolation", Workload: "txn-list-append", Nemesis: "none",
	}},
	{"PostgreSQL's read committed is read committed", "", suite.Config{
		Suite: "postgres-committed", Target: "postgres", Settings: "isolation=read-committed",
		Promises: "read-committed", Workload: "txn-list-append", Nemesis: "none",
	}},
	{"PostgreSQL's read committed allows G-single", isolation.GSingle, suite.Config{
		Suite: "postgres-g-single", Target: "postgres", Settings: "isolation=read-committed",
		Promises: "snapshot-isolation", Workload: "txn-list-append", Nemesis: "none",
	}},
	{"PostgreSQL's read committed changes a bank's total", isolation.WrongTotal, suite.Config{
		Suite: "postgres-bank-committed", Target: "postgres", Settings: "isolation=read-committed",
		Workload: "bank", Nemesis: "none",
	}},
	{"Galera's repeatable read is read committed", "", suite.Config{
		Suite: "galera-committed", Target: "galera", Promises: "read-committed",
		Workload: "txn-list-append", Nemesis: "none", Rate: 200,
	}},
	{"Galera's snapshots are stale", isolation.GSingle + isolation.RealtimeSuffix, suite.Config{
		Suite: "galera-stale", Target: "galera", Settings: "snapshot=on",
		Promises: "strict-serializable", Workload: "txn-list-append", Nemesis: "none", Rate: 200,
	}},
}
