package profiles

// Hooks are the commands for operating a database. A hook is nil if the database does not need it.
type Hooks struct {
	// Init initialises the database. It runs once, on the replica of seed 0.
	Init *Hook `yaml:"init"`
	// ClusterID reads the database's cluster ID.
	ClusterID *Hook `yaml:"clusterID"`
	// MemberIdentity reads the cluster ID and member ID of the member at {host}, which may be another replica. It is read-only, so it is
	// not part of the profile's digest.
	MemberIdentity *Hook `yaml:"memberIdentity" json:"-"`
	// HealthCheck is the health check that must pass before the next replica is disrupted.
	HealthCheck *HealthCheck `yaml:"healthCheck"`
	// LeadershipTransfer transfers leadership away from a replica before it restarts.
	LeadershipTransfer *LeadershipTransfer `yaml:"leadershipTransfer"`
	// Replication reads and sets the replication factor.
	Replication *Replication `yaml:"replication"`
	// Placement counts the ranges that depend on one region. Like MemberIdentity, it is not part of the digest.
	Placement *RangePlacementQuery `yaml:"placement" json:"-"`
	// Groups lists the voters of each replication group, so that the replicas of an availability zone may restart together. Like
	// MemberIdentity, it is not part of the digest.
	Groups *GroupsQuery `yaml:"groups" json:"-"`
	// Voters counts the voting members of a database with a single quorum group.
	Voters *VoterCountQuery `yaml:"voters"`
	// Backup reads the completion time of the latest backup, in Unix seconds. It yields no value if there is no backup.
	Backup *Hook `yaml:"backup"`
	// QuorumRead is a read that only succeeds with a quorum.
	QuorumRead *Hook `yaml:"quorumRead"`
	// NoQuorum is a read-only command that succeeds if the replica itself reports that it has no quorum.
	NoQuorum *Hook `yaml:"noQuorum"`
	// OwnStatus reads a member's local view, to detect quorum loss and split brain. Like MemberIdentity, it is not part of the digest.
	OwnStatus *OwnStatusQuery `yaml:"ownStatus" json:"-"`
	// Voting queries a voter that runs in a sidecar. Like MemberIdentity, it is not part of the digest.
	Voting *Voting `yaml:"voting" json:"-"`
	// Acknowledgements is for a database whose commits need the leader and one follower, whatever the voters do. It prints the replica's
	// role and, on the leader, the followers that can acknowledge commits. Like MemberIdentity, it is not part of the digest.
	Acknowledgements *Hook `yaml:"acknowledgements" json:"-"`
	// Diagnosis prints a replica's warnings and volume usage, and whether the database accepts writes, for `quorate status`. It also runs
	// in replicas that are not ready. Like MemberIdentity, it is not part of the digest.
	Diagnosis *Hook `yaml:"diagnosis" json:"-"`
	// DiskUsage reads disk usage, for a database that re-replicates lost data.
	DiskUsage *DiskUsageQuery `yaml:"diskUsage"`
	// Quota reads each member's data size, for a database with a storage quota.
	Quota *QuotaHooks `yaml:"quota" json:",omitempty"`
	// Connectivity tests a connection to {port} of the host {target}.
	Connectivity *Hook `yaml:"connectivity"`
	// WriteAudit writes data and reads it back, for drills that are allowed to write.
	WriteAudit *WriteLossAudit `yaml:"writeAudit"`
	// StartupProgress runs in a replica that is not ready. Its value is an integer that rises while the replica copies or replays data,
	// and its first line is shown. quorate waits for the replica as long as the value rises.
	StartupProgress *Hook `yaml:"startupProgress" json:",omitempty"`
}

// Setting is a database setting whose default is unsuitable on Kubernetes.
type Setting struct {
	// Name is the setting's name, Before its default, and After the value that quorate sets. They are only displayed in plans, so they
	// are not part of the profile's digest.
	Name   string `yaml:"name" json:"-"`
	Before string `yaml:"before" json:"-"`
	After  string `yaml:"after" json:"-"`
	// Show yields a value only while the setting has its default.
	Show Hook `yaml:"show"`
	Set  Hook `yaml:"set"`
}

func (h Hooks) validateDrillAndCapacityHooks(port int) []error {
	const anyPort = 1 // the profile may have no seed port
	var errs []error
	if h.DiskUsage != nil {
		errs = append(errs, h.DiskUsage.validate("hooks.diskUsage", port)...)
	}
	if h.Quota != nil {
		errs = append(errs, h.Quota.validate("hooks.quota", port)...)
	}
	if h.Connectivity != nil {
		errs = append(errs, h.Connectivity.validateWithTarget("hooks.connectivity", anyPort)...)
	}
	if h.WriteAudit != nil {
		errs = append(errs, h.WriteAudit.validate("hooks.writeAudit", port)...)
	}
	return errs
}
