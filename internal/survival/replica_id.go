package survival

import (
	"cmp"
	"fmt"
	"strconv"
)

// ReplicaID identifies a replica, independently of its pods, addresses and nodes.
type ReplicaID struct {
	Cluster string `json:"cluster"`
	Pool    string `json:"pool"` // the StatefulSet's name
	Ordinal int    `json:"ordinal"`
}

// Pod returns the replica's pod name, <pool>-<ordinal>.
func (id ReplicaID) Pod() string { return id.Pool + "-" + strconv.Itoa(id.Ordinal) }

// String returns <cluster>/<pod>, the form used in plans, journals and messages.
func (id ReplicaID) String() string { return id.Cluster + "/" + id.Pod() }

// MarshalText encodes the ID as a string in JSON documents.
func (id ReplicaID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText reads <cluster>/<pool>-<ordinal>.
func (id *ReplicaID) UnmarshalText(text []byte) error {
	parsed, err := ParseReplicaID(string(text))
	if err != nil {
		return err
	}
	*id = parsed
	return nil
}

// ParseReplicaID reads <cluster>/<pool>-<ordinal>, as String writes it.
func ParseReplicaID(s string) (ReplicaID, error) {
	for slash := range len(s) {
		if s[slash] != '/' {
			continue
		}
		for dash := len(s) - 1; dash > slash; dash-- {
			if s[dash] != '-' {
				continue
			}
			ordinal, err := strconv.Atoi(s[dash+1:])
			if err != nil || ordinal < 0 {
				break
			}
			return ReplicaID{Cluster: s[:slash], Pool: s[slash+1 : dash], Ordinal: ordinal}, nil
		}
		break
	}
	return ReplicaID{}, fmt.Errorf("replica %q must have the form CLUSTER/POD, such as use1/bank-2", s)
}

// Compare orders IDs by cluster, pool and ordinal.
func (id ReplicaID) Compare(other ReplicaID) int {
	return cmp.Or(cmp.Compare(id.Cluster, other.Cluster), cmp.Compare(id.Pool, other.Pool), cmp.Compare(id.Ordinal, other.Ordinal))
}

// MaxTotalReplicas is the largest number of replicas in a deployment.
const MaxTotalReplicas = 10000

// HasPlausibleOrdinal reports whether a topology could have this ordinal. Untrusted input may contain any.
func (id ReplicaID) HasPlausibleOrdinal() bool { return id.Ordinal < MaxTotalReplicas }
