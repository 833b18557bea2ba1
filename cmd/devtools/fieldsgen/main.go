// Command fieldsgen generates the topology reference: fieldsgen OUT.md. The fields and descriptions come from the JSON Schema. The
// mutability comes from changes.yaml, which the tests verify in the simulator. Start with renderReferencePage.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"

	"quorate.dev/quorate/docs/schema"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: fieldsgen OUT.md")
	}
	changes, err := readFieldChanges()
	if err != nil {
		return err
	}
	text, err := renderReferencePage(schema.Topology(), changes)
	if err != nil {
		return err
	}
	if err := os.WriteFile(args[0], []byte(text), 0o644); err != nil {
		return fmt.Errorf("write the page of all fields: %w", err)
	}
	return nil
}
