package view

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/regions"
)

// Text prints the status as a summary sentence, an overview, tables and details.
func (s *Status) Text(w io.Writer, style Style) {
	s.judge()
	style.text(w, style.paint(map[condition.Tone]string{condition.Good: green, condition.Fair: yellow, condition.Bad: red}[s.tone],
		s.summary), 2)
	if s.next != "" {
		style.text(w, s.next, 2)
	}
	page := statusPage{s, style}
	fmt.Fprintln(w)
	style.writeTable(w, "", page.overview())
	for _, rows := range [][][]string{page.clusters(), page.statefulSets(), page.replicas()} {
		if len(rows) > 1 {
			fmt.Fprintln(w)
			style.headedTable(w, "", rows)
		}
	}
	if details := page.details(); len(details) > 0 {
		style.heading(w, "Details")
		for _, line := range details {
			style.text(w, "  - "+line, 4)
		}
	}
	gauge{s}.remedy(w, style)
}

// statusPage renders the parts of a status.
type statusPage struct {
	*Status
	style Style
}

func (p statusPage) overview() [][]string {
	rows := [][]string{
		{"Deployment:", p.Deployment},
		{"Database ID:", p.database()},
		{"DNS zone:", p.Zone},
		{"Survival goal:", survivalGoal(p.Promise, p.WhileUpdating)},
		{"Fault tolerance:", p.faultTolerance()},
	}
	return slices.DeleteFunc(rows, func(row []string) bool { return row[1] == "" })
}

func (p statusPage) database() string {
	switch {
	case p.unsure != nil:
		return "the state ConfigMaps disagree: " + p.unsure.Error()
	case p.DatabaseID == "":
		return ""
	}
	return regions.InLine(p.DatabaseID)
}

// dnsCheck says how DNS was checked, if that matters: a lookup failed or was skipped, or only a temporary DNS server was queried.
func (p statusPage) dnsCheck() string {
	temporary := len(p.topology.NameServers()) == 0 && p.topology.NameServerInCluster() == nil
	text := ""
	p.members(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if temporary || m.NameOK != nameRight && !p.awaitsDNS(m) {
			text = p.Authority
		}
	})
	return text
}

// faultTolerance is based on pod readiness. Replicas in unreachable clusters count as down, although they may be up.
func (p statusPage) faultTolerance() string {
	var unreachable []string
	for _, c := range p.Clusters {
		if !c.Reachable {
			unreachable = append(unreachable, c.Name)
		}
	}
	text := p.Exposure.String()
	switch {
	case p.nothingThere(), p.State == condition.Corrupt: // readiness is meaningless during that alarm
		return ""
	case len(unreachable) == len(p.Clusters):
		return "unknown"
	case p.work == condition.Installing, len(unreachable) == 0 && !regions.HoldsData(p.topology, p.states):
		return notInitialised
	case !p.Exposure.Available():
		text = p.style.paint(red, text)
	case p.Promise != regions.FailureNone && !p.Exposure.Survives[p.Promise]:
		text = p.style.paint(yellow, text)
	}
	if len(unreachable) > 0 {
		text += ", counting the replicas in " + strings.Join(unreachable, ", ") + " as down"
	}
	if rule := weakestRule(p.Replication); rule != "" {
		text += ", based on " + rule
	}
	return text
}

func (p statusPage) clusters() [][]string {
	rows := [][]string{{"CLUSTER", "REGION", "STATUS", "KUBERNETES", "LOCK"}}
	for _, c := range p.Clusters {
		rows = append(rows, []string{c.Name, c.Region, p.clusterState(c), cell(c.Version), p.lockState(c)})
	}
	return rows
}

func cell(text string) string { return cmp.Or(told(text), "-") }

func (p statusPage) clusterState(c ClusterStatus) string {
	switch {
	case !c.Reachable:
		return p.style.paint(red, "Unreachable")
	case c.NamespaceGoes:
		return p.style.paint(red, "NamespaceTerminating")
	case c.Evacuation != nil && c.Evacuation.Doubt == "":
		return p.style.paint(yellow, "Evacuated")
	case c.Leaves:
		return p.style.paint(yellow, "PendingRemoval")
	}
	return "Reachable"
}

