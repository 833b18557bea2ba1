package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type terraformCmd struct{ *app }

func terraformCommand(a *app) *cobra.Command {
	return groupCommand("terraform", "Integrate with Terraform and OpenTofu", terraformExternalCommand(a))
}

func terraformExternalCommand(a *app) *cobra.Command {
	c := terraformCmd{a}
	return &cobra.Command{
		Use:   "external",
		Short: "Act as the program of a Terraform external data source",
		Long: "Report the desired state of the deployment, and whether the clusters match it, to Terraform's `external` data " +
			"source.\n\nThe command reads a query from standard input and prints a result; both are JSON objects with string values. It " +
			"is read-only, takes no lock, and treats a cluster as unreachable after four seconds.\n\nQuery keys (optional):\n\n" +
			"    topology        path of the topology file (as --file)\n" +
			"    kubeconfig      path of the kubeconfig file (as --kubeconfig)\n\nResult keys:\n\n" +
			"    schema_version  1; later versions of quorate only add keys\n    deployment      name of the deployment\n" +
			"    wanted          digest of the desired state, for triggers_replace; it\n" +
			"                    depends only on the topology, not on the state of the\n" +
			"                    clusters or on Secret values\n    needs_change    true, false, or unknown if a cluster is unreachable\n" +
			"    survives        largest failure tolerated now: region, zone, node or none\n" +
			"    silent          comma-separated list of unreachable clusters\n" +
			"    refused         why apply would be refused now; empty if it would run\n    summary         one-line summary of the plan",
		Example: "  echo '{\"topology\": \"topology.yaml\"}' | quorate terraform external",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.external(cmd.Context()) },
	}
}

// longestQuery is far more than two paths need.
const longestQuery = 1 << 20

// externalPatience is short, because Terraform runs the data source for every plan.
const externalPatience = 4 * time.Second

func (a terraformCmd) external(ctx context.Context) error {
	if a.inTerminal {
		return failure.Advise(failure.Invalid(errors.New("expected a JSON query on standard input, but standard input is a terminal")),
			"pipe the query to the command: echo '{\"topology\": \"topology.yaml\"}' | quorate terraform external")
	}
	query, err := readQuery(a.in)
	if err != nil {
		return failure.Advise(failure.Invalid(fmt.Errorf("invalid query on standard input: %w", err)),
			"pass a JSON object with string values, such as {\"topology\": \"topology.yaml\"}")
	}
	if query["topology"] != "" {
		a.session.File = homePath(query["topology"], a.env)
	}
	if query["kubeconfig"] != "" {
		a.session.Kubeconfig = homePath(query["kubeconfig"], a.env)
	}
	a.session.Given.ReadOnly = true
	w, observed, err := a.session.Look(ctx, true, func(w *session.Clusters) { w.Patience = externalPatience })
	if err != nil {
		return err
	}
	in := w.Input(observed)
	return json.NewEncoder(a.out).Encode(externalAnswer(in, planner.Build(in)))
}

// readQuery reads all of the input, as the external data source protocol requires. A null value counts as unset.
func readQuery(in io.Reader) (map[string]string, error) {
	text, err := io.ReadAll(io.LimitReader(in, longestQuery+1))
	switch {
	case err != nil:
		return nil, err
	case len(text) > longestQuery:
		return nil, fmt.Errorf("larger than %d bytes", longestQuery)
	}
	query := map[string]string{}
	if err := json.Unmarshal(regions.InUTF8(text), &query); err != nil {
		return nil, explainQuery(err, text)
	}
	known := []string{"kubeconfig", "topology"}
	for _, key := range slices.Sorted(maps.Keys(query)) {
		if !slices.Contains(known, key) {
			return nil, fmt.Errorf("unknown key %q: %s", key, regions.Suggest(key, known))
		}
	}
	return query, nil
}

// explainQuery describes why a query cannot be decoded, without the Go types that encoding/json mentions.
func explainQuery(err error, text []byte) error {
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

func externalAnswer(in planner.Input, plan *planner.Plan) map[string]string {
	wanted := planner.Build(planner.Input{Topology: in.Topology, Profile: in.Profile, Desired: in.Desired, Offline: true})
	silent := plan.Unreachable()
	change := strconv.FormatBool(!plan.Empty())
	if len(silent) > 0 {
		change = "unknown"
	}
	var refused []string
	for _, r := range plan.Refusals {
		refused = append(refused, r.Message)
	}
	return map[string]string{
		"schema_version": "1", "deployment": plan.Deployment, "wanted": wanted.Digest, "needs_change": change,
		"survives": string(plan.Promise.Now.Strongest()), "silent": strings.Join(silent, ","), "refused": strings.Join(refused, "; "),
		"summary": plan.Brief(),
	}
}
