package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"quorate.dev/quorate/cmd/internal/clusterdns"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

// printEditedFile prints the --corefile or --values file with one cluster's stub domain entry added or removed.
func (a dnsStubCmd) printEditedFile(ctx context.Context, o dnsStubOptions) error {
	if a.wantsJSON() {
		return failure.WithHint(failure.InvalidInput(errors.New("--corefile and --values print the edited file and do not support JSON "+
			"output")),
			"remove --output json")
	}
	d, err := a.session.LoadDeployment(ctx)
	if err != nil {
		return err
	}
	request, err := o.parseStubRequest(d)
	if err != nil {
		return err
	}
	if len(request.Clusters) > 1 {
		return failure.WithHint(failure.InvalidInput(errors.New("--corefile and --values require exactly one cluster")),
			"set --cluster to one of: "+strings.Join(request.Clusters, ", "))
	}
	cluster := request.Clusters[0]
	entries, err := desiredStubEntries(d, request, planner.SeedReplicas(planner.Input{Topology: d.Topology}))
	if err != nil {
		return err
	}
	edit, err := o.planFileEdit(ctx, request, cluster, entries[cluster])
	if err != nil {
		return err
	}
	notes := edit.Notes
	if o.chain && !o.remove {
		notes = append(notes, "this output assumes a new installation, because no cluster was contacted. In a running database, the "+
			"seed DNS names (join addresses) may point to different replicas than shown here")
	}
	for _, note := range notes {
		fmt.Fprintf(a.err, "note: %s\n", note)
	}
	if edit.Refusal != nil {
		return failure.WithHint(failure.UnsafePlan(fmt.Errorf("refused: %w", edit.Refusal)),
			"resolve the problem as described above, then re-run the command")
	}
	if _, err := fmt.Fprint(a.dataOut, edit.After); err != nil {
		return fmt.Errorf("cannot print the result: %w", err)
	}
	return nil
}

// planFileEdit plans the edit of the local file. The edit's After field holds the whole file.
func (o dnsStubOptions) planFileEdit(ctx context.Context, req clusterdns.StubOptions, cluster string, entry stub.Entry) (stub.Edit, error) {
	in := stub.Input{
		Flavour: stub.Corefile, Entry: entry, Remove: o.remove, Force: o.force, Own: req.Servers[cluster],
		Main: stub.Config{Object: cmp.Or(o.values, o.corefile), Data: map[string]string{}},
	}
	var notes []string
	var file stub.CorefileSource
	if o.corefile != "" {
		text, note, err := readFlagFileAsUTF8(ctx, "corefile", o.corefile)
		if err != nil {
			return stub.Edit{}, err
		}
		if file, err = stub.ParseCorefileSource(text, o.configMap); err != nil {
			return stub.Edit{}, failure.InvalidInput(fmt.Errorf("%s: %w", o.corefile, err))
		}
		in.Main.Data[stub.CorefileKey], notes = file.Corefile, note
	}
	if o.values != "" {
		text, note, err := readFlagFileAsUTF8(ctx, "values", o.values)
		if err != nil {
			return stub.Edit{}, err
		}
		in.Flavour, in.Main.Data[stub.ValuesKey], notes = stub.EKS, text, note
	}
	edit, err := stub.Plan(in)
	if err != nil {
		return edit, failure.InvalidInput(err)
	}
	edit.Notes = append(notes, edit.Notes...)
	if o.values == "" && edit.Refusal == nil {
		if edit.After, err = file.WithCorefile(edit.After); err != nil {
			return edit, failure.InvalidInput(fmt.Errorf("%s: %w", o.corefile, err))
		}
	}
	return edit, nil
}

// readFlagFileAsUTF8 reads the file named by a flag, and converts it to UTF-8. Windows sometimes saves text as UTF-16.
func readFlagFileAsUTF8(ctx context.Context, flag, path string) (text string, notes []string, err error) {
	data, err := session.ReadFile(ctx, path)
	if err != nil {
		return "", nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("--%s: %w", flag, err)), "pass a readable file to --"+flag)
	}
	if !texts.IsUTF16(data) {
		return string(data), nil, nil // the output keeps every other byte
	}
	return string(texts.Decode(data)), []string{path + " is encoded in UTF-16; the output is converted to UTF-8"}, nil
}
