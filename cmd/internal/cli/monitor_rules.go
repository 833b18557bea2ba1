package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/docs/examples/monitoring"
)

func monitorRulesCommand(a *app) *cobra.Command {
	var asObject bool
	var labels map[string]string
	var docsURL string
	const placeholderURL = "https://git.example.com/quorate"
	cmd := &cobra.Command{
		Use: "rules", SuggestFor: []string{"alerts"},
		Short: "Print the alert rules for Prometheus",
		Long: "Print the alert rules for the monitor's metrics, as a Prometheus rule file or as a PrometheusRule. They cover every " +
			"deployment, so the command needs no topology.",
		Example: "  quorate monitor rules > quorate.rules.yaml\n" +
			"  quorate monitor rules --prometheus-rule --label release=prometheus \\\n    | kubectl -n monitoring apply -f -",
		Args: noArguments,
		RunE: func(*cobra.Command, []string) error {
			if a.wantsJSON() || len(labels) > 0 && !asObject {
				return failure.InvalidInput(errors.New("the rules are printed only as YAML, and --label requires --prometheus-rule"))
			}
			rules := monitoring.Rules()
			rules = strings.ReplaceAll(rules[strings.Index(rules, "groups:\n"):], placeholderURL, strings.TrimSuffix(docsURL, "/"))
			if asObject {
				head, err := yaml.Marshal(map[string]any{
					"apiVersion": "monitoring.coreos.com/v1", "kind": "PrometheusRule",
					"metadata": map[string]any{"name": "quorate", "labels": labels},
				})
				if err != nil {
					return err
				}
				rules = string(head) + "spec:\n  " + strings.ReplaceAll(strings.TrimSpace(rules), "\n", "\n  ") + "\n"
			}
			_, err := fmt.Fprint(a.dataOut, rules)
			return err
		},
	}
	cmd.Flags().BoolVar(&asObject, "prometheus-rule", false, "print a PrometheusRule for the Prometheus Operator")
	cmd.Flags().StringToStringVar(&labels, "label", map[string]string{}, "label of the PrometheusRule, as `name=value` (repeatable)")
	cmd.Flags().StringVar(&docsURL, "docs-url", placeholderURL,
		"`address` at which your team reads quorate's repository, for the runbook links")
	return cmd
}
