package hooks

import "fmt"

// Stores says how to ask a database how full its disks and how busy its replicas are. It is for databases in which other
// replicas take over the data and the load of one that is gone.
type Stores struct {
	// Show prints a row for each disk, as CSV (RFC 4180).
	Show Hook `yaml:"show"`
	// Address is the column that begins with a replica's name. The next three are in bytes.
	Address   string `yaml:"address"`
	Capacity  string `yaml:"capacity"`
	Available string `yaml:"available"`
	Used      string `yaml:"used"`
	// Full is the part of a disk up to which the database places copies there, between 0 and 1.
	Full float64 `yaml:"full"`
	// Busy is the column with the part of its processors that a replica uses. Busiest is the highest value that is still fine
	// in the long run. Both are between 0 and 1.
	Busy    string  `yaml:"busy"`
	Busiest float64 `yaml:"busiest"`
}

func (s Stores) check(place string, port int) []error {
	errs := s.Show.check(place+".show", port)
	if s.Address == "" || s.Capacity == "" || s.Available == "" || s.Used == "" || s.Busy == "" || !part(s.Full) || !part(s.Busiest) {
		errs = append(errs, fmt.Errorf("%s: the fields \"address\", \"capacity\", \"available\", \"used\" and \"busy\" are required. "+
			"The fields \"full\" and \"busiest\" must be between 0 and 1", place))
	}
	return errs
}

func part(n float64) bool { return n > 0 && n <= 1 }
