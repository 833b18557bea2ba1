package hooks

import (
	"fmt"
	"regexp"
	"slices"
)

// Space says how to ask a database how large the data of each member is, if it stops taking writes at a limit of its own.
type Space struct {
	// Show prints a JSON list with a row for each member. It may fail, and still print the rows of those that answer.
	Show Hook `yaml:"show"`
	// Address is the column with a URL that has the replica's name. The next three are in bytes: the size of its data, the part of that
	// which is not free for new data, and the limit.
	Address string `yaml:"address"`
	Size    string `yaml:"size"`
	InUse   string `yaml:"inUse"`
	Quota   string `yaml:"quota"`
	// Errors is the column that matches the regular expression Alarm while the database takes no writes for lack of space.
	Errors string `yaml:"errors"`
	Alarm  string `yaml:"alarm"`
	// Revision is the column with the number that stands for {revision} in WayOut.
	Revision string `yaml:"revision"`
	// Disarm has the database take writes again. It prints a line for each alarm that it ends, those that do not match Alarm too.
	Disarm Hook `yaml:"disarm"`
	// WayOut is for people, so it is not part of the definition that a saved plan was made with.
	WayOut WayOut `yaml:"wayOut" json:"-"`
}

// WayOut is what people do about a database that is full. All commands are arguments of the profile's Client.
type WayOut struct {
	// Alarm is what the database calls that state, and Field the field of the topology that sets the limit.
	Alarm string `yaml:"alarm"`
	Field string `yaml:"field"`
	// BaseField replaces Field if the topology has a base, whose manifests set the limit.
	BaseField string `yaml:"baseField"`
	// Delete removes data, and Compact frees the space of what was deleted or overwritten.
	Delete  string `yaml:"delete"`
	Compact string `yaml:"compact"`
	// Defragment makes the data of the member in which it runs as small as what is in use. The member serves nobody meanwhile.
	Defragment string `yaml:"defragment"`
	// Disarm has the database take writes again.
	Disarm string `yaml:"disarm"`
}

func (s Space) check(place string, port int) []error {
	errs := append(s.Show.check(place+".show", port), s.Disarm.check(place+".disarm", port)...)
	if _, err := regexp.Compile(s.Alarm); err != nil {
		errs = append(errs, fmt.Errorf("%s.alarm: %w", place, err))
	}
	w := s.WayOut
	if slices.Contains([]string{
		s.Address, s.Size, s.InUse, s.Quota, s.Errors, s.Alarm, s.Revision, w.Alarm, w.Field, w.Delete, w.Compact, w.Defragment, w.Disarm,
	}, "") {
		return append(errs, fmt.Errorf("%s: the fields \"address\", \"size\", \"inUse\", \"quota\", \"errors\", \"alarm\", \"revision\" "+
			"and all fields of \"wayOut\" are required", place))
	}
	return errs
}
