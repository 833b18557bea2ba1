package view

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// WriteText prints the status as a summary sentence, an overview, tables and details.
func (s *Status) WriteText(w io.Writer, style Style) {
	s.evaluateCondition()
	style.writeWrapped(w, style.colourise(map[condition.Severity]string{
		condition.SeverityOK:      ansiGreen,
		condition.SeverityWarning: ansiYellow, condition.SeverityCritical: ansiRed,
	}[s.tone],
		s.summary), 2)
	if s.nextStep != "" {
		style.writeWrapped(w, s.nextStep, 2)
	}
	page := statusPage{s, style}
	fmt.Fprintln(w)
	style.writeTable(w, "", page.overviewRows())
	tombstones := tombstoneSection{s}.tableRows(style)
	for _, rows := range [][][]string{page.clusterRows(), tombstones, page.statefulSetRows(), page.replicaRows()} {
		if len(rows) > 1 {
			fmt.Fprintln(w)
			style.writeTableWithHeader(w, "", rows)
		}
	}
	if details := page.detailLines(); len(details) > 0 {
		style.writeHeading(w, "Details")
		for _, line := range details {
			style.writeWrapped(w, "  - "+line, 4)
		}
	}
	diskUsageSection{s}.writeRemedy(w, style)
}

// statusPage renders the parts of a status.
type statusPage struct {
	*Status
	style Style
}

func (p statusPage) overviewRows() [][]string {
	rows := [][]string{
		{"Deployment:", p.Deployment},
		{"Database ID:", p.describeDatabaseID()},
		{"Leader:", p.Leadership.describe()},
		{"Synchronous:", p.describeFollowers(true)},
		{"Asynchronous:", p.describeFollowers(false)},
		{"Endpoints:", p.describeEndpoints()},
		{"Node drains:", p.describeDrains()},
		{"DNS zone:", p.Zone},
		{"Survival goal:", describeSurvivalGoal(p.SurvivalGoal, p.WhileUpdating) + goalCondition(p.SurvivalGoal, p.Conditional)},
		{"Non-voting pools:", strings.Join(p.topology.Spec.NonVotingPools, ", ")},
		{"Fault tolerance:", p.describeFaultTolerance()},
		{"Survival check:", describeSurvivalCheck(p.Check)},
		{"Profile:", p.describeUnapprovedProfile()},
		{"Standby:", describeSingleCopy(p.SingleCopy)},
		{"Last backup:", p.LastBackup.describe(p.Time) + p.Archive.describeLastBackup(p.Time)},
		{"Recoverable:", p.Archive.describeRanges()},
		{"Archiving:", p.Archive.describeArchiving()},
		{"Last restore:", p.Restore.describeFinished(p.Time)},
	}
	return slices.DeleteFunc(append(rows, p.scheduleRows()...), func(row []string) bool { return row[1] == "" })
}

func (p statusPage) describeDatabaseID() string {
	switch {
	case p.databaseIDConflict != nil:
		return "the state ConfigMaps disagree: " + p.databaseIDConflict.Error()
	case p.DatabaseID == "":
		return ""
	}
	return texts.SafeValue(p.DatabaseID)
}

// describeDNSCheck says how DNS was checked, if that matters: a lookup failed or was skipped, or only a temporary DNS server was queried.
func (p statusPage) describeDNSCheck() string {
	temporary := len(p.topology.ExternalDNSServers()) == 0 && p.topology.InClusterDNSServer() == nil
	text := ""
	p.forEachReplica(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if temporary || m.DNSState != dnsStateCorrect && !p.awaitsDNS(m) {
			text = p.DNSCheckNote
		}
	})
	return text
}

