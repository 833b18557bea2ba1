package regions

// Replica is one member of the deployment as the topology declares it.
type Replica struct {
	ID     ReplicaID
	Region string
	Zone   string // the declared availability zone; the actual one is in PodState
}
