package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func (s *Status) goes() string {
	text := ""
	s.members(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if (roster{s}).diskGoes(m) && text == "" {
			text = "the volume of " + m.ID.String() + " will be lost when its pod terminates"
		}
	})
	for _, c := range s.Clusters {
		if c.NamespaceGoes {
			return namespaceText(c)
		}
	}
	return text
}

func namespaceText(c ClusterStatus) string {
	return "the namespace in " + c.Name + " is being deleted, along with its pods and PVCs"
}

func (s *Status) notAsked() string {
	text := ""
	if s.Unasked {
		text = "database health was not checked"
	}
	s.members(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if m.NameOK == nameUnknown && m.NameError == "" {
			text = "DNS records were not checked"
		}
	})
	return text
}

// other returns the first problem that has no condition code of its own, or "".
func (s *Status) other(f condition.Facts) string {
	if s.unsure != nil {
		return "the state ConfigMaps disagree: " + regions.OneLine(s.unsure.Error())
	}
	for _, c := range s.Clusters {
		switch {
		case c.Leaves:
			return leavesText(c)
		case c.Evacuation != nil && c.Evacuation.Doubt != "":
			return "the clusters disagree on whether region " + c.Region + " is evacuated; run `quorate plan` to see how to resolve it"
		case c.Lease != nil && c.Lease.Expired:
			return "the lock in " + c.Name + " has expired, so its holder has probably crashed. The next run takes over the lock " +
				"automatically. To release the lock now, run `quorate unlock " + regions.InLine(c.Lease.run) + "`"
		}
		for _, p := range c.Pools {
			if text := cmp.Or(poolTrouble(c, p), (roster{s}).surplus(c, p)); text != "" {
				return text
			}
		}
	}
	if warning := planner.SharedNamesWarning(s.SharedNames); warning != "" {
		return regions.OneLine(warning)
	}
	if len(s.Unwell) > 0 {
		return regions.OneLine(s.Unwell[0])
	}
	if text := s.wrongNames(); text != "" {
		return text
	}
	if f.WayBack {
		return "a run failed; run `quorate rollback` to revert it"
	}
	return roster{s}.firstLeftClaim()
}

func poolTrouble(c ClusterStatus, p PoolStatus) string {
	name := c.Name + "/" + p.Name
	switch {
	case p.BeingDeleted:
		return "StatefulSet " + name + " is being deleted; when it is gone, run `quorate apply` to recreate it"
	case p.Hold == "gone":
		return "StatefulSet " + name + " is missing; run `quorate apply` to recreate it"
	case p.Hold == "released":
		return "a pod template change would restart the pods of StatefulSet " + name + " without quorum checks, because its " +
			"rolling-update partition is released. To prevent that, run `quorate release --undo " + c.Name + "`"
	case p.Hold == "updating", p.Hold == "not held":
		return "the rolling-update partition of StatefulSet " + name + " is not pinned, so a pod template change restarts pods without " +
			"quorum checks. Run `quorate apply` to pin the partition"
	}
	return ""
}

func (s *Status) wrongNames() string {
	var wrong []string
	s.members(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if (m.NameOK == nameWrong || m.NameError != "") && !m.passing() {
			wrong = append(wrong, m.ID.String())
		}
	})
	if len(wrong) == 0 {
		return ""
	}
	slices.Sort(wrong)
	return fmt.Sprintf("DNS does not resolve to the pod IP of %s; run `quorate dns verify` for details",
		strings.Join(wrong[:1], "")+more(len(wrong)-1))
}

func more(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" and %d more", n)
}
