package answers

import (
	"fmt"
	"strconv"
	"strings"

	"quorate.dev/quorate/kustomize"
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
func ReadDisks(how kustomize.Stores, stdout string) ([]Disk, error) {
	read, err := readCSV(kustomize.Table{
		Name: "disks", Key: how.Address, Same: []string{how.Capacity, how.Available, how.Used, how.Busy},
	}, stdout)
	if err != nil {
		return nil, err
	}
	var out []Disk
	for _, r := range read.rows {
		bytes := map[string]int64{}
		for _, column := range []string{how.Capacity, how.Available, how.Used} {
			if bytes[column], err = strconv.ParseInt(r.text(column), 10, 64); err != nil {
				return nil, fmt.Errorf("the disk usage query returned an invalid byte count for %s: %q", column, r.text(column))
			}
		}
		host, _, _ := strings.Cut(r.text(how.Address), ":")
		kept := int64(float64(bytes[how.Capacity]) * (1 - how.Full))
		disk := Disk{Host: host, Used: bytes[how.Used], Free: max(0, bytes[how.Available]-kept)}
		disk.Capacity, disk.Available = bytes[how.Capacity], bytes[how.Available]
		if busy, err := strconv.ParseFloat(r.text(how.Busy), 64); err == nil {
			disk.Busy = &busy
		}
		out = append(out, disk)
	}
	return out, nil
}
