package sync

import (
	"slices"
	"time"

	"quorate.dev/quorate/dns"
)

// DeleteWindow is how long a deleted name counts against [dns.DeleteCapPercent], so that many small passes cannot bypass the cap.
const DeleteWindow = 24 * time.Hour

// recentDeletions holds the names that this process deleted from a zone.
type recentDeletions map[string]deletedName

type deletedName struct {
	at   time.Time
	sets []dns.RecordSet
}

// recordChanges adds deleted names, and removes those whose recreation is confirmed. A failed deletion is added too, because it may have
// been applied.
func (d recentDeletions) recordChanges(changes []dns.Change, confirmed bool, now time.Time) {
	for _, c := range changes {
		switch {
		case c.Type == dns.TypeTXT || c.Type == dns.TypePTR: // the cap ignores these types
		case c.Action == dns.Delete:
			sets := slices.DeleteFunc(slices.Clone(d[c.Name].sets), func(s dns.RecordSet) bool { return s.Type == c.Type })
			d[c.Name] = deletedName{now, append(sets, dns.RecordSet{Name: c.Name, Type: c.Type, Values: c.Before, Cluster: c.Cluster})}
		case confirmed:
			delete(d, c.Name)
		}
	}
}

// setsWithinWindow returns the record sets deleted within DeleteWindow, and prunes older ones.
func (d recentDeletions) setsWithinWindow(now time.Time) []dns.RecordSet {
	var out []dns.RecordSet
	for name, entry := range d {
		if now.Sub(entry.at) >= DeleteWindow {
			delete(d, name)
			continue
		}
		out = append(out, entry.sets...)
	}
	return out
}