// describeFaultTolerance is based on pod readiness. Replicas in unreachable clusters count as down, although they may be up.
func (p statusPage) describeFaultTolerance() string {
	unreachable := p.unreachableClusterNames()
	text, uncertain := p.FaultTolerance.String(), quorumSection{p.Status}.describeUncertainTolerance()
	switch {
	case p.isNotInstalled(), p.State == condition.Corrupt: // readiness is meaningless during that alarm
		return ""
	case len(unreachable) == len(p.Clusters):
		return "unknown"
	case p.activity == condition.Installing, len(unreachable) == 0 && !regions.DatabaseHasData(p.topology, p.states):
		return notInitialisedText
	case uncertain != "":
		return p.style.colourise(ansiRed, uncertain)
	case !p.FaultTolerance.HasQuorum():
		text = p.style.colourise(ansiRed, text)
	case p.SurvivalGoal != regions.FailureNone && !p.FaultTolerance.Survives[p.SurvivalGoal]:
		text = p.style.colourise(ansiYellow, text)
	}
	if len(unreachable) > 0 {
		text += ", counting the replicas in " + strings.Join(unreachable, ", ") + " as down"
	}
	if rule := describeWeakestReplicationRule(p.Replication); rule != "" {
		text += ", based on " + rule
	}
	if missing := p.describeMissingEvidence(); missing != "" {
		text += "; unknown for the loss of a region, because " + missing
	}
	if len(p.HealthProblems) > 0 && p.FaultTolerance.HasQuorum() {
		text += "; may be lower, because the health check fails"
	}
	return text
}

func (s *Status) unreachableClusterNames() []string {
	var out []string
	for _, c := range s.Clusters {
		if !c.Reachable {
			out = append(out, c.Name)
		}
	}
	return out
}

func (p statusPage) clusterRows() [][]string {
	rows := [][]string{{"CLUSTER", "REGION", "STATUS", "KUBERNETES", "LOCK"}}
	for _, c := range p.Clusters {
		rows = append(rows, []string{c.Name, c.Region, p.clusterState(c), cellOrDash(c.Version), p.lockState(c)})
	}
	return rows
}

func cellOrDash(text string) string { return cmp.Or(sanitizeValue(text), "-") }

func (p statusPage) clusterState(c ClusterStatus) string {
	switch {
	case !c.Reachable:
		return p.style.colourise(ansiRed, "Unreachable")
	case c.Fenced:
		return p.style.colourise(ansiRed, "Fenced")
	case c.NamespaceTerminating:
		return p.style.colourise(ansiRed, "NamespaceTerminating")
	case c.Evacuation != nil && c.Evacuation.Unconfirmed == "":
		return p.style.colourise(ansiYellow, "Evacuated")
	case c.PendingRemoval:
		return p.style.colourise(ansiYellow, "PendingRemoval")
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
		return p.style.colourise(ansiYellow, "expired")
	}
	return "held"
}

func (p statusPage) statefulSetRows() [][]string {
	rows := [][]string{{"STATEFULSET", "DESIRED", "CURRENT", "READY", "PARTITION"}}
	for _, c := range p.Clusters {
		for _, pool := range c.Pools {
			ready := slices.DeleteFunc(slices.Clone(pool.Members), func(m ReplicaStatus) bool { return !m.Ready })
			rows = append(rows, []string{
				c.Name + "/" + pool.Name, fmt.Sprint(pool.Desired), fmt.Sprint(pool.Replicas), fmt.Sprint(len(ready)),
				describePartition(pool),
			})
		}
	}
	return rows
}

func describePartition(p PoolStatus) string {
	switch {
	case p.BeingDeleted:
		return "- (being deleted)"
	case p.PartitionState == "gone":
		return "- (missing)"
	case p.PartitionState == "not installed":
		return "- (not installed)"
	}
	return fmt.Sprintf("%d (%s)", p.Partition, cmp.Or(map[string]string{"held": "pinned", "not held": "not pinned"}[p.PartitionState],
		p.PartitionState))
}

func (p statusPage) replicaRows() [][]string {
	rows := [][]string{slices.Insert([]string{"REPLICA", "STATUS", "VERSION", "DNS", "ZONE", "NODE"}, 2, p.Leadership.columns()...)}
	var keys []string
	alike := map[string][][]string{}
	p.forEachReplica(func(c ClusterStatus, pool PoolStatus, m ReplicaStatus) {
		code, state := p.replicaState(m)
		row := slices.Insert([]string{
			texts.SafeValue(m.ID.String()), p.style.colourise(code, state), cellOrDash(profiles.ShortImage(m.Image)), p.dnsState(m),
			cellOrDash(m.Zone), cellOrDash(m.Node),
		}, 2, p.Leadership.cells(p.style, m.ID)...)
		key := row[0]
		if code == ansiGreen && m.DNSError == "" && (m.DNSState == dnsStateCorrect || m.DNSState == dnsStateUnknown) &&
			p.WarningAbout(m.ID) == "" &&
			!slices.ContainsFunc(p.HealthProblems, func(problem string) bool { return namesReplica(problem, m.ID) }) {
			key = fmt.Sprint(c.Name, pool.Name, row[1:len(row)-2])
		}
		if alike[key] = append(alike[key], row); len(alike[key]) == 1 {
			keys = append(keys, key)
		}
		rows = append(rows, row)
	})
	const maxUnfolded = 15
	if len(rows[1:]) <= maxUnfolded || !slices.ContainsFunc(keys, func(key string) bool { return p.style.folds(len(alike[key])) }) {
		return rows
	}
	return append(rows[:1], lists.FlatMap(keys, func(key string) [][]string { return p.foldReplicaRows(alike[key]) })...)
}

