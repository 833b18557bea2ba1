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
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// stubOffline prints the --corefile or --values file with one cluster's stub domain entry added or removed.
func (a stubCmd) stubOffline(ctx context.Context, o stubOptions) error {
	if a.json() {
		return failure.Advise(failure.Invalid(errors.New("--corefile and --values print the edited file and do not support JSON output")),
			"remove --output json")
	}
	d, err := a.session.Load(ctx)
	if err != nil {
		return err
	}
	wish, err := o.wish(d)
	if err != nil {
		return err
	}
	if len(wish.Clusters) > 1 {
		return failure.Advise(failure.Invalid(errors.New("--corefile and --values require exactly one cluster")),
			"set --cluster to one of: "+strings.Join(wish.Clusters, ", "))
	}
	cluster := wish.Clusters[0]
	entries, err := stubEntries(d, wish, planner.Slots(planner.Input{Topology: d.Topology}))
	if err != nil {
		return err
	}
	edit, err := o.planFiles(ctx, wish, cluster, entries[cluster])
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
		return failure.Advise(failure.Unsafe(fmt.Errorf("refused: %w", edit.Refusal)),
			"fix the problem in the file, then re-run the command")
	}
	if _, err := fmt.Fprint(a.files, edit.After); err != nil {
		return fmt.Errorf("cannot print the result: %w", err)
	}
	return nil
}

// planFiles plans the edit of the local file. The edit's After field holds the whole file.
func (o stubOptions) planFiles(ctx context.Context, wish clusterdns.Wish, cluster string, entry stub.Entry) (stub.Edit, error) {
	in := stub.Input{
		Flavour: stub.Corefile, Entry: entry, Remove: o.remove, Force: o.force, Own: wish.Servers[cluster],
		Main: stub.Config{Object: cmp.Or(o.values, o.corefile), Data: map[string]string{}},
	}
	var notes []string
	var file stub.File
	if o.corefile != "" {
		text, note, err := readStubFile(ctx, "corefile", o.corefile)
		if err != nil {
			return stub.Edit{}, err
		}
		if file, err = stub.ReadFile(text, o.configMap); err != nil {
			return stub.Edit{}, failure.Invalid(fmt.Errorf("%s: %w", o.corefile, err))
		}
		in.Main.Data[stub.CorefileKey], notes = file.Corefile, note
	}
	if o.values != "" {
		text, note, err := readStubFile(ctx, "values", o.values)
		if err != nil {
			return stub.Edit{}, err
		}
		in.Flavour, in.Main.Data[stub.ValuesKey], notes = stub.EKS, text, note
	}
	edit, err := stub.Plan(in)
	if err != nil {
		return edit, failure.Invalid(err)
	}
	edit.Notes = append(notes, edit.Notes...)
	if o.values == "" && edit.Refusal == nil {
		if edit.After, err = file.With(edit.After); err != nil {
			return edit, failure.Invalid(fmt.Errorf("%s: %w", o.corefile, err))
		}
	}
	return edit, nil
}

// readStubFile reads the file named by a flag, and converts it to UTF-8. Windows sometimes saves text as UTF-16.
func readStubFile(ctx context.Context, flag, path string) (text string, notes []string, err error) {
	data, err := session.ReadFile(ctx, path)
	if err != nil {
		return "", nil, failure.Advise(failure.Invalid(fmt.Errorf("--%s: %w", flag, err)), "pass a readable file to --"+flag)
	}
	encoding := regions.DetectEncoding(data)
	if encoding == (regions.Encoding{}) {
		return string(data), nil, nil
	}
	text = strings.TrimPrefix(string(encoding.Decode(data)), "\ufeff")
	return text, []string{fmt.Sprintf("%s is encoded in %s; the output is converted to UTF-8", path, encoding)}, nil
}
