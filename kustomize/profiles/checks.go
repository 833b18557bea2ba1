package profiles

import "strings"

// Checks are the rules by which built manifests are checked for settings that lose data or keep the database from starting.
type Checks struct {
	// Directories are the directories that must be on a PVC.
	Directories []Directory `yaml:"directories"`
	// WorkingDir is the working directory of the vendor's image, against which relative paths are resolved; empty: not known.
	WorkingDir string `yaml:"workingDir"`
	// DataVolume is the volume claim template that spec.storage describes in the profile's own manifests.
	DataVolume string `yaml:"dataVolume"`
	// DestructiveFlags are Boolean flags with which no replica may be started. UnsafeFlags may not be added, but a deployment that
	// has them can still be restarted. Each value describes the effect, as the predicate of a sentence.
	DestructiveFlags map[string]string `yaml:"destructiveFlags"`
	UnsafeFlags      map[string]string `yaml:"unsafeFlags"`
	// ExitsOnFlagAndVariable: the database does not start if a flag and its variable (Running.VariablePrefix) are both set.
	ExitsOnFlagAndVariable bool `yaml:"exitsOnFlagAndVariable"`
	// IntegerFlags and DurationFlags take a value that Go parses as such.
	IntegerFlags  []string `yaml:"integerFlags"`
	DurationFlags []string `yaml:"durationFlags"`
	// TopologyFields has the topology field that sets a flag in the profile's own manifests.
	TopologyFields map[string]string `yaml:"topologyFields"`
}

// Directory is a setting that names a data, WAL or store directory.
type Directory struct {
	// Name is the database's term for it, such as "data directory".
	Name string `yaml:"name"`
	// Flags set it, the usual one first. Variable does too, if its name does not follow from Running.VariablePrefix.
	Flags    []string `yaml:"flags"`
	Variable string   `yaml:"variable"`
	// Required: the directory exists even if nothing sets it. Default is its path then, in which {--flag=default} stands
	// for the value of another flag.
	Required bool   `yaml:"required"`
	Default  string `yaml:"default"`
	// Additive: every occurrence adds a directory, and adding one moves no data. Otherwise the last occurrence counts.
	Additive bool `yaml:"additive"`
	// Path is a regular expression whose groups find the paths in a value; empty: the value is the path.
	Path string `yaml:"path"`
	// InMemory is a regular expression for a value that keeps the data in memory.
	InMemory string `yaml:"inMemory"`
	// Contains are subdirectories that must be on a PVC too, since another mount could cover them.
	Contains []string `yaml:"contains"`
}

// VariableFor returns the name of the environment variable that stands for a flag. It is empty if the database has none.
func (r Running) VariableFor(flag string) string {
	if r.VariablePrefix == "" {
		return ""
	}
	return r.VariablePrefix + strings.ToUpper(strings.ReplaceAll(strings.TrimLeft(flag, "-"), "-", "_"))
}
