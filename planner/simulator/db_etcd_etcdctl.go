package simulator

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (d *fakeEtcd) execCommand(id regions.ReplicaID, argv []string) rollout.ExecResult {
	switch {
	case slices.Contains(argv, "--insecure-skip-tls-verify"):
		return d.runConnectivityProbe(id, argv)
	case slices.Contains(argv, "disarm") && d.acceptsClientTLS(id, argv):
		return etcdQuotaEnforcer{d}.disarmAlarms(id)
	case slices.Contains(argv, "get"):
		return d.runLinearizableRead(id)
	}
	if to, reachable := d.sim.network.commandTarget(id, argv); reachable {
		return d.runEtcdctl(to, argv)
	}
	return timeoutResult()
}

// runConnectivityProbe simulates a client that connects to a server and is rejected by it.
func (d *fakeEtcd) runConnectivityProbe(id regions.ReplicaID, argv []string) rollout.ExecResult {
	if !d.canConnect(id, argv) {
		return timeoutResult()
	}
	return rollout.ExecResult{
		Stderr:   "Error: rpc error: code = PermissionDenied desc = unexpected HTTP status code received from server: 403 (Forbidden)",
		ExitCode: 1,
	}
}

func (d *fakeEtcd) isMutatingCommand(argv []string) bool {
	return slices.Contains(argv, "move-leader") || slices.Contains(argv, "disarm") || memberSubcommand(argv) != nil
}

// runEtcdctl simulates etcdctl in a member's container.
func (d *fakeEtcd) runEtcdctl(id regions.ReplicaID, argv []string) rollout.ExecResult {
	command := strings.Join(slices.DeleteFunc(slices.Clone(argv[1:]), func(arg string) bool {
		return slices.ContainsFunc([]string{"--endpoints=", "--cacert=", "--cert=", "--key="}, func(flag string) bool {
			return strings.HasPrefix(arg, flag)
		})
	}), " ")
	clusterWide := slices.Contains(argv, "--cluster") || strings.HasPrefix(command, "member ") || command == "alarm list"
	switch {
	case !d.acceptsClientTLS(id, argv):
		return timeoutResult()
	case d.unresponsive[id], d.isWaitingForLeader(id):
		return rollout.ExecResult{Stderr: "{\"level\":\"warn\"}\nError: context deadline exceeded", ExitCode: 1}
	case clusterWide && d.members.byReplica(id).learner:
		return etcdErrorResult("rpc not supported for learner")
	case d.listsMembersLocally(id, command):
		return d.runMemberList(id)
	case clusterWide && d.isIsolated(id):
		return rollout.ExecResult{
			Stderr:   "{\"level\":\"warn\"}\nError: failed to fetch endpoints from etcd cluster member list: context deadline exceeded",
			ExitCode: 1,
		}
	}
	return runEtcdCommand(d, id, command, argv)
}

// listsMembersLocally reports whether a command lists the members without needing a quorum.
func (d *fakeEtcd) listsMembersLocally(id regions.ReplicaID, command string) bool {
	return strings.HasPrefix(command, "member list") && (strings.Contains(command, "--consistency=s") || runsVersionBefore(d, id, "v3.5.0"))
}

// runEtcdCommand simulates an etcdctl command that the member is able to serve.
func runEtcdCommand(d *fakeEtcd, id regions.ReplicaID, command string, argv []string) rollout.ExecResult {
	switch {
	case strings.HasPrefix(command, "endpoint health"):
		return d.runEndpointHealth()
	case strings.HasPrefix(command, "member list"):
		return d.runMemberList(id)
	case command == "alarm list":
		return etcdAlarms{d}.runAlarmList()
	case memberSubcommand(argv) != nil:
		return d.runMemberCommand(id, memberSubcommand(argv))
	case strings.HasPrefix(command, "endpoint status --cluster"):
		return jsonResult(d.endpointStatuses(d.reachableReplicas()))
	case strings.HasPrefix(command, "endpoint status"):
		return d.reportOwnStatus(id)
	case strings.Contains(command, "endpoint hashkv"):
		return d.runHashKV(id)
	case strings.HasPrefix(command, "move-leader"):
		return d.moveLeader(id, argv[len(argv)-1])
	}
	return rollout.ExecResult{Stderr: "unknown command " + command, ExitCode: 128}
}

