package rpc

import (
	"fmt"
	"time"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storepb"
)

// StatusToProto converts the state of a node.
func StatusToProto(st admin.Status) *storepb.StatusReply {
	reply := &storepb.StatusReply{
		Node:             string(st.Node),
		NodeNumber:       st.NodeNumber,
		Incarnation:      st.Incarnation,
		RingDigest:       st.RingDigest,
		UptimeNanos:      int64(st.Uptime),
		Hints:            st.Hints,
		InFlight:         st.InFlight,
		WriteAgeNanos:    int64(st.WriteAge),
		Fault:            st.Fault,
		Settled:          st.Settled,
		Counters:         st.Counters,
		WallNanos:        st.Wall.UnixNano(),
		Version:          st.Version.Number,
		VersionId:        st.Version.ID,
		LiveVersions:     uint32(st.Live),
		Draining:         st.Draining,
		Damage:           st.Damage,
		ClockOffsetNanos: optionalNanos(st.ClockKnown, st.ClockOffset),
		DamagedDirs:      st.DamagedDirs,
		Fenced:           st.Fenced,
		Unconfirmed:      st.Unconfirmed,
		Cluster:          st.Cluster,
		Backups:          st.Backups,
		Conflict:         st.Conflict,
		StoresBackupIds:  st.StoresBackupIDs,
	}

	for _, key := range st.Quarantined {
		reply.Quarantined = append(reply.Quarantined, []byte(key))
	}

	for _, p := range st.Peers {
		reply.Peers = append(reply.Peers, &storepb.PeerStatus{
			Node:             string(p.Node),
			Up:               p.Up,
			Compared:         p.Compared,
			CleanAgeNanos:    int64(p.CleanAge),
			ClockOffsetNanos: optionalNanos(p.ClockKnown, p.ClockOffset),
		})
	}
	return reply
}

// optionalNanos returns the value of an optional field.
func optionalNanos(known bool, d time.Duration) *int64 {
	if !known {
		return nil
	}
	return (*int64)(&d)
}

// StatusOf converts a reply of Status.
func StatusOf(r *storepb.StatusReply) admin.Status {
	st := admin.Status{
		Node:        store.NodeID(r.GetNode()),
		NodeNumber:  r.GetNodeNumber(),
		Incarnation: r.GetIncarnation(),
		RingDigest:  r.GetRingDigest(),
		Uptime:      time.Duration(r.GetUptimeNanos()),
		Hints:       r.GetHints(),
		InFlight:    r.GetInFlight(),
		WriteAge:    time.Duration(r.GetWriteAgeNanos()),
		Fault:       r.GetFault(),
		Settled:     r.GetSettled(),
		Counters:    r.GetCounters(),
		Wall:        time.Unix(0, r.GetWallNanos()),
		Version:     transition.Stamp{Number: r.GetVersion(), ID: r.GetVersionId()},
		Live:        int(r.GetLiveVersions()),
		Draining:    r.GetDraining(),
		Damage:      r.GetDamage(),
		ClockOffset: time.Duration(r.GetClockOffsetNanos()),
		ClockKnown:  r != nil && r.ClockOffsetNanos != nil,
		DamagedDirs: r.GetDamagedDirs(),
		Fenced:      r.GetFenced(),
		Unconfirmed: r.GetUnconfirmed(),
		Cluster:     r.GetCluster(),
		Backups:     r.GetBackups(),
		Conflict:    r.GetConflict(),

		StoresBackupIDs: r.GetStoresBackupIds(),
	}

	for _, key := range r.GetQuarantined() {
		st.Quarantined = append(st.Quarantined, store.Key(key))
	}

	for _, p := range r.GetPeers() {
		st.Peers = append(st.Peers, admin.PeerStatus{
			Node:        store.NodeID(p.GetNode()),
			Up:          p.GetUp(),
			Compared:    p.GetCompared(),
			CleanAge:    time.Duration(p.GetCleanAgeNanos()),
			ClockOffset: time.Duration(p.GetClockOffsetNanos()),
			ClockKnown:  p != nil && p.ClockOffsetNanos != nil,
		})
	}
	return st
}

// CopyToProto converts what a node stores for a key.
func CopyToProto(c admin.Copy) *storepb.ReadReplicaReply {
	versions := make([]*storepb.Version, 0, len(c.Siblings))
	for _, s := range c.Siblings {
		versions = append(versions, &storepb.Version{
			Value: s.Value, Tombstone: s.Tombstone,
			WriteId: writeIDToProto(s.WriteID),
		})
	}

	return &storepb.ReadReplicaReply{
		Node:      string(c.Node),
		Owner:     c.Owner,
		Versions:  versions,
		Context:   c.Context,
		State:     c.State,
		Vector:    c.Vector,
		HintedFor: NamesToProto(c.HintedFor),
		Owners:    NamesToProto(c.Owners),
	}
}

