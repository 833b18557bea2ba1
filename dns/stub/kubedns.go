package stub

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
)

// stubAnnotation marks a deployment's stubDomains entry on the ConfigMap, because JSON has no comments.
const stubAnnotation = "quorate.dev/stub-domain."

type stubNote struct {
	Zone string `json:"zone"`
	Hash string `json:"hash"`
	// Made is set if quorate created the stubDomains key.
	Made bool `json:"made,omitempty"`
}

type pair struct {
	key             string
	value           json.RawMessage
	at, valueAt, to int // byte offsets
}

// object edits the members of a JSON object and preserves its formatting.
type object struct {
	text  string
	open  int // offset after the opening brace
	close int // offset of the closing brace
	pairs []pair
}

// parseObject rejects duplicate keys and trailing data.
func parseObject(text string) (*object, error) {
	d := json.NewDecoder(strings.NewReader(text))
	first, err := d.Token()
	if err != nil {
		return nil, jsonError(text, d, err)
	}
	if first != json.Delim('{') {
		return nil, errors.New("the value is not a JSON object")
	}
	o := &object{text: text, open: int(d.InputOffset())}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return nil, jsonError(text, d, err)
		}
		p := pair{to: int(d.InputOffset())}
		p.key, _ = key.(string) // the decoder rejects non-string keys
		p.at = o.end()
		p.at += strings.IndexByte(text[p.at:], '"')
		if err := d.Decode(&p.value); err != nil {
			return nil, jsonError(text, d, err)
		}
		p.to = int(d.InputOffset())
		p.valueAt = p.to - len(p.value)
		if slices.ContainsFunc(o.pairs, func(other pair) bool { return other.key == p.key }) {
			return nil, fmt.Errorf("duplicate key %q", p.key)
		}
		o.pairs = append(o.pairs, p)
	}
	if _, err := d.Token(); err != nil {
		return nil, jsonError(text, d, err)
	}
	o.close = int(d.InputOffset()) - 1
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("unexpected data after the JSON object")
	}
	return o, nil
}

func jsonError(text string, d *json.Decoder, err error) error {
	line := 1 + strings.Count(text[:min(int(d.InputOffset()), len(text))], "\n")
	return &SyntaxError{Line: line, Why: "invalid JSON: " + err.Error()}
}

// end returns the offset after the last member, or after the opening brace.
func (o *object) end() int {
	if n := len(o.pairs); n > 0 {
		return o.pairs[n-1].to
	}
	return o.open
}

// index returns -1 if the key is missing or empty.
func (o *object) index(key string) int {
	if key == "" {
		return -1
	}
	return slices.IndexFunc(o.pairs, func(p pair) bool { return p.key == key })
}

// set replaces a member's value, or appends a member with the indentation of the first.
func (o *object) set(key, value string) string {
	if i := o.index(key); i >= 0 {
		p := o.pairs[i]
		return o.text[:p.valueAt] + value + o.text[p.to:]
	}
	member := quoted(key) + ": " + value
	if len(o.pairs) > 0 {
		member = "," + o.text[o.open:o.pairs[0].at] + member
	}
	return o.text[:o.end()] + member + o.text[o.end():]
}

// remove also removes the separating comma and white space.
func (o *object) remove(key string) string {
	i := o.index(key)
	switch {
	case i < 0:
		return o.text
	case i > 0:
		return o.text[:o.pairs[i-1].to] + o.text[o.pairs[i].to:]
	case len(o.pairs) > 1:
		return o.text[:o.pairs[0].at] + o.text[o.pairs[1].at:]
	}
	return o.text[:o.pairs[0].at] + o.text[o.pairs[0].to:]
}

func quoted(s string) string {
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	if e.Encode(s) != nil {
		return `""` // encoding a string never fails
	}
	return strings.TrimSuffix(out.String(), "\n")
}

// planStubDomains edits kube-dns's stubDomains, which can only map zones to server addresses.
func (in Input) planStubDomains() (Edit, error) {
	text, existed := in.Main.Data[StubDomainsKey]
	edit := Edit{
		Object: in.Main.Object, Key: StubDomainsKey, Before: text, After: text, Existed: existed, Exists: existed,
		Annotation: Annotation{Key: stubAnnotation + in.Entry.Deployment},
	}
	edit.Annotation.Before = in.Main.Annotations[edit.Annotation.Key]
	edit.Annotation.After = edit.Annotation.Before
	o := &object{text: "{}", open: 1, close: 1}
	if strings.TrimSpace(text) != "" {
		var err error
		if o, err = parseObject(text); err != nil {
			return edit, fmt.Errorf("%s %s: %w", in.Main.Object, StubDomainsKey, err)
		}
	}
	var note stubNote
	if edit.Annotation.Before != "" && json.Unmarshal([]byte(edit.Annotation.Before), &note) != nil {
		note = stubNote{Zone: "?"} // the annotation was modified
	}
	in.stubState(&edit, o, note)
	if edit.Refusal != nil {
		return edit, nil
	}
	if in.Remove {
		return edit, in.removeStub(&edit, o, note)
	}
	return edit, in.addStub(&edit, o, note)
}

