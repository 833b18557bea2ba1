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

// stubAnnotationPrefix marks a deployment's stubDomains entry on the ConfigMap, because JSON has no comments.
const stubAnnotationPrefix = "quorate.dev/stub-domain."

type stubAnnotationValue struct {
	Zone string `json:"zone"`
	Hash string `json:"hash"`
	// Made is set if quorate created the stubDomains key.
	Made bool `json:"made,omitempty"`
}

type jsonMember struct {
	key                       string
	value                     json.RawMessage
	keyStart, valueStart, end int // byte offsets
}

// editableJSONObject edits the members of a JSON object and preserves its formatting.
type editableJSONObject struct {
	text    string
	open    int // offset after the opening brace
	close   int // offset of the closing brace
	members []jsonMember
}

// parseJSONObject rejects duplicate keys and trailing data.
func parseJSONObject(text string) (*editableJSONObject, error) {
	d := json.NewDecoder(strings.NewReader(text))
	first, err := d.Token()
	if err != nil {
		return nil, jsonSyntaxError(text, d, err)
	}
	if first != json.Delim('{') {
		return nil, errors.New("the value is not a JSON object")
	}
	o := &editableJSONObject{text: text, open: int(d.InputOffset())}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return nil, jsonSyntaxError(text, d, err)
		}
		p := jsonMember{end: int(d.InputOffset())}
		p.key, _ = key.(string) // the decoder rejects non-string keys
		p.keyStart = o.lastMemberEnd()
		p.keyStart += strings.IndexByte(text[p.keyStart:], '"')
		if err := d.Decode(&p.value); err != nil {
			return nil, jsonSyntaxError(text, d, err)
		}
		p.end = int(d.InputOffset())
		p.valueStart = p.end - len(p.value)
		if slices.ContainsFunc(o.members, func(other jsonMember) bool { return other.key == p.key }) {
			return nil, fmt.Errorf("duplicate key %q", p.key)
		}
		o.members = append(o.members, p)
	}
	if _, err := d.Token(); err != nil {
		return nil, jsonSyntaxError(text, d, err)
	}
	o.close = int(d.InputOffset()) - 1
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("unexpected data after the JSON object")
	}
	return o, nil
}

func jsonSyntaxError(text string, d *json.Decoder, err error) error {
	line := 1 + strings.Count(text[:min(int(d.InputOffset()), len(text))], "\n")
	return &SyntaxError{Line: line, Why: "invalid JSON: " + err.Error()}
}

// lastMemberEnd returns the offset after the last member, or after the opening brace.
func (o *editableJSONObject) lastMemberEnd() int {
	if n := len(o.members); n > 0 {
		return o.members[n-1].end
	}
	return o.open
}

// memberIndex returns -1 if the key is missing or empty.
func (o *editableJSONObject) memberIndex(key string) int {
	if key == "" {
		return -1
	}
	return slices.IndexFunc(o.members, func(p jsonMember) bool { return p.key == key })
}

// setMember replaces a member's value, or appends a member with the indentation of the first.
func (o *editableJSONObject) setMember(key, value string) string {
	if i := o.memberIndex(key); i >= 0 {
		p := o.members[i]
		return o.text[:p.valueStart] + value + o.text[p.end:]
	}
	member := quoteJSON(key) + ": " + value
	if len(o.members) > 0 {
		member = "," + o.text[o.open:o.members[0].keyStart] + member
	}
	return o.text[:o.lastMemberEnd()] + member + o.text[o.lastMemberEnd():]
}

// removeMember also removes the separating comma and white space.
func (o *editableJSONObject) removeMember(key string) string {
	i := o.memberIndex(key)
	switch {
	case i < 0:
		return o.text
	case i > 0:
		return o.text[:o.members[i-1].end] + o.text[o.members[i].end:]
	case len(o.members) > 1:
		return o.text[:o.members[0].keyStart] + o.text[o.members[1].keyStart:]
	}
	return o.text[:o.members[0].keyStart] + o.text[o.members[0].end:]
}

