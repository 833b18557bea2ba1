package fleet

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (d *etcd) exec(id regions.ReplicaID, argv []string) rollout.ExecResult {
	switch {
	case slices.Contains(argv, "--insecure-skip-tls-verify"):
		return d.connects(id, argv)
	case slices.Contains(argv, "disarm") && d.understands(id, argv):
		return etcdLimits{d}.disarm(id)
	case slices.Contains(argv, "get"):
		return d.get(id)
	}
	if to, answers := d.network.answering(id, argv); answers {
		return d.etcdctl(to, argv)
	}
	return timedOut()
}

// connects simulates a client that connects to a server and is rejected by it.
func (d *etcd) connects(id regions.ReplicaID, argv []string) rollout.ExecResult {
	if !d.reaches(id, argv) {
		return timedOut()
	}
	return rollout.ExecResult{
		Stderr:   "Error: rpc error: code = PermissionDenied desc = unexpected HTTP status code received from server: 403 (Forbidden)",
		ExitCode: 1,
	}
}

func (d *etcd) changes(argv []string) bool {
	return slices.Contains(argv, "move-leader") || slices.Contains(argv, "disarm") || memberCommand(argv) != nil
}

// printVoters returns false while there is no leader.
func (d *etcd) printVoters([]string) (stdout string, known bool) {
	if d.leader == (regions.ReplicaID{}) {
		return "", false
	}
	return d.memberTable().Stdout, true
}

// etcdctl simulates etcdctl in a member's container.
func (d *etcd) etcdctl(id regions.ReplicaID, argv []string) rollout.ExecResult {
	command := strings.Join(slices.DeleteFunc(slices.Clone(argv[1:]), func(arg string) bool {
		return slices.ContainsFunc([]string{"--endpoints=", "--cacert=", "--cert=", "--key="}, func(flag string) bool {
			return strings.HasPrefix(arg, flag)
		})
	}), " ")
	everywhere := slices.Contains(argv, "--cluster") || strings.HasPrefix(command, "member ") || command == "alarm list"
	switch {
	case !d.understands(id, argv):
		return timedOut()
	case d.mute[id], d.waits(id):
		return rollout.ExecResult{Stderr: "{\"level\":\"warn\"}\nError: context deadline exceeded", ExitCode: 1}
	case everywhere && d.roll.of(id).learner:
		return refusal("rpc not supported for learner")
	case strings.HasPrefix(command, "member list") && runsBefore(d, id, "v3.5.0"): // it is served from local state
		return d.memberTable()
	case everywhere && d.alone(id):
		return rollout.ExecResult{
			Stderr:   "{\"level\":\"warn\"}\nError: failed to fetch endpoints from etcd cluster member list: context deadline exceeded",
			ExitCode: 1,
		}
	}
	return runEtcdCommand(d, id, command, argv)
}

// runEtcdCommand simulates an etcdctl command that the member is able to serve.
func runEtcdCommand(d *etcd, id regions.ReplicaID, command string, argv []string) rollout.ExecResult {
	switch {
	case strings.HasPrefix(command, "endpoint health"):
		return d.health()
	case strings.HasPrefix(command, "member list"):
		return d.memberTable()
	case command == "alarm list":
		return etcdAlarms{d}.list()
	case memberCommand(argv) != nil:
		return d.change(id, memberCommand(argv))
	case strings.HasPrefix(command, "endpoint status --cluster"):
		return printed(d.statuses(d.reached()))
	case strings.HasPrefix(command, "endpoint status"):
		return d.says(id)
	case strings.HasPrefix(command, "move-leader"):
		return d.moveLeader(id, argv[len(argv)-1])
	}
	return rollout.ExecResult{Stderr: "unknown command " + command, ExitCode: 128}
}

// says simulates `endpoint status` for one member, and records whether it reported being the leader.
func (d *etcd) says(id regions.ReplicaID) rollout.ExecResult {
	if d.said == nil {
		d.said = map[regions.ReplicaID]saying{}
	}
	d.said[id] = saying{leads: d.leader == id, at: d.now()}
	answer := printed(d.statuses([]regions.ReplicaID{id}))
	if d.onSay != nil {
		d.onSay(id, d.said[id].leads)
	}
	return answer
}

// waits reports whether a member serves no clients yet: it has just started and there is no leader, or it is not a member at all.
func (d *etcd) waits(id regions.ReplicaID) bool {
	if own := d.roll.of(id); own == nil || own.disk != d.diskOf(id) {
		return true
	}
	m := d.members[id]
	return (m == nil || !m.up) && d.leader == (regions.ReplicaID{})
}

