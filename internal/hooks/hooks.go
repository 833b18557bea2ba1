package hooks

// Hooks are the commands for operating a database. A hook is nil if the database does not need it.
type Hooks struct {
	// Init initialises the database, once ever, on the replica of seed slot 0.
	Init *Hook `yaml:"init"`
	// ClusterID reads the ID that the database gave itself.
	ClusterID *Hook `yaml:"clusterID"`
	// Who reads which member of which database answers at {host}, which need not be the replica in which it runs. It only reads, so it is
	// not part of the definition that a saved plan was made with.
	Who *Hook `yaml:"who" json:"-"`
	// Gate checks whether the database is healthy and complete, before the next replica is touched.
	Gate *Gate `yaml:"gate"`
	// Handover moves leadership away from a replica before it restarts.
	Handover *Handover `yaml:"handover"`
	// Replication reads and sets the number of voters that the data has.
	Replication *Replication `yaml:"replication"`
	// Placement counts the ranges that depend on one region. It only reads, like Who.
	Placement *Placement `yaml:"placement" json:"-"`
	// Voters says how many members vote, for a database with a single group.
	Voters *Voters `yaml:"voters"`
	// Backup reads when the latest backup ended, in seconds since 1970. It finds no value if there is no backup.
	Backup *Hook `yaml:"backup"`
	// Serves asks for something that only a database with a quorum answers, and changes nothing.
	Serves *Hook `yaml:"serves"`
	// NoQuorum succeeds if the replica itself says that it has no quorum, and changes nothing.
	NoQuorum *Hook `yaml:"noQuorum"`
	// Stores says how full the disks are, if the database replaces missing copies of its data.
	Stores *Stores `yaml:"stores"`
	// Space says how large the data of each member is, if the database has a limit of its own.
	Space *Space `yaml:"space" json:",omitempty"`
	// Connects opens a connection to {port} of the host {target}, and says whether that worked.
	Connects *Hook `yaml:"connects"`
	// Audit writes data and reads it back, for drills that are allowed to write.
	Audit *Audit `yaml:"audit"`
}

// Setting is a setting of the database whose default does not suit clusters of pods.
type Setting struct {
	// Name is what the database calls it, Before its default, and After the value that quorate gives it. These are for people, as
	// plans show them, so they are not part of the definition that a saved plan was made with.
	Name   string `yaml:"name" json:"-"`
	Before string `yaml:"before" json:"-"`
	After  string `yaml:"after" json:"-"`
	// Show reads the value as long as it is the default. It finds no value once somebody has changed it.
	Show Hook `yaml:"show"`
	Set  Hook `yaml:"set"`
}

// checkDrills checks the hooks for taking a region away on purpose, for measuring the effect, and for the room that is left.
func (h Hooks) checkDrills(port int) []error {
	const anyPort = 1 // not the profile's own, which may have none
	var errs []error
	if h.Stores != nil {
		errs = append(errs, h.Stores.check("hooks.stores", port)...)
	}
	if h.Space != nil {
		errs = append(errs, h.Space.check("hooks.space", port)...)
	}
	if h.Connects != nil {
		errs = append(errs, h.Connects.checkAbout("hooks.connects", anyPort)...)
	}
	if h.Audit != nil {
		errs = append(errs, h.Audit.check("hooks.audit", port)...)
	}
	return errs
}