// CopyOf converts a reply of ReadReplica.
func CopyOf(r *storepb.ReadReplicaReply) (admin.Copy, error) {
	siblings, err := siblingsFromProto(r.GetVersions(), nil)
	return admin.Copy{
		Node:      store.NodeID(r.GetNode()),
		Owner:     r.GetOwner(),
		Siblings:  siblings,
		Context:   r.GetContext(),
		State:     r.GetState(),
		Vector:    r.GetVector(),
		HintedFor: nodeIDsFromProto(r.GetHintedFor()),
		Owners:    nodeIDsFromProto(r.GetOwners()),
	}, err
}

// HintStatsToProto converts the numbers of hints.
func HintStatsToProto(stats []admin.HintStat) *storepb.HintStatsReply {
	reply := &storepb.HintStatsReply{}
	for _, h := range stats {
		reply.Targets = append(reply.Targets,
			&storepb.HintStatsReply_Target{Node: string(h.Target), Hints: h.Hints, Bytes: h.Bytes})
	}
	return reply
}

// HintStatsOf converts a reply of HintStats.
func HintStatsOf(r *storepb.HintStatsReply) []admin.HintStat {
	var out []admin.HintStat
	for _, t := range r.GetTargets() {
		out = append(out, admin.HintStat{
			Target: store.NodeID(t.GetNode()), Hints: t.GetHints(),
			Bytes: t.GetBytes(),
		})
	}
	return out
}

// DrainToProto converts the progress of draining.
func DrainToProto(d admin.Drain) *storepb.DrainReply {
	return &storepb.DrainReply{Node: string(d.Node), Draining: d.Draining, InFlight: d.InFlight}
}

// DrainOf converts a reply of Drain.
func DrainOf(r *storepb.DrainReply) admin.Drain {
	return admin.Drain{Node: store.NodeID(r.GetNode()), Draining: r.GetDraining(), InFlight: r.GetInFlight()}
}

// TreeReportToProto converts the description of the hash trees.
func TreeReportToProto(report admin.TreeReport) *storepb.TreesReply {
	reply := &storepb.TreesReply{Node: string(report.Node)}
	for _, t := range report.Trees {
		reply.Trees = append(reply.Trees,
			&storepb.TreesReply_Tree{Partition: uint32(t.Partition), Root: t.Root[:], Keys: uint64(t.Keys)})
	}

	if c := report.Check; c != nil {
		reply.Check = &storepb.TreesReply_Check{
			Keys:       uint64(c.Keys),
			Leaves:     uint64(c.Leaves),
			Orphans:    uint64(c.Orphans),
			Damaged:    uint64(c.Damaged),
			Trees:      uint64(c.Trees),
			Tombstones: uint64(c.Tombstones),
		}
	}
	return reply
}

// TreeReportOf converts a reply of Trees.
func TreeReportOf(r *storepb.TreesReply) (admin.TreeReport, error) {
	report := admin.TreeReport{Node: store.NodeID(r.GetNode())}
	for _, t := range r.GetTrees() {
		root, err := SumOf(t.GetRoot())
		if err != nil {
			return report, err
		}
		report.Trees = append(report.Trees,
			admin.TreeStat{Partition: ring.Partition(t.GetPartition()), Root: root, Keys: int(t.GetKeys())})
	}

	if c := r.GetCheck(); c != nil {
		report.Check = &admin.TreeCheck{
			Keys:       int(c.GetKeys()),
			Leaves:     int(c.GetLeaves()),
			Orphans:    int(c.GetOrphans()),
			Damaged:    int(c.GetDamaged()),
			Trees:      int(c.GetTrees()),
			Tombstones: int(c.GetTombstones()),
		}
	}
	return report, nil
}

// SumOf converts a sum of a hash tree.
func SumOf(b []byte) (merkle.Sum, error) {
	if len(b) != len(merkle.Sum{}) {
		return merkle.Sum{}, fmt.Errorf("sum of %d bytes, want %d: %w", len(b), len(merkle.Sum{}), store.ErrInvalid)
	}
	return merkle.Sum(b), nil
}

// BackupToProto converts the description of a backup.
func BackupToProto(node store.NodeID, b admin.Backup) *storepb.BackupReply {
	return &storepb.BackupReply{Node: string(node), Dir: b.Dir, Bytes: uint64(b.SizeBytes)}
}

// ArchiveToProto converts the description of an archive.
func ArchiveToProto(node store.NodeID, c admin.Archive) *storepb.BackupReply {
	return &storepb.BackupReply{
		Node: string(node), Dir: c.File,
		Bytes: uint64(c.SizeBytes), Keys: uint64(c.Keys), LeftOut: uint64(c.LeftOut),
	}
}

// ArchiveOf converts a reply of Backup for one partition.
func ArchiveOf(r *storepb.BackupReply) admin.Archive {
	return admin.Archive{
		File: r.GetDir(), Keys: int(r.GetKeys()), LeftOut: int(r.GetLeftOut()),
		SizeBytes: int64(r.GetBytes()),
	}
}
