package profiles

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// Snapshots describes how to back up and restore the database. Its commands run in a helper pod with the database's image, with an
// empty environment. In addition to the placeholders of Hook, they use those of SnapshotArguments.
type Snapshots struct {
	// Checksum describes the snapshot file, so that it can be checked without the database's tools.
	Checksum SnapshotChecksum `yaml:"checksum"`
	// Save writes a snapshot of the running replica {host} to {file}.
	Save Hook `yaml:"save"`
	// Size is an optional query of the running replica {host}. Its value is the size of a snapshot in bytes.
	Size *Hook `yaml:"size"`
	// CountKeys is an optional command that prints the number of keys in {file}. It replaces the count of Status.
	CountKeys *Hook `yaml:"countKeys"`
	// Versions is optional. Without it, a version mismatch cannot be told from damaged data.
	Versions *SnapshotVersions `yaml:"versions"`
	// Status checks {file}, which is a snapshot or the DataFile of a data directory.
	Status SnapshotStatus `yaml:"status"`
	// Restore creates the data directory {dataDir} from {file}. AfterRestore then runs on that directory. Both must be deterministic,
	// because each member is restored separately.
	Restore      Hook   `yaml:"restore"`
	AfterRestore []Hook `yaml:"afterRestore"`
	// DataFile is the path of the database file, relative to the data directory.
	DataFile string `yaml:"dataFile"`
	// Required are patterns, relative to the data directory, that each match a non-empty file if a member has used the directory.
	Required []string `yaml:"required"`
	// Server is a temporary server that reads a data directory.
	Server SnapshotServer `yaml:"server"`
}

// SnapshotVersions finds the minor versions, such as 3.6, of the image and the data. An image cannot run the data of a later version.
type SnapshotVersions struct {
	// Image and Data are commands whose values are the versions of the image and of {file}. Data may yield no value.
	Image Hook `yaml:"image"`
	Data  Hook `yaml:"data"`
	// Rejected is a regular expression that captures the data's version in the output of a server that cannot run it.
	Rejected string `yaml:"rejected"`
}

// ChecksumSHA256Trailer is the format of a file that ends with the SHA-256 digest of all preceding bytes.
const ChecksumSHA256Trailer = "sha256-trailer"

// SnapshotChecksum describes the integrity check of a snapshot file.
type SnapshotChecksum struct {
	// Format is ChecksumSHA256Trailer.
	Format string `yaml:"format"`
	// BlockSize divides the length of the data before the trailer.
	BlockSize int `yaml:"blockSize"`
}

// SnapshotStatus is a command that checks a snapshot. Revision and Keys are regular expressions that each capture a number in its output.
type SnapshotStatus struct {
	Hook     `yaml:",inline"`
	Revision string `yaml:"revision"`
	Keys     string `yaml:"keys"`
	// InternalKeys prints how many of the counted keys are invisible to clients. It is nil if there are none.
	InternalKeys *Hook `yaml:"internalKeys"`
}

// SnapshotServer is a single-member server that listens only on loopback, never contacts a peer, and modifies its data directory.
type SnapshotServer struct {
	// Start runs the server on {dataDir}, with the variables in Env. Its timeout is how long the server may take to accept clients.
	Start Hook     `yaml:"start"`
	Env   []string `yaml:"env"`
	// TrialArguments are appended to Start in tests whose data is discarded. They must make the server bootstrap a database if {dataDir}
	// is empty. Without them, a recovery cannot test the commands before it stops the replicas.
	TrialArguments []string `yaml:"trialArguments"`
	// User is the database's administrator. The directory {tls} has a throwaway self-signed certificate for that user and for 127.0.0.1,
	// in the files tls.crt and tls.key.
	User string `yaml:"user"`
	// Status succeeds once the server has applied its log. DatabaseID and MemberID are regular expressions that capture those IDs in its
	// output. Corrupt matches each corruption alarm, and captures the member ID, if the alarm has one.
	Status     Hook   `yaml:"status"`
	DatabaseID string `yaml:"databaseID"`
	MemberID   string `yaml:"memberID"`
	Corrupt    string `yaml:"corrupt"`
	// Read counts the keys with a client request. Its InternalKeys is unused.
	Read SnapshotStatus `yaml:"read"`
	// Save writes a snapshot of the server to {file}.
	Save Hook `yaml:"save"`
	// StoredIndex prints the last log index applied to {dataDir}, before the server starts. LoggedIndex captures the last committed index
	// of the write-ahead log in the server's output. The higher one is the applied index, without the entries that the server appends.
	StoredIndex Hook   `yaml:"storedIndex"`
	LoggedIndex string `yaml:"loggedIndex"`
	// Problems maps text in the output of a server that has exited to an explanation.
	Problems map[string]string `yaml:"problems"`
}

