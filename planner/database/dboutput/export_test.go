package dboutput

import "quorate.dev/quorate/internal/profiles"

// EvaluateHealth returns the problems that the health check commands of all clusters show. The check passes if there are none. hosts are
// the stable DNS names of the expected replicas, and port is the profile's SeedPort.
//
// Unparsable output fails the check, including a missing column or a NULL count. A failed command also fails it, but its output is still
// evaluated for details.
func EvaluateHealth(gate profiles.HealthCheck, port int, answers []HealthResponse, hosts []string) []string {
	return EvaluateHealthExcluding(gate, port, answers, hosts, nil)
}

// ReadLeader returns a replica's member ID and that of its leader, which may be the same. self is non-empty on success. leader is empty
// if the replica has no leader. The query must have a Member column; ReadLeadership supports any query.
func ReadLeader(query profiles.LeaderQuery, stdout string) (self string, leader string, err error) {
	status, err := ReadLeadership(query, stdout, "", 0)
	return status.Member, status.Leader, err
}
