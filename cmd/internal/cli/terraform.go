package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/terraform"
	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

type terraformCmd struct{ *app }

func terraformCommand(a *app) *cobra.Command {
	return newGroupCommand("terraform", "Integrate with Terraform and OpenTofu", terraformExternalCommand(a), terraformClaimCommand(a),
		terraformCheckCommand(a), terraformDestroyCommand(a))
}

func terraformExternalCommand(a *app) *cobra.Command {
	c := terraformCmd{a}
	return &cobra.Command{
		Use:   "external",
		Short: "Act as the program of a Terraform external data source",
		Long: "Report the desired state of the deployment, and whether the clusters match it, to Terraform's `external` data " +
			"source.\n\nThe command reads a query from standard input and prints a result; both are JSON objects with string values. It " +
			"is read-only, takes no lock, and treats a cluster as unreachable after four seconds. No key depends on a Secret value.\n\n" +
			"Query keys (optional):\n\n" +
			"    topology          path of the topology file (as --file)\n" +
			"    kubeconfig        path of the kubeconfig file (as --kubeconfig)\n" +
			"    offline           true to read no kubeconfig and contact no cluster\n" +
			"    allow_missing     true to return empty values if the topology file is absent\n" +
			"    ca_bundle         true to add the key ca_bundle, even in offline mode: the\n" +
			"                      CAs that most clusters trust. If they are unknown, it is\n" +
			"                      empty, and ca_bundle_problem says why\n\n" +
			"Result keys that depend only on the deployment's files (use digest in triggers_replace):\n\n" +
			"    schema_version    1; later versions of quorate only add keys\n" +
			"    deployment        name of the deployment\n" +
			"    namespace         its namespace (spec.namespace)\n" +
			"    clusters          JSON object with each cluster's context and namespace\n" +
			"    statefulsets      comma-separated names of its StatefulSets\n" +
			"    digest            digest of the next three keys, for --expect-digest\n" +
			"    wanted            digest of the topology and the built manifests\n" +
			"    profile           digest of the profile\n" +
			"    secret_keys       digest of the key names in the manifests' Secrets\n" +
			"    endpoints         comma-separated host:port of every replica, alternating\n" +
			"                      between regions; empty without a DNS zone\n" +
			"    region_endpoints  the same, with one DNS name for each region\n" +
			"    connection_string the profile's connection string for them, if any; it names\n" +
			"                      the default database, not one of spec.databases\n" +
			"    service_connection_string\n" +
			"                      the single-host string of spec.endpoints, if any\n" +
			"    connection_secrets\n" +
			"                      JSON object with the name of each role's connection Secret\n" +
			"    role_connection_strings\n" +
			"                      JSON object with each role's uri, without the password\n" +
			"    port              the profile's port named client, otherwise its seedPort;\n" +
			"                      if it has neither, endpoints are only host names\n" +
			"    tls               true if the topology enables TLS; otherwise false\n\n" +
			"Result key that depends on the date (use it in triggers_replace too):\n\n" +
			"    renewal_period    the current quarter, so that a rollout renews certificates\n" +
			"                      in time; empty if quorate issues none\n\n" +
			"Result keys that describe the clusters (omitted in offline mode):\n\n" +
			"    needs_change      true, false, or unknown if a cluster is unreachable\n" +
			"    survives          largest failure tolerated now: region, zone, node or none\n" +
			"    conditional       true if survives holds only if the replicas form one\n" +
			"                      database, which the profile cannot verify; otherwise false\n" +
			"    silent            comma-separated list of unreachable clusters\n" +
			"    refused           why apply would be refused now; empty if it would run\n" +
			"    summary           one-line summary of the plan",
		Example: "  echo '{\"topology\": \"topology.yaml\"}' | quorate terraform external\n\n" +
			"  # Print the digests and endpoints without contacting any cluster\n" +
			"  echo '{\"offline\": \"true\"}' | quorate terraform external",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.runExternalDataSource(cmd.Context()) },
	}
}

// maxTerraformQuerySize is far more than two paths need.
const maxTerraformQuerySize = 1 << 20

// terraformClusterTimeout is short, because Terraform runs the data source for every plan.
const terraformClusterTimeout = 4 * time.Second

