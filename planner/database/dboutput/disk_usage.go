package dboutput

import (
	"fmt"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/profiles"
)

// Disk is one of the database's disks. Sizes are in bytes.
type Disk struct {
	Host string // the replica's DNS name
	Used int64
	Free int64 // below the database's fill limit
	// Capacity and Available are the file system's total and unused size.
	Capacity, Available int64
	// Busy is the replica's CPU utilisation between 0 and 1, or nil if unknown.
	Busy *float64
}

// ReadDisks parses the output of the disk usage query.
func ReadDisks(query profiles.DiskUsageQuery, stdout string) ([]Disk, error) {
	parsed, err := parseCSVTable(profiles.HealthTable{
		Name: "disks", Key: query.Address, SameEverywhere: []string{query.Capacity, query.Available, query.Used, query.CPUUsage},
	}, stdout)
	if err != nil {
		return nil, err
	}
	var out []Disk
	for _, r := range parsed.rows {
		bytes := map[string]int64{}
		for _, column := range []string{query.Capacity, query.Available, query.Used} {
			if bytes[column], err = strconv.ParseInt(r.columnText(column), 10, 64); err != nil {
				return nil, fmt.Errorf("quorate queried the database's disk usage, but got an invalid byte count for %s: %q. Check that "+
					"the pod runs a supported database version", column, r.columnText(column))
			}
		}
		host, _, _ := strings.Cut(r.columnText(query.Address), ":")
		reserved := int64(float64(bytes[query.Capacity]) * (1 - query.MaxFill))
		disk := Disk{Host: host, Used: bytes[query.Used], Free: max(0, bytes[query.Available]-reserved)}
		disk.Capacity, disk.Available = bytes[query.Capacity], bytes[query.Available]
		if busy, err := strconv.ParseFloat(r.columnText(query.CPUUsage), 64); err == nil {
			disk.Busy = &busy
		}
		out = append(out, disk)
	}
	return out, nil
}
