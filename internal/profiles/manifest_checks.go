package profiles

import "strings"

// Checks are the rules that detect manifest settings that lose data or prevent the database from starting.
type Checks struct {
	// Directories are the directories that must be on a PVC.
	Directories []Directory `yaml:"directories"`
	// Unmountable lists, by container name, directories that the database renames or deletes. Nothing may be mounted at or below them.
	Unmountable map[string][]string `yaml:"unmountable"`
	// WorkingDir is the working directory of the vendor's image, if known. Relative paths are resolved against it.
	WorkingDir string `yaml:"workingDir"`
	// DataVolume is the PVC template that spec.storage configures in the built-in manifests.
	DataVolume string `yaml:"dataVolume"`
	// DestructiveFlags are Boolean flags that no replica may start with. UnsafeFlags may not be added, but do not prevent a restart. Each
	// value describes the effect, as the predicate of a sentence.
	DestructiveFlags map[string]string `yaml:"destructiveFlags"`
	UnsafeFlags      map[string]string `yaml:"unsafeFlags"`
	// ExitsOnFlagAndVariable is true if the database exits when both a flag and its variable (CommandLine.VariablePrefix) are set.
	ExitsOnFlagAndVariable bool `yaml:"exitsOnFlagAndVariable"`
	// IntegerFlags and DurationFlags take a value that Go parses as such.
	IntegerFlags  []string `yaml:"integerFlags"`
	DurationFlags []string `yaml:"durationFlags"`
	// TopologyFields maps flags of the built-in manifests to the topology fields that set them.
	TopologyFields map[string]string `yaml:"topologyFields"`
	FlagRules      `yaml:",inline"`
}

// Directory is a setting that names a data, WAL or store directory.
type Directory struct {
	// Name is the database's term for it, such as "data directory".
	Name string `yaml:"name"`
	// Flags set the directory, the usual one first. Variable also sets it, if its name does not follow from CommandLine.VariablePrefix.
	Flags    []string `yaml:"flags"`
	Variable string   `yaml:"variable"`
	// Required is true if the directory exists even when unset. Default is then its path, where {--flag=default} expands to another
	// flag's value.
	Required bool   `yaml:"required"`
	Default  string `yaml:"default"`
	// Additive is true if each occurrence adds a directory without moving data. Otherwise the last occurrence wins.
	Additive bool `yaml:"additive"`
	// Path is a regular expression whose groups capture the paths in a value. If it is empty, the value is the path.
	Path string `yaml:"path"`
	// InMemory is a regular expression for a value that keeps the data in memory.
	InMemory string `yaml:"inMemory"`
	// Contains are subdirectories that must be on a PVC too, since another mount could cover them.
	Contains []string `yaml:"contains"`
	// Unmountable are subdirectories, or "." for the directory itself, that the database renames or deletes. Nothing may be mounted at or
	// below them.
	Unmountable []string `yaml:"unmountable"`
	// Mountable are subdirectories that hold no data. Any other mount inside the directory gets a warning.
	Mountable []string `yaml:"mountable"`
}

// VariableFor returns the environment variable that is equivalent to a flag, or "" if the database has none.
func (r CommandLine) VariableFor(flag string) string {
	if r.VariablePrefix == "" {
		return ""
	}
	return r.VariablePrefix + strings.ToUpper(strings.ReplaceAll(strings.TrimLeft(flag, "-"), "-", "_"))
}