// SnapshotArguments are the values of the placeholders in the commands of Snapshots.
type SnapshotArguments struct {
	// Host and Port are as in Hook.
	Host string
	Port int
	// Helper is {helper}, the path of the quorate binary.
	Helper string
	// File, DataDir and TLS are the paths {file}, {dataDir} and {tls}.
	File, DataDir, TLS string
	// Name and PeerURL are {name} and {peerURL}, the restored member's entry in the member list {members}.
	Name, PeerURL, Members string
	// Token is {token}, from which the restored database derives its IDs. Bump is {bump}, which is added to its revision.
	Token string
	Bump  int64
}

// Command returns the argv of one of the commands in Snapshots.
func (a SnapshotArguments) Command(h Hook) []string {
	argv := h.Command(a.Host, a.Port)
	for i := range argv {
		argv[i] = ReplacePlaceholders(argv[i], "{helper}", a.Helper, "{file}", a.File, "{dataDir}", a.DataDir, "{tls}", a.TLS,
			"{name}", a.Name, "{peerURL}", a.PeerURL, "{members}", a.Members, "{token}", a.Token, "{bump}", fmt.Sprint(a.Bump))
	}
	return argv
}

func validateSnapshotCommand(fieldPath string, h Hook, port int) []error {
	if h.HTTP != nil || h.Container != "" {
		return []error{errors.New(fieldPath + `: cannot have "http" or "container", because it runs in a helper pod`)}
	}
	argv := SnapshotArguments{Helper: "quorate"}.Command(h)
	return append(validateInvocation(fieldPath, argv, "", nil), validateCommand(fieldPath, argv, h.Timeout, port)...)
}

func (s *Snapshots) validate(fieldPath string, port int) []error {
	if s == nil {
		return nil
	}
	var errs []error
	commands := map[string]*Hook{
		"save": &s.Save, "status": &s.Status.Hook, "status.internalKeys": s.Status.InternalKeys, "restore": &s.Restore,
		"server.start": &s.Server.Start, "server.status": &s.Server.Status, "server.save": &s.Server.Save,
		"server.storedIndex": &s.Server.StoredIndex, "server.read": &s.Server.Read.Hook, "size": s.Size, "countKeys": s.CountKeys,
	}
	var patterns [][2]string
	if s.Size != nil {
		patterns = append(patterns, [2]string{"size.value", s.Size.Value})
	}
	if v := s.Versions; v != nil {
		commands["versions.image"], commands["versions.data"] = &v.Image, &v.Data
		patterns = append(patterns, [2]string{"versions.image.value", v.Image.Value}, [2]string{"versions.data.value", v.Data.Value},
			[2]string{"versions.rejected", v.Rejected})
	}
	for i := range s.AfterRestore {
		commands[fmt.Sprintf("afterRestore[%d]", i)] = &s.AfterRestore[i]
	}
	for _, name := range slices.Sorted(maps.Keys(commands)) {
		if h := commands[name]; h != nil {
			errs = append(errs, validateSnapshotCommand(fieldPath+"."+name, *h, port)...)
		}
	}
	for _, p := range slices.Concat(patterns, [][2]string{
		{"status.revision", s.Status.Revision},
		{"status.keys", s.Status.Keys},
		{"server.read.revision", s.Server.Read.Revision},
		{"server.read.keys", s.Server.Read.Keys},
		{"server.databaseID", s.Server.DatabaseID},
		{"server.memberID", s.Server.MemberID},
		{"server.corrupt", s.Server.Corrupt},
		{"server.loggedIndex", s.Server.LoggedIndex},
	}) {
		if re, err := regexp.Compile(p[1]); err != nil || re.NumSubexp() != 1 {
			errs = append(errs, fmt.Errorf("%s.%s: %q is not a regular expression with exactly one capture group", fieldPath, p[0], p[1]))
		}
	}
	if s.Checksum.Format != ChecksumSHA256Trailer || s.Checksum.BlockSize < 1 {
		errs = append(errs, fmt.Errorf("%s.checksum: the format must be %q, with a positive blockSize", fieldPath, ChecksumSHA256Trailer))
	}
	if s.DataFile == "" || len(s.Required) == 0 || s.Server.User == "" {
		errs = append(errs, errors.New(fieldPath+": the fields \"dataFile\", \"required\" and \"server.user\" are required"))
	}
	return errs
}