// alone reports whether there is no leader, or the member cannot reach or resolve its peers.
func (d *etcd) alone(id regions.ReplicaID) bool {
	return d.leader == (regions.ReplicaID{}) || d.cut[id] || d.lacks(id) == planner.FaultNames
}

func (d *etcd) get(id regions.ReplicaID) rollout.ExecResult {
	if d.cut[id] || d.leader == (regions.ReplicaID{}) {
		return timedOut()
	}
	return rollout.ExecResult{}
}

func printed(v any) rollout.ExecResult {
	data, err := json.Marshal(v)
	if err != nil {
		return rollout.ExecResult{Stderr: err.Error(), ExitCode: 1}
	}
	return rollout.ExecResult{Stdout: string(data) + "\n"}
}

// health queries every member that has client URLs. A learner rejects the read.
func (d *etcd) health() rollout.ExecResult {
	var rows []any
	alarms := etcdAlarms{d}.names()
	up, all := d.reached(), slices.DeleteFunc(d.roll.present(), func(e *entry) bool { return !e.reported })
	for _, e := range all {
		row := map[string]any{"endpoint": clientURL(e), "health": slices.Contains(up, e.replica), "took": "5ms"}
		if !slices.Contains(up, e.replica) {
			row["error"] = "context deadline exceeded"
		} else if len(alarms) > 0 {
			row["health"], row["error"] = false, "Active Alarm(s): "+strings.Join(alarms, " ")+" "
		}
		rows = append(rows, row)
	}
	result := printed(rows)
	if len(up) < len(all) || len(alarms) > 0 {
		result.ExitCode, result.Stderr = 1, "{\"level\":\"warn\"}\nError: unhealthy cluster"
	}
	return result
}

// memberTable omits zero values, as etcdctl does. An added member has no name until it has started.
func (d *etcd) memberTable() rollout.ExecResult {
	var rows []any
	for _, e := range d.roll.present() {
		row := map[string]any{"ID": e.id, "peerURLs": []string{peerURL(d.sought[e.replica], e.host)}}
		if e.reported || e.founder {
			row["name"] = e.name
		}
		if e.reported {
			row["clientURLs"] = []string{clientURL(e)}
		}
		if e.learner {
			row["isLearner"] = true
		}
		rows = append(rows, row)
	}
	return printed(map[string]any{"members": rows})
}

func (d *etcd) statuses(ids []regions.ReplicaID) []any {
	var rows []any
	for _, id := range ids {
		clusterID := etcdID
		if d.other != "" && id.Cluster == "west" {
			clusterID = d.other
		}
		status := map[string]any{
			"header": map[string]any{"cluster_id": json.Number(clusterID), "member_id": d.idOf(id)}, "raftTerm": d.term,
		}
		if status["dbSize"], status["dbSizeInUse"] = d.space.size(), d.space.size(); !runsBefore(d, id, "v3.6.0") {
			status["dbSizeQuota"] = etcdLimits{d}.quotaOf(id)
		}
		errors := etcdAlarms{d}.lines()
		if d.leader != (regions.ReplicaID{}) && !d.cut[id] { // zero values are omitted
			status["leader"] = d.idOf(d.leader)
		} else {
			errors = slices.Insert(errors, 0, "etcdserver: no leader")
		}
		if len(errors) > 0 {
			status["errors"] = errors
		}
		own := cmp.Or(d.roll.of(id), &entry{client: d.network.hostOf(id)})
		rows = append(rows, map[string]any{"Endpoint": clientURL(own), "Status": status})
	}
	return rows
}

func (d *etcd) moveLeader(asked regions.ReplicaID, hex string) rollout.ExecResult {
	if asked != d.leader {
		return rollout.ExecResult{Stderr: "Error: no leader endpoint given at [http://127.0.0.1:2379]", ExitCode: 128}
	}
	for _, id := range d.upIDs() {
		if strconv.FormatUint(d.idOf(id), 16) != hex {
			continue
		}
		if d.refuses[id] || d.onMove != nil && d.onMove(id) {
			return rollout.ExecResult{
				Stderr: "{\"level\":\"warn\"}\nError: etcdserver: request timed out, leader transfer took too long", ExitCode: 1,
			}
		}
		d.moves++
		d.lead(id)
		return rollout.ExecResult{Stdout: "Leadership transferred\n"}
	}
	return rollout.ExecResult{Stderr: "Error: etcdserver: bad leader transferee", ExitCode: 1}
}