func quoteJSON(s string) string {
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
		Annotation: Annotation{Key: stubAnnotationPrefix + in.Entry.Deployment},
	}
	edit.Annotation.Before = in.Main.Annotations[edit.Annotation.Key]
	edit.Annotation.After = edit.Annotation.Before
	o := &editableJSONObject{text: "{}", open: 1, close: 1}
	if strings.TrimSpace(text) != "" {
		var err error
		if o, err = parseJSONObject(text); err != nil {
			return edit, fmt.Errorf("%s %s: %w", in.Main.Object, StubDomainsKey, err)
		}
	}
	var annotation stubAnnotationValue
	if edit.Annotation.Before != "" && json.Unmarshal([]byte(edit.Annotation.Before), &annotation) != nil {
		annotation = stubAnnotationValue{Zone: "?"} // the annotation was modified
	}
	in.checkStubDomainState(&edit, o, annotation)
	if edit.Refusal != nil {
		return edit, nil
	}
	if in.Remove {
		return edit, in.removeStubDomain(&edit, o, annotation)
	}
	return edit, in.addStubDomain(&edit, o, annotation)
}

// stubDomainValue returns the JSON list of upstream servers. Only IPv4 addresses can have a port, because dnsmasq does not accept bracketed
// IPv6 addresses (kubernetes/dns, pkg/dns/config/config.go and pkg/dnsmasq/nanny.go).
func (in Input) stubDomainValue() (string, error) {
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
		addresses = append(addresses, quoteJSON(formatUpstreams([]netip.AddrPort{to})))
	}
	return "[" + strings.Join(addresses, ", ") + "]", nil
}

// checkStubDomainState sets the edit's state and refusals.
func (in Input) checkStubDomainState(edit *Edit, o *editableJSONObject, annotation stubAnnotationValue) {
	where := in.Main.Object + " " + StubDomainsKey
	zone := trimTrailingDot(in.Entry.Zone)
	want, err := in.stubDomainValue()
	i := o.memberIndex(annotation.Zone)
	switch {
	case i < 0:
		edit.State = Absent
	case bodyDigest(string(o.members[i].value)) != annotation.Hash:
		edit.State, edit.Why = Edited, "the stub entry was modified outside quorate"
	case annotation.Zone != zone || string(o.members[i].value) != want:
		edit.State, edit.Why = Outdated, "quorate's DNS forwarding rule (the stub entry) was generated from an earlier version of the "+
			"topology"
	default:
		edit.State = Present
	}
	if edit.State == Edited && !in.Force {
		edit.addRefusal(Edited, &ExternalEditError{Where: where, Why: edit.Why})
	}
	if in.Remove {
		edit.treatOutdatedAsPresent()
		return
	}
	if err != nil {
		edit.addRefusal(edit.State, err)
	}
	var others []zoneHandler
	for j, p := range o.members {
		if j != i {
			others = append(others, zoneHandler{
				zone: dns.Canonical(p.key), line: 1 + strings.Count(o.text[:p.keyStart], "\n"),
				description: "an existing stub domain",
			})
		}
	}
	notes, problems := in.Entry.checkZoneHandlers(where, others)
	edit.Notes = slices.Concat(edit.Notes, notes, in.Entry.loopbackWarnings())
	if err := in.Entry.checkNotForwardingToSelf(CoreDNSSettings{}, in.Own); err != nil {
		problems = append(problems, err)
	}
	for _, err := range problems {
		edit.addRefusal(Foreign, err)
	}
}

func (in Input) removeStubDomain(edit *Edit, o *editableJSONObject, annotation stubAnnotationValue) error {
	edit.Annotation.After = ""
	if o.memberIndex(annotation.Zone) < 0 {
		return nil
	}
	edit.After = o.removeMember(annotation.Zone)
	rest, err := parseJSONObject(edit.After)
	if err != nil {
		return err
	}
	if annotation.Made && len(rest.members) == 0 {
		edit.After, edit.Exists = "", false
	}
	return nil
}

func (in Input) addStubDomain(edit *Edit, o *editableJSONObject, annotation stubAnnotationValue) error {
	zone := trimTrailingDot(in.Entry.Zone)
	value, err := in.stubDomainValue()
	if err != nil {
		return err
	}
	if annotation.Zone != zone && o.memberIndex(annotation.Zone) >= 0 { // the zone was renamed
		if o, err = parseJSONObject(o.removeMember(annotation.Zone)); err != nil {
			return err
		}
	}
	if i := o.memberIndex(zone); i < 0 || string(o.members[i].value) != value {
		edit.After = o.setMember(zone, value)
	}
	created := annotation.Made || annotation.Zone == "" && strings.TrimSpace(edit.Before) == ""
	encoded, err := json.Marshal(stubAnnotationValue{Zone: zone, Hash: bodyDigest(value), Made: created})
	edit.Exists, edit.Annotation.After = true, string(encoded)
	if _, bad := parseJSONObject(edit.After); bad != nil {
		return fmt.Errorf("internal error: the generated configuration cannot be parsed: %w. Report this bug in quorate", bad)
	}
	return err
}