// foldReplicaRows merges the rows of healthy replicas that differ only in their names, zones and nodes.
func (p statusPage) foldReplicaRows(rows [][]string) [][]string {
	if !p.style.folds(len(rows)) {
		return rows
	}
	column := func(i int) []string { return lists.Map(rows, func(row []string) string { return row[i] }) }
	row := slices.Clone(rows[0])
	row[0] = strings.Join(p.style.foldOrdinals(column(0)), ", ")
	for i, noun := range map[int]string{len(row) - 2: "zone", len(row) - 1: "node"} {
		if n := len(lists.SortedUnique(column(i))); n > 1 {
			row[i] = texts.Count(n, noun)
		}
	}
	return [][]string{row}
}

// namesReplica reports whether a text names a replica, by its ID or its host name.
func namesReplica(text string, id regions.ReplicaID) bool {
	return strings.Contains(text, id.Pod()+"."+id.Cluster) || slices.Contains(strings.FieldsFunc(text, func(r rune) bool {
		return strings.ContainsRune(" ,:;()", r)
	}), id.String())
}

// replicaState returns a word like the one that kubectl shows for the pod, and its colour.
func (p statusPage) replicaState(m ReplicaStatus) (code, word string) {
	pod := p.findPod(m.ID)
	switch {
	case m.MembershipChange == regions.MemberJoining:
		return ansiYellow, "Joining"
	case m.MembershipChange == regions.MemberLeaving:
		return ansiYellow, "Decommissioning"
	case m.MemberState != "":
		word, _ = describeMemberState(m.MemberState)
		return ansiRed, word
	case m.Ready:
		return ansiGreen, "Ready"
	case p.isStarting(m) && pod != nil && pod.Running():
		return ansiYellow, "Starting"
	case p.isStarting(m):
		return ansiYellow, "Pending"
	case pod == nil:
		return ansiRed, "Missing"
	case pod.Terminating:
		return ansiRed, "Terminating"
	case pod.Waiting != "":
		return ansiRed, texts.SafeValue(pod.Waiting)
	case pod.Running():
		return ansiRed, "NotReady"
	}
	return ansiRed, cellOrDash(pod.Phase)
}

// isStarting reports whether a replica is only not ready yet because the first installation is in progress.
func (p statusPage) isStarting(m ReplicaStatus) bool {
	pod := p.findPod(m.ID)
	return p.activity == condition.Installing && !m.Ready &&
		(pod == nil || !replicas.Of(regions.ClusterState{Pods: []regions.PodState{*pod}}, m.ID).IsCrashing(p.Time) &&
			slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, pod.Waiting))
}

// awaitsDNS reports whether a replica is not expected to have a correct DNS record at the moment.
func (p statusPage) awaitsDNS(m ReplicaStatus) bool {
	return m.isJoiningOrLeaving() || p.activity == condition.Installing
}

func (p statusPage) dnsState(m ReplicaStatus) string {
	switch {
	case m.DNSState == dnsStateCorrect:
		return "ok"
	case m.DNSState == dnsStateUnknown && m.DNSError == "":
		return p.style.colourise(ansiFaint, "unchecked")
	case p.awaitsDNS(m):
		return p.style.colourise(ansiFaint, "pending")
	case m.DNSError != "":
		return p.style.colourise(ansiRed, "error")
	}
	return p.style.colourise(ansiRed, "mismatch")
}

func shortReason(problem string) string {
	reason, _, _ := strings.Cut(problem, ": ")
	return reason
}
