package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/docs/schema"
)

func schemaCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of the topology file",
		Long: "Print the JSON Schema (draft 2020-12) of the topology file.\n\n" +
			"For completion and validation in an editor with the YAML language server, start the topology file with:\n\n" +
			"    # yaml-language-server: $schema=./topology.schema.json\n\n" +
			"`quorate validate` checks much more than the schema, including names, zones and survival goals.",
		Example: "  quorate schema\n" +
			"  quorate schema > topology.schema.json",
		Args: noArguments,
		RunE: func(*cobra.Command, []string) error {
			if _, err := fmt.Fprint(a.out, schema.Topology()); err != nil {
				return fmt.Errorf("cannot print the schema: %w", err)
			}
			return nil
		},
	}
}
