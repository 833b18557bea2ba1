package profiles

import "fmt"

// DiskUsageQuery reads disk and CPU usage, for databases that move the data and load of a lost replica to the others.
type DiskUsageQuery struct {
	// Show prints a row for each disk, as CSV (RFC 4180).
	Show Hook `yaml:"show"`
	// Address is the column that starts with the replica's DNS name. Capacity, Available and Used are columns in bytes.
	Address   string `yaml:"address"`
	Capacity  string `yaml:"capacity"`
	Available string `yaml:"available"`
	Used      string `yaml:"used"`
	// MaxFill is the fraction of a disk above which the database places no more data on it.
	MaxFill float64 `yaml:"maxFill"`
	// CPUUsage is the column with a replica's CPU utilisation, and MaxCPU is its highest sustainable value. Both are between 0 and 1.
	CPUUsage string  `yaml:"cpu"`
	MaxCPU   float64 `yaml:"maxCPU"`
}

func (s DiskUsageQuery) validate(fieldPath string, port int) []error {
	errs := s.Show.validate(fieldPath+".show", port)
	if s.Address == "" || s.Capacity == "" || s.Available == "" || s.Used == "" || s.CPUUsage == "" || !isFraction(s.MaxFill) ||
		!isFraction(s.MaxCPU) {
		errs = append(errs, fmt.Errorf("%s: the fields \"address\", \"capacity\", \"available\", \"used\" and \"cpu\" are required. "+
			"The fields \"maxFill\" and \"maxCPU\" must be between 0 and 1", fieldPath))
	}
	return errs
}

func isFraction(n float64) bool { return n > 0 && n <= 1 }
