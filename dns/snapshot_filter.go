package dns

import (
	"slices"
	"strings"
)

// RelevantTo returns the snapshot without the records that the deployment neither owns nor can conflict with. Reconcile returns the same
// result for both, but it runs whenever a pod moves, and a zone can have 100,000 unrelated names.
func (s Snapshot) RelevantTo(w DesiredZone) Snapshot {
	apex, zone := zoneApex(s.Sets), Canonical(w.Zone)
	below, ok := strings.CutSuffix(zone, "."+apex)
	if apex == "" || apex == "." || !ok || w.Forward != "" { // a reverse zone has no per-deployment subtree
		return s
	}
	branch := below[strings.LastIndex(below, ".")+1:] + "." + apex // any name in this subtree can be a closest encloser (RFC 4592 §3.3.1)
	ours := namesOwnedBy(w.Deployment, s.Sets)
	s.Sets = slices.DeleteFunc(slices.Clone(s.Sets), func(set RecordSet) bool {
		name := Canonical(set.Name)
		owned, _ := trimOwnershipPrefix(name)
		return name != apex && name != "*."+apex && !IsInZone(name, branch) && !ours[name] && !ours[owned]
	})
	return s
}

// zoneApex returns the name of the SOA record, or "" if there is none.
func zoneApex(sets []RecordSet) string {
	i := slices.IndexFunc(sets, func(s RecordSet) bool { return s.Type == TypeSOA })
	if i < 0 {
		return ""
	}
	return Canonical(sets[i].Name)
}

// namesOwnedBy returns the names whose ownership record has this deployment name, including those in its previous zones.
func namesOwnedBy(deployment string, sets []RecordSet) map[string]bool {
	out := map[string]bool{}
	for _, s := range sets {
		name, ok := trimOwnershipPrefix(s.Name)
		if !ok || s.Type != TypeTXT {
			continue
		}
		for _, v := range s.Values {
			if owner, ours := ParseOwnership(v); ours && owner.Deployment == deployment {
				out[name] = true
			}
		}
	}
	return out
}
