package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/rfc2136"
)

// updatedNameCount is the number of names that are created, updated and then deleted.
const updatedNameCount = 2000

// benchmarkDNSUpdates compares quorate's updates to BIND with nsupdate, which does not verify its writes.
func benchmarkDNSUpdates(ctx context.Context, b *benchRun) ([]resultRow, error) {
	steps, err := planUpdateChangeSets(updatedNameCount)
	if err != nil {
		return nil, err
	}
	primary, err := b.launchThirdPartyDNSServer(ctx, servers.BIND, servers.Config{Zone: dnsZone, Workers: runtime.NumCPU()})
	if err != nil {
		return nil, err
	}
	defer primary.Stop() //nolint:errcheck // best-effort cleanup
	batch, err := b.fastestNsupdateBatchSize(ctx, primary, steps)
	if err != nil {
		return nil, err
	}
	publisher, err := openRFC2136Publisher(primary)
	if err != nil {
		return nil, err
	}
	ours := func() (time.Duration, error) { return measurePublisher(ctx, publisher, steps) }
	baseline := func() (time.Duration, error) { return b.measureNsupdate(ctx, primary, steps, batch) }
	const rounds = 7
	ourTime, baselineTime, err := measureInterleaved(rounds, ours, baseline)
	if err != nil {
		return nil, err
	}
	rate := func(d time.Duration) float64 { return 2 * updatedNameCount / d.Seconds() } // each name is created and updated
	return []resultRow{{
		name: "DNS names updated per second in BIND, with verification", result: fmt.Sprintf("%.0f", rate(ourTime)),
		baseline: fmt.Sprintf("nsupdate, %d names per message: %.0f", batch, rate(baselineTime)), ratio: fmt.Sprintf("%.2f",
			rate(ourTime)/rate(baselineTime)),
		target: "≥ 0.9",
	}}, nil
}

func openRFC2136Publisher(primary *servers.Server) (*rfc2136.Publisher, error) {
	key := primary.Config.Key
	k, err := rfc2136.NewKey(key.Name, key.Algorithm, key.Secret)
	if err != nil {
		return nil, err
	}
	return rfc2136.Open(rfc2136.Config{Server: primary.Address, Zone: dnsZone, Key: k})
}

// planUpdateChangeSets returns three phases of change sets: create the names, change their addresses, and delete them.
func planUpdateChangeSets(replicas int) ([][]dns.ChangeSet, error) {
	var zone dns.Snapshot
	var out [][]dns.ChangeSet
	t := dnsTopology(replicas)
	for generation := range 2 {
		wanted := dns.NewDesiredZone(t, nil, replicaEndpoints(replicas, generation), nil)
		// skip names with several addresses
		wanted.Sets = slices.DeleteFunc(wanted.Sets, func(s dns.RecordSet) bool { return len(s.Values) != 1 })
		r, err := dns.Reconcile(wanted, zone, dns.Options{})
		if err != nil {
			return nil, err
		}
		if len(r.Sets) != replicas {
			return nil, fmt.Errorf("planned %d change sets for %d DNS names; expected one per name", len(r.Sets), replicas)
		}
		zone = dns.Snapshot{}
		for _, set := range r.Sets {
			for _, c := range set.Changes {
				zone.Sets = append(zone.Sets, dns.RecordSet{Name: c.Name, Type: c.Type, TTL: c.TTL, Values: c.After})
			}
		}
		out = append(out, r.Sets)
	}
	return append(out, deletionChangeSets(out[1])), nil
}

// deletionChangeSets returns change sets that delete the records that sets write.
func deletionChangeSets(sets []dns.ChangeSet) []dns.ChangeSet {
	out := make([]dns.ChangeSet, len(sets))
	for i, set := range sets {
		out[i].Name = set.Name
		for _, c := range set.Changes {
			out[i].Changes = append(out[i].Changes, dns.Change{
				Action: dns.Delete, Name: c.Name, Type: c.Type, Cluster: c.Cluster, Before: c.After,
			})
		}
	}
	return out
}

// measurePublisher applies all phases and returns their duration, excluding the final cleanup.
func measurePublisher(ctx context.Context, publisher *rfc2136.Publisher, steps [][]dns.ChangeSet) (elapsed time.Duration, err error) {
	for i, sets := range steps {
		start := time.Now()
		results, err := publisher.Apply(ctx, dnsZone, sets)
		if i < len(steps)-1 {
			elapsed += time.Since(start)
		}
		for _, r := range results {
			err = cmp.Or(err, r.Err) // keep the first error
		}
		if err != nil {
			return 0, err
		}
	}
	return elapsed, nil
}

// fastestNsupdateBatchSize returns the number of names per message at which nsupdate is fastest. At most 180 fit in 64 KiB.
func (b *benchRun) fastestNsupdateBatchSize(ctx context.Context, primary *servers.Server, steps [][]dns.ChangeSet) (int, error) {
	best, bestTime := 0, time.Duration(0)
	for _, batch := range []int{10, 20, 50, 100, 180} {
		all, err := measureRepeatedly(3, func() (time.Duration, error) {
			return b.measureNsupdate(ctx, primary, steps,
				batch)
		}) //nolint:mnd // number of rounds
		if err != nil {
			return 0, err
		}
		if best == 0 || medianDuration(all) < bestTime {
			best, bestTime = batch, medianDuration(all)
		}
	}
	return best, nil
}

// measureNsupdate applies all phases with nsupdate over TCP and returns their duration, excluding the final cleanup.
func (b *benchRun) measureNsupdate(
	ctx context.Context, primary *servers.Server, steps [][]dns.ChangeSet, batch int,
) (elapsed time.Duration, err error) {
	host, port, _ := strings.Cut(primary.Address, ":")
	for i, sets := range steps {
		file, err := b.writeTempFile(fmt.Sprintf("step-%d", i), nsupdateScript(host, port, sets, batch))
		if err != nil {
			return 0, err
		}
		f, err := b.runCommand(ctx, "nsupdate", "-v", "-k", primary.KeyFile, file)
		if err != nil {
			return 0, err
		}
		if i < len(steps)-1 {
			elapsed += f.wallTime
		}
	}
	return elapsed, os.Remove(fmt.Sprintf("%s/step-%d", b.dir, len(steps)-1))
}

func nsupdateScript(host, port string, sets []dns.ChangeSet, batch int) string {
	var text strings.Builder
	fmt.Fprintf(&text, "server %s %s\nzone %s\n", host, port, dnsZone)
	for i, set := range sets {
		for _, c := range set.Changes {
			for _, value := range c.Before {
				fmt.Fprintf(&text, "update delete %s %s %s\n", c.Name, c.Type, value)
			}
			for _, value := range c.After {
				fmt.Fprintf(&text, "update add %s %d %s %s\n", c.Name, c.TTL, c.Type, value)
			}
		}
		if (i+1)%batch == 0 {
			text.WriteString("send\n")
		}
	}
	text.WriteString("send\n")
	return text.String()
}