// reportOwnStatus simulates `endpoint status` for one member, and records whether it reported being the leader.
func (d *fakeEtcd) reportOwnStatus(id regions.ReplicaID) rollout.ExecResult {
	if d.leaderReports == nil {
		d.leaderReports = map[regions.ReplicaID]leaderReport{}
	}
	d.leaderReports[id] = leaderReport{isLeader: d.leader == id, at: d.sim.now()}
	result := jsonResult(d.endpointStatuses([]regions.ReplicaID{id}))
	if d.onLeaderReport != nil {
		d.onLeaderReport(id, d.leaderReports[id].isLeader)
	}
	return result
}

// isWaitingForLeader reports whether a member serves no clients yet: it has not heard from a leader since it started, or it is not a
// member at all.
func (d *fakeEtcd) isWaitingForLeader(id regions.ReplicaID) bool {
	if own := d.members.byReplica(id); own == nil || own.volume != d.sim.dataVolumeOf(id) {
		return true
	}
	m := d.replicaStatuses[id]
	return (m == nil || !m.up) && d.leader == (regions.ReplicaID{}) || d.isStarting(id)
}

// isIsolated reports whether there is no leader, or the member cannot reach or resolve its peers.
func (d *fakeEtcd) isIsolated(id regions.ReplicaID) bool {
	return d.leader == (regions.ReplicaID{}) || d.partitioned[id] || d.networkFaultOf(id) == planner.FaultDNS
}

func (d *fakeEtcd) runLinearizableRead(id regions.ReplicaID) rollout.ExecResult {
	if d.partitioned[id] || d.leader == (regions.ReplicaID{}) || d.isStarting(id) {
		return timeoutResult()
	}
	return rollout.ExecResult{}
}

func jsonResult(v any) rollout.ExecResult {
	data, err := json.Marshal(v)
	if err != nil {
		return rollout.ExecResult{Stderr: err.Error(), ExitCode: 1}
	}
	return rollout.ExecResult{Stdout: string(data) + "\n"}
}

// runEndpointHealth queries every member that has client URLs. A learner rejects the read.
func (d *fakeEtcd) runEndpointHealth() rollout.ExecResult {
	type healthRow struct {
		Endpoint string `json:"endpoint"`
		Health   bool   `json:"health"`
		Took     string `json:"took"`
		Error    string `json:"error,omitempty"`
	}
	var rows []healthRow
	alarms := etcdAlarms{d}.activeAlarmNames()
	up, all := d.healthyReplicas(), slices.DeleteFunc(d.members.currentMembers(), func(e *databaseMember) bool { return !e.started })
	for _, e := range all {
		row := healthRow{Endpoint: clientURL(e), Health: slices.Contains(up, e.replica), Took: "5ms"}
		if !row.Health {
			row.Error = "context deadline exceeded"
		} else if len(alarms) > 0 {
			row.Health, row.Error = false, "Active Alarm(s): "+strings.Join(alarms, " ")+" "
		}
		rows = append(rows, row)
	}
	result := jsonResult(rows)
	if len(up) < len(all) || len(alarms) > 0 {
		result.ExitCode, result.Stderr = 1, "{\"level\":\"warn\"}\nError: unhealthy cluster"
	}
	return result
}

// runMemberList omits zero values, as etcdctl does. An added member has no name until it has started.
func (d *fakeEtcd) runMemberList(queried regions.ReplicaID) rollout.ExecResult {
	type memberRow struct {
		ID         uint64   `json:"ID"`
		Name       string   `json:"name,omitempty"`
		PeerURLs   []string `json:"peerURLs"`
		ClientURLs []string `json:"clientURLs,omitempty"`
		IsLearner  bool     `json:"isLearner,omitempty"`
	}
	var rows []memberRow
	for _, e := range d.members.currentMembers() {
		row := memberRow{ID: e.id, PeerURLs: []string{peerURL(d.peerSchemes[e.replica], e.peerHost)}, IsLearner: e.learner}
		if e.started || e.initial {
			row.Name = e.name
		}
		if e.started {
			row.ClientURLs = []string{clientURL(e)}
		}
		rows = append(rows, row)
	}
	return jsonResult(map[string]any{"header": map[string]any{"cluster_id": d.reportedClusterID(queried)}, "members": rows})
}

