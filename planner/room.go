package planner

import (
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// Room is the database's disk usage and load before replicas are stopped or removed. It is zero if no data moves, or if it was not
// queried.
type Room struct {
	Disks   []Disk
	Problem string // why it is unknown
}

// refuseNoRoom refuses if the other regions could not take over a stopped region's load and, eventually, its data.
func refuseNoRoom(pic *picture, d *draft, leaving []regions.ReplicaID, agreed bool) {
	if !agreed {
		refuseWithoutRoom(pic, d, leaving, stayers{
			"the other regions", "the replicas in the other regions", "accept an outage by re-running the command with " +
				"--expect-unavailable",
		})
	}
}

// stayers has the wording for the remaining replicas, as a location and as replicas, and the user's alternative if they lack capacity.
type stayers struct{ place, replicas, instead string }

func refuseWithoutRoom(pic *picture, d *draft, leaving []regions.ReplicaID, who stayers) {
	if pic.Room.Problem != "" {
		d.note("cannot determine whether " + who.place + " have enough capacity for the data and the load: " + pic.Room.Problem)
		return
	}
	var hosts []string
	for _, id := range leaving {
		hosts = append(hosts, pic.currentHostname(id))
	}
	pic.Room.refuseData(d, hosts, who)
	pic.Room.refuseLoad(d, hosts, pic.Profile.Hooks.Stores, who)
}

func (r Room) refuseData(d *draft, leaving []string, who stayers) {
	all, stay, free := int64(0), int64(0), int64(0)
	for _, disk := range r.Disks {
		all += disk.Used
		if !slices.Contains(leaving, disk.Host) {
			stay += disk.Used
			free += disk.Free
		}
	}
	layout := d.members.Layout
	copies := min(layout.Voters, len(layout.Members)-len(leaving)) // fewer if too few replicas are left for all copies
	if missing := all/int64(max(1, layout.Voters))*int64(copies) - stay; missing > free {
		d.refuse(Refusal{
			Code: "no-room",
			Message: fmt.Sprintf("the database would copy %s to %s, but their volumes have only %s free", gigabytes(missing), who.place,
				gigabytes(free)),
			Hint: "expand their volumes first: raise storage.size and run `quorate apply`. Alternatively, " + who.instead,
		})
	}
}

// refuseLoad distributes the total load evenly over the remaining replicas, which all have the same CPU resources.
func (r Room) refuseLoad(d *draft, leaving []string, how *kustomize.Stores, who stayers) {
	busy := map[string]float64{} // a replica with several disks has a row for each
	for _, disk := range r.Disks {
		if disk.Busy == nil {
			return
		}
		busy[disk.Host] = *disk.Busy
	}
	load, staying := 0.0, 0
	for _, host := range slices.Sorted(maps.Keys(busy)) {
		load += busy[host]
		if !slices.Contains(leaving, host) {
			staying++
		}
	}
	if staying == 0 {
		return
	}
	switch each := load / float64(staying); {
	case each >= 1:
		d.refuse(Refusal{
			Code:    "no-room",
			Message: fmt.Sprintf("%s would need %.0f%% of their CPU to handle the current load", who.replicas, each*100),
			Hint:    "wait for lower load, or add replicas first. Alternatively, " + who.instead,
		})
	case each > how.Busiest:
		d.note(fmt.Sprintf("%s would use about %.0f%% of their CPU; more than %.0f%% is not sustainable", who.replicas, each*100,
			how.Busiest*100))
	}
}

func gigabytes(n int64) string { return fmt.Sprintf("%.1f GB", float64(n)/1e9) }