func (a terraformCmd) runExternalDataSource(ctx context.Context) error {
	if a.inTerminal {
		return failure.WithHint(failure.InvalidInput(errors.New("expected a JSON query on standard input, but standard input is a "+
			"terminal")),
			"pipe the query to the command: echo '{\"topology\": \"topology.yaml\"}' | quorate terraform external")
	}
	query, err := readTerraformQuery(a.in)
	if err != nil {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("invalid query on standard input: %w", err)),
			"pass a JSON object with string values, such as {\"topology\": \"topology.yaml\"}")
	}
	if query["topology"] != "" {
		a.hideInErrors(argument{value: query["topology"]})
		if err := refuseCredential("the query's key \"topology\"", query["topology"]); err != nil {
			return err
		}
		a.session.File = expandHomeDir(query["topology"], a.env)
	}
	if query["kubeconfig"] != "" {
		a.session.Kubeconfig = expandHomeDir(query["kubeconfig"], a.env)
	}
	if _, err := os.Stat(a.session.File); errors.Is(err, os.ErrNotExist) && query["allow_missing"] == "true" {
		return json.NewEncoder(a.out).Encode(terraform.MissingState())
	}
	d, err := a.session.LoadDeployment(ctx)
	if err != nil {
		return err
	}
	result := terraform.DesiredState(d.OfflinePlanInput())
	result["renewal_period"] = terraform.RenewalPeriod(d.Topology, a.now())
	if query["ca_bundle"] == "true" {
		result["ca_bundle"], result["ca_bundle_problem"] = a.readCABundle(ctx)
	}
	if query["offline"] != "true" {
		a.session.PlanOptions.ReadOnly = true
		w, observed, err := a.session.ConnectAndObserve(ctx, d, true, func(w *session.Clusters) { w.Timeout = terraformClusterTimeout })
		if err != nil {
			return err
		}
		maps.Copy(result, terraform.LiveState(planner.Build(w.PlanInput(observed))))
	}
	return json.NewEncoder(a.out).Encode(result)
}

// readCABundle leaves it to the caller whether an unknown bundle is an error.
func (a terraformCmd) readCABundle(ctx context.Context) (bundle, problem string) {
	a.session.PlanOptions.ReadOnly = true
	_, observed, err := a.session.LoadAndObserve(ctx, false, func(w *session.Clusters) { w.Timeout = terraformClusterTimeout })
	if err != nil {
		return "", "the kubeconfig or the deployment cannot be loaded, and `quorate status` shows why" // the state stores this text
	}
	if bundle = terraform.CABundle(planner.ReachableStates(observed), len(observed)); bundle != "" {
		return bundle, ""
	}
	return "", fmt.Sprintf("no majority of clusters reports the same one, and %d of %d are reachable. See `quorate status`",
		len(planner.ReachableStates(observed)), len(observed))
}

// readTerraformQuery reads all of the input, as the external data source protocol requires. A null value counts as unset.
func readTerraformQuery(in io.Reader) (map[string]string, error) {
	text, err := io.ReadAll(io.LimitReader(in, maxTerraformQuerySize+1))
	switch {
	case err != nil:
		return nil, err
	case len(text) > maxTerraformQuerySize:
		return nil, fmt.Errorf("larger than %d bytes", maxTerraformQuerySize)
	}
	query := map[string]string{}
	if err := json.Unmarshal(texts.Decode(text), &query); err != nil {
		return nil, explainQueryDecodeError(err, text)
	}
	known := []string{"allow_missing", "ca_bundle", "kubeconfig", "offline", "topology"}
	for _, key := range slices.Sorted(maps.Keys(query)) {
		if !slices.Contains(known, key) {
			return nil, fmt.Errorf("unknown key %q: %s", redact.Hide(key, key), texts.SuggestName(key, known))
		}
	}
	for _, key := range []string{"allow_missing", "ca_bundle", "offline"} {
		if !slices.Contains([]string{"", "true", "false"}, query[key]) {
			return nil, fmt.Errorf("the key %q must be \"true\" or \"false\", but is %q", key, redact.Hide(query[key], query[key]))
		}
	}
	return query, nil
}

// explainQueryDecodeError describes why a query cannot be decoded, without the Go types that encoding/json mentions.
func explainQueryDecodeError(err error, text []byte) error {
	mismatch, wrongType := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case strings.TrimSpace(string(text)) == "":
		return errors.New("the input is empty")
	case !wrongType:
		return fmt.Errorf("not valid JSON (%w)", err)
	case mismatch.Type.Kind() == reflect.String:
		return fmt.Errorf("every value must be a string, but found a JSON %s", mismatch.Value)
	}
	return fmt.Errorf("expected a JSON object, but found a JSON %s", mismatch.Value)
}