func (d *fakeEtcd) reportedClusterID(queried regions.ReplicaID) json.Number {
	if d.foreignClusterID != "" && queried.Cluster == "west" {
		return json.Number(d.foreignClusterID)
	}
	return json.Number(d.id)
}

// etcdCommitIndex is constant, because only the distance from it is simulated.
const etcdCommitIndex = 1_000_000

// etcdEndpointStatus is a row of `endpoint status`.
type etcdEndpointStatus struct {
	Endpoint string `json:"Endpoint"`
	Status   struct {
		Header struct {
			ClusterID json.Number `json:"cluster_id"`
			MemberID  uint64      `json:"member_id"`
		} `json:"header"`
		RaftTerm         int      `json:"raftTerm"`
		RaftAppliedIndex int64    `json:"raftAppliedIndex"`
		DBSize           int64    `json:"dbSize"`
		DBSizeInUse      int64    `json:"dbSizeInUse"`
		DBSizeQuota      *int64   `json:"dbSizeQuota,omitempty"`
		StorageVersion   string   `json:"storageVersion,omitempty"`
		Leader           uint64   `json:"leader,omitempty"`
		Errors           []string `json:"errors,omitempty"`
		IsLearner        bool     `json:"isLearner,omitempty"`
	} `json:"Status"`
}

func (d *fakeEtcd) endpointStatuses(ids []regions.ReplicaID) []etcdEndpointStatus {
	return lists.Map(ids, func(id regions.ReplicaID) etcdEndpointStatus {
		own := d.members.byReplica(id)
		if own == nil {
			own = &databaseMember{clientHost: d.sim.network.advertisedHost(id)}
		}
		row := etcdEndpointStatus{Endpoint: clientURL(own)}
		status := &row.Status
		status.Header.ClusterID, status.Header.MemberID = d.reportedClusterID(id), d.memberIDOf(id)
		status.RaftTerm, status.DBSize, status.DBSizeInUse = d.term, d.backend.dbSize(), d.backend.dbSize()
		if !runsVersionBefore(d, id, "v3.6.0") {
			status.DBSizeQuota = new(etcdQuotaEnforcer{d}.memberQuota(id))
			if version := d.versions.limited(d.versions.current); version != "" {
				status.StorageVersion = version + ".0"
			}
		}
		status.RaftAppliedIndex, status.IsLearner = etcdCommitIndex-d.lag[id], own.learner
		status.Errors = etcdAlarms{d}.formatAlarms()
		if d.leader != (regions.ReplicaID{}) && !d.partitioned[id] {
			status.Leader = d.memberIDOf(d.leader)
		} else {
			status.Errors = slices.Insert(status.Errors, 0, "etcdserver: no leader")
		}
		return row
	})
}

func (d *fakeEtcd) moveLeader(queried regions.ReplicaID, hex string) rollout.ExecResult {
	if queried != d.leader {
		return rollout.ExecResult{Stderr: "Error: no leader endpoint given at [http://127.0.0.1:2379]", ExitCode: 128}
	}
	for _, id := range d.upReplicas() {
		if strconv.FormatUint(d.memberIDOf(id), 16) != hex {
			continue
		}
		if d.refusesLeadership[id] || d.onTransfer != nil && d.onTransfer(id) {
			return rollout.ExecResult{
				Stderr: "{\"level\":\"warn\"}\nError: etcdserver: request timed out, leader transfer took too long", ExitCode: 1,
			}
		}
		d.leaderTransfers++
		d.setLeader(id)
		return rollout.ExecResult{Stdout: "Leadership transferred\n"}
	}
	return rollout.ExecResult{Stderr: "Error: etcdserver: bad leader transferee", ExitCode: 1}
}
