package sync

import (
	"errors"
	"log/slog"
	"slices"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
)

// logOnce calls log unless the condition was already logged and has not cleared since.
func (k *serverWorker) logOnce(zone, key string, log func()) {
	if !k.logged[zone][key] {
		k.logged[zone][key] = true
		log()
	}
}

// recordPlan updates a zone's status, and logs new obstacles and external edits. fresh means that the zone was just read.
func (k *serverWorker) recordPlan(p ZonePlan, fresh bool, withheld int) {
	active := map[string]bool{"withheld": withheld > 0}
	log := k.w.c.Log.With("zone", p.Zone, "server", p.Server)
	for _, o := range p.Obstacles {
		key := "obstacle " + o.Name + " " + o.Why
		active[key] = true
		k.logOnce(p.Zone, key, func() { log.Warn("cannot publish DNS name", "name", o.Name, "why", o.Why) })
	}
	var drift uint64
	if fresh {
		drift = k.recordExternalEdits(log, p)
		if p.Unread != "" {
			k.logOnce(p.Zone, "blind", func() { log.Warn("cannot read the full DNS zone", "why", p.Unread) })
		}
		active["blind"] = p.Unread != ""
	} else {
		active["blind"] = k.logged[p.Zone]["blind"]
	}
	for key := range k.logged[p.Zone] {
		if !active[key] {
			delete(k.logged[p.Zone], key)
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	s := k.zones[p.Zone]
	s.Obstacles, s.Withheld, s.Err = len(p.Obstacles), withheld, p.Err
	if fresh {
		s.LastRead, s.Serial, s.Unread = k.readAt, p.Serial, p.Unread
		s.Drift += drift
	}
}

// recordExternalEdits logs names that were modified outside quorate, and returns the number of new edits. An edit that persists counts
// once; one that is repeated after a revert counts again.
func (k *serverWorker) recordExternalEdits(log *slog.Logger, p ZonePlan) (newEdits uint64) {
	edits := map[string]dns.ExternalEdit{}
	for _, e := range p.Edited {
		edits[e.Name] = e
		before, known := k.externalEdits[p.Zone][e.Name]
		known = known && slices.Equal(formatRecordValues(before.Found), formatRecordValues(e.Found))
		if !known {
			newEdits++
		}
		if known && before.Stays == e.Stays {
			continue
		}
		action := "reverting the change"
		if e.Stays {
			action = "leaving it unchanged for now"
		}
		log.Warn("DNS record was modified outside quorate; "+action, "name", e.Name, "found", formatRecordValues(e.Found))
	}
	k.externalEdits[p.Zone] = edits
	return newEdits
}

func formatRecordValues(sets []dns.RecordSet) []string {
	var out []string
	for _, s := range sets {
		for _, v := range s.Values {
			out = append(out, string(s.Type)+" "+v)
		}
	}
	slices.Sort(out)
	return out
}

// recordZoneResults updates each zone's status after a pass, and returns the joined errors.
func (k *serverWorker) recordZoneResults(plans []ZonePlan, results map[string]*zoneResult) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.w.c.Now()
	var errs []error
	for _, p := range plans {
		s, r := k.zones[p.Zone], results[p.Zone]
		s.Changed += uint64(len(r.written))
		s.Conflicts += r.conflicts
		if len(r.written) > 0 {
			s.LastWritten = now
			k.w.c.Log.Info("DNS zone updated", "zone", p.Zone, "server", p.Server, "sets", len(r.written))
		}
		if err := r.summaryError(); err != nil {
			errs = append(errs, err)
			s.Err = err
			s.Failures++
			continue
		}
		s.LastRight = now
	}
	return errors.Join(errs...)
}

func (k *serverWorker) recordReadFailures(errs map[string]error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for zone, err := range errs {
		k.zones[zone].Err = err
		k.zones[zone].Failures++
	}
}

// logFailureOrRecovery logs when a failure starts, changes or ends.
func (k *serverWorker) logFailureOrRecovery(err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	if text == k.lastLoggedFailure {
		return
	}
	if err != nil {
		k.w.c.Log.Warn("failed to sync zones on DNS server; retrying", "server", k.target.Server, "error", err)
	} else {
		// Same level as the failure, so that both are visible.
		k.w.c.Log.Warn("zones on DNS server are in sync again", "server", k.target.Server)
	}
	k.lastLoggedFailure = text
}

// markInSyncUntil marks the zones as in sync until changed is closed. nil marks them as out of sync.
func (k *serverWorker) markInSyncUntil(changed <-chan struct{}) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.inSyncUntil = changed
}

func (k *serverWorker) isInSync() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	select {
	case <-k.inSyncUntil:
		return false
	default:
		return k.inSyncUntil != nil
	}
}

func (k *serverWorker) zoneStatuses() []ZoneStatus {
	k.mu.Lock()
	defer k.mu.Unlock()
	return lists.Map(k.target.Zones(), func(zone string) ZoneStatus { return *k.zones[zone] })
}