func (p statusPage) lockState(c ClusterStatus) string {
	switch l := c.Lease; {
	case !c.Reachable:
		return "-"
	case l == nil, !l.Held:
		return "free"
	case l.Expired:
		return p.style.paint(yellow, "expired")
	}
	return "held"
}

func (p statusPage) statefulSets() [][]string {
	rows := [][]string{{"STATEFULSET", "DESIRED", "CURRENT", "READY", "PARTITION"}}
	for _, c := range p.Clusters {
		for _, pool := range c.Pools {
			ready := slices.DeleteFunc(slices.Clone(pool.Members), func(m ReplicaStatus) bool { return !m.Ready })
			rows = append(rows, []string{
				c.Name + "/" + pool.Name, fmt.Sprint(pool.Want), fmt.Sprint(pool.Replicas), fmt.Sprint(len(ready)), partitionText(pool),
			})
		}
	}
	return rows
}

func partitionText(p PoolStatus) string {
	switch {
	case p.BeingDeleted:
		return "- (being deleted)"
	case p.Hold == "gone":
		return "- (missing)"
	case p.Hold == "not installed":
		return "- (not installed)"
	}
	return fmt.Sprintf("%d (%s)", p.Partition, cmp.Or(map[string]string{"held": "pinned", "not held": "not pinned"}[p.Hold], p.Hold))
}

func (p statusPage) replicas() [][]string {
	rows := [][]string{{"REPLICA", "STATUS", "VERSION", "DNS", "ZONE", "NODE"}}
	p.members(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		rows = append(rows, []string{
			regions.InLine(m.ID.String()), p.style.paint(p.replicaState(m)), cell(imageTag(m.Image)), p.dnsState(m), cell(m.Zone),
			cell(m.Node),
		})
	})
	return rows
}

// replicaState returns a word like the one that kubectl shows for the pod, and its colour.
func (p statusPage) replicaState(m ReplicaStatus) (code, word string) {
	pod := p.pod(m.ID)
	switch {
	case m.Move == regions.MoveJoins:
		return yellow, "Joining"
	case m.Move == regions.MoveLeaves:
		return yellow, "Decommissioning"
	case m.Ready:
		return green, "Ready"
	case p.isStarting(m) && pod != nil && pod.Running():
		return yellow, "Starting"
	case p.isStarting(m):
		return yellow, "Pending"
	case pod == nil:
		return red, "Missing"
	case pod.Terminating:
		return red, "Terminating"
	case pod.Waiting != "":
		return red, regions.InLine(pod.Waiting)
	case pod.Running():
		return red, "NotReady"
	}
	return red, cell(pod.Phase)
}

// isStarting reports whether a replica is only not ready yet because the first installation is in progress.
func (p statusPage) isStarting(m ReplicaStatus) bool {
	pod := p.pod(m.ID)
	return p.work == condition.Installing && !m.Ready &&
		(pod == nil || !pod.KeepsEnding() && slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, pod.Waiting))
}

// awaitsDNS reports whether a replica is not expected to have a correct DNS record at the moment.
func (p statusPage) awaitsDNS(m ReplicaStatus) bool {
	return m.passing() || p.work == condition.Installing
}

func (p statusPage) dnsState(m ReplicaStatus) string {
	switch {
	case m.NameOK == nameRight:
		return "ok"
	case m.NameOK == nameUnknown && m.NameError == "":
		return p.style.paint(faint, "unchecked")
	case p.awaitsDNS(m):
		return p.style.paint(faint, "pending")
	case m.NameError != "":
		return p.style.paint(red, "error")
	}
	return p.style.paint(red, "mismatch")
}

func brief(trouble string) string {
	reason, _, _ := strings.Cut(trouble, ": ")
	return reason
}

func imageTag(image string) string {
	if i := strings.LastIndexAny(image, ":@"); i >= 0 && !strings.Contains(image[i:], "/") {
		return image[i+1:]
	}
	return image
}
