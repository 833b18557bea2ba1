package view

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/regions"
)

// AddEndpoints adds the health of each cluster's endpoint, once the database exists.
func (s *Status) AddEndpoints(health map[string]endpoints.Health) {
	for i, c := range s.Clusters {
		if h, ok := health[c.Name]; ok && regions.DatabaseHasData(s.topology, s.states) {
			s.Clusters[i].Endpoint = &h
		}
	}
}

func (s *Status) describeEndpoints() string {
	var parts []string
	for _, c := range s.Clusters {
		if h := c.Endpoint; h != nil {
			parts = append(parts, fmt.Sprintf("%s %s (%d/%d)", c.Name, h.State, h.Ready, h.Desired))
		}
	}
	return strings.Join(parts, ", ")
}

func (s *Status) describeEndpointProblems() (out []string) {
	for _, c := range s.Clusters {
		if h := c.Endpoint; h != nil && h.Problem != "" {
			next := "read `" + endpoints.LogsCommand(s.topology, c.Name) + "`"
			if h.Desired == 0 {
				next = "run `quorate apply`"
			}
			out = append(out, fmt.Sprintf("the endpoint in %s is %s: %s; %s", c.Name, h.State, h.Problem, next))
		}
	}
	return out
}
