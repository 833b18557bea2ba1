// Package accounts reconciles spec.databases and spec.roles, and the roles' connection Secrets (docs/decisions/security.md). Start with
// [Observe] and [Observation.Decide]. The package is pure: it acts through a [Store].
package accounts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/regions"
)

// FormatVersion is the version of Request.
const FormatVersion = "1.0"

// Request is the standard input of the profile's configuration.accounts.run, as one line of JSON.
type Request struct {
	FormatVersion string `json:"format_version"`
	// Apply makes the changes, and succeeds only once a failover would keep them and all earlier ones. Otherwise, nothing changes.
	Apply     bool                       `json:"apply"`
	Databases []regions.DeclaredDatabase `json:"databases"`
	Roles     []regions.DeclaredRole     `json:"roles"`
	// KeepsExisting turns the changes to existing databases and roles into notes, apart from their passwords.
	KeepsExisting bool `json:"keeps_existing,omitempty"`
	// Verifiers has the SCRAM verifier of each role whose password changes.
	Verifiers map[string]string `json:"verifiers,omitempty"`
	// SecretDatabases has the database that each role's connection Secret names.
	SecretDatabases map[string]string `json:"secret_databases,omitempty"`
}

// Report is the command's output. It describes the state before any change.
type Report struct {
	// Changes have an empty Before only for a database or role that does not exist.
	Changes  []dbconfig.Change `json:"changes"`
	Problems []string          `json:"problems"`
	Notes    []string          `json:"notes"`
	// Verifiers has an entry for each declared role that exists. It is empty without a password.
	Verifiers map[string]string `json:"verifiers"`
	// ReadOnly are the roles whose sessions in those databases start read-only.
	ReadOnly []string `json:"read_only"`
}

// ParseReport fails if a key is missing, so that other output cannot pass for "nothing to do". Its error quotes no output.
func ParseReport(stdout string) (r Report, err error) {
	if json.Unmarshal([]byte(stdout), &r) != nil || r.Changes == nil || r.Problems == nil || r.Verifiers == nil {
		return Report{}, errors.New("the output of configuration.accounts.run is not a JSON object with changes, problems and verifiers")
	}
	return r, nil
}

// Reader reads the Secrets of the deployment's namespace, and queries the leader.
type Reader interface {
	// ReadNamedSecret returns no data if the Secret does not exist. The annotations that quorate has written are entries too
	// (regions.SecretAnnotationPrefix).
	ReadNamedSecret(ctx context.Context, cluster, name string) (map[string]string, error)
	// CompareAccounts sends a request without Apply.
	CompareAccounts(ctx context.Context, request Request) (Report, error)
}

// Store also changes them.
type Store interface {
	Reader
	// WriteConnectionSecret replaces the keys that it has written before.
	WriteConnectionSecret(ctx context.Context, cluster, name string, data map[string]string) error
	ApplyAccounts(ctx context.Context, request Request) error
}

// Deployment is what the accounts are derived from.
type Deployment struct {
	Topology *regions.Topology
	Desired  map[string][]map[string]any
	// States has the reachable clusters.
	States []regions.ClusterState
	// KeepsExisting is that of the Request.
	KeepsExisting bool
}

func (d Deployment) request() Request {
	databases := map[string]string{}
	for _, role := range d.Topology.Spec.Roles {
		databases[role.Name] = d.databaseOf(role)
	}
	return Request{
		FormatVersion: FormatVersion, Databases: append([]regions.DeclaredDatabase{}, d.Topology.Spec.Databases...),
		Roles: d.Topology.Spec.Roles, KeepsExisting: d.KeepsExisting, SecretDatabases: databases,
	}
}

// copies has the data of one Secret, by cluster.
type copies map[string]map[string]string

// Observation has passwords, so it must not be stored or printed.
type Observation struct {
	Deployment

	secrets map[string]copies // by name
	report  Report
}

// ObserveSecrets needs no database. Its result is only fit for UpdateTrust and IsTrustOutdated.
func ObserveSecrets(ctx context.Context, r Reader, d Deployment) (*Observation, error) {
	d.Topology = regions.WithoutRemovedClusters(d.Topology)
	o, names := &Observation{Deployment: d, secrets: map[string]copies{}}, d.Topology.ConnectionSecretNames()
	for _, role := range d.Topology.Spec.Roles {
		if role.PasswordSecret != "" {
			names = append(names, role.PasswordSecret)
		}
	}
	o.States = nil
	for _, state := range d.States {
		if _, isListed := d.Topology.ClusterByName(state.Cluster); isListed {
			o.States = append(o.States, state)
		}
	}
	for _, name := range names {
		o.secrets[name] = copies{}
		for _, state := range o.States {
			data, err := r.ReadNamedSecret(ctx, state.Cluster, name)
			if err != nil {
				return nil, fmt.Errorf("cannot read Secret %s in %s: %w", name, state.Cluster, err)
			}
			o.secrets[name][state.Cluster] = data
		}
	}
	return o, nil
}

// Observe reads the Secrets, and then the database.
func Observe(ctx context.Context, r Reader, d Deployment) (*Observation, error) {
	o, err := ObserveSecrets(ctx, r, d)
	if err == nil {
		o.report, err = r.CompareAccounts(ctx, o.request())
	}
	return o, err
}