// stubValue returns the JSON list of upstream servers. Only IPv4 addresses can have a port, because dnsmasq does not accept bracketed
// IPv6 addresses (kubernetes/dns, pkg/dns/config/config.go and pkg/dnsmasq/nanny.go).
func (in Input) stubValue() (string, error) {
	if len(in.Entry.Domains) != 1 || len(in.Entry.Domains[0].To) == 0 {
		return "", errors.New("--chain does not work here, because kube-dns cannot rewrite names. Omit --chain to forward the zone to " +
			"an authoritative DNS server")
	}
	var addresses []string
	for _, to := range in.Entry.Domains[0].To {
		if to.Port() != dnsPort && to.Addr().Is6() {
			return "", fmt.Errorf("cannot forward to %s: kube-dns stubDomains support IPv6 addresses only on port %d. Use an IPv4 "+
				"address", to, dnsPort)
		}
		addresses = append(addresses, quoted(servers([]netip.AddrPort{to})))
	}
	return "[" + strings.Join(addresses, ", ") + "]", nil
}

// stubState sets the edit's state and refusals.
func (in Input) stubState(edit *Edit, o *object, note stubNote) {
	where := in.Main.Object + " " + StubDomainsKey
	zone := bare(in.Entry.Zone)
	want, err := in.stubValue()
	i := o.index(note.Zone)
	switch {
	case i < 0:
		edit.State = Absent
	case digest(string(o.pairs[i].value)) != note.Hash:
		edit.State, edit.Why = Edited, "the stub entry was modified outside quorate"
	case note.Zone != zone || string(o.pairs[i].value) != want:
		edit.State, edit.Why = Outdated, "the stub entry was generated from an earlier version of the topology"
	default:
		edit.State = Present
	}
	if edit.State == Edited && !in.Force {
		edit.refuse(Edited, &EditedError{Where: where, Why: edit.Why})
	}
	if in.Remove {
		edit.anyway()
		return
	}
	if err != nil {
		edit.refuse(edit.State, err)
	}
	var others []claim
	for j, p := range o.pairs {
		if j != i {
			others = append(others, claim{
				zone: dns.Canonical(p.key), line: 1 + strings.Count(o.text[:p.at], "\n"),
				by: "an existing stub domain",
			})
		}
	}
	notes, problems := in.Entry.judge(where, others)
	edit.Notes = slices.Concat(edit.Notes, notes, in.Entry.within())
	if err := in.Entry.itself(Host{}, in.Own); err != nil {
		problems = append(problems, err)
	}
	for _, err := range problems {
		edit.refuse(Foreign, err)
	}
}

func (in Input) removeStub(edit *Edit, o *object, note stubNote) error {
	edit.Annotation.After = ""
	if o.index(note.Zone) < 0 {
		return nil
	}
	edit.After = o.remove(note.Zone)
	rest, err := parseObject(edit.After)
	if err != nil {
		return err
	}
	if note.Made && len(rest.pairs) == 0 {
		edit.After, edit.Exists = "", false
	}
	return nil
}

func (in Input) addStub(edit *Edit, o *object, note stubNote) error {
	zone := bare(in.Entry.Zone)
	value, err := in.stubValue()
	if err != nil {
		return err
	}
	if note.Zone != zone && o.index(note.Zone) >= 0 { // the zone was renamed
		if o, err = parseObject(o.remove(note.Zone)); err != nil {
			return err
		}
	}
	if i := o.index(zone); i < 0 || string(o.pairs[i].value) != value {
		edit.After = o.set(zone, value)
	}
	made := note.Made || note.Zone == "" && strings.TrimSpace(edit.Before) == ""
	encoded, err := json.Marshal(stubNote{Zone: zone, Hash: digest(value), Made: made})
	edit.Exists, edit.Annotation.After = true, string(encoded)
	if _, bad := parseObject(edit.After); bad != nil {
		return fmt.Errorf("internal error: the generated configuration cannot be parsed: %w. Report this bug in quorate", bad)
	}
	return err
}
