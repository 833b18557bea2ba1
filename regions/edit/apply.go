package edit

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/texts"
)

// errUnsafeEdit means that the edit could not be verified to change only the intended numbers.
var errUnsafeEdit = errors.New("the file uses YAML syntax that quorate cannot safely edit. Change the replica count in the file manually")

// byteReplacement replaces the bytes in [start, end) with text.
type byteReplacement struct {
	start, end int
	text       string
}

type insertedCount struct {
	key    string
	number int
}

type yamlEditor struct {
	sourceText
	root           *yaml.Node
	aliased        map[*yaml.Node]bool // nodes that an alias refers to
	replacements   []byteReplacement
	newValues      map[*yaml.Node]int
	insertedCounts map[*yaml.Node][]insertedCount // the keys that each mapping gets, in order
}

// Apply applies the changes to a topology file, and returns it in UTF-8. An alias is replaced with a literal number. A value inside an
// anchor that is used elsewhere is refused. A missing replicas key is inserted after the cluster's name. No-op changes are skipped.
func Apply(data []byte, changes []Change) ([]byte, error) {
	edited, err := applyToUTF8(texts.Decode(data), changes)
	if err != nil {
		return nil, err
	}
	return withMarkOf(data, edited), nil
}

// withMarkOf adds a byte order mark if the original had one, because Windows PowerShell otherwise reads UTF-8 as a legacy code page.
func withMarkOf(original, edited []byte) []byte {
	if bytes.Equal(texts.Decode(original), original) {
		return edited
	}
	return append([]byte("\ufeff"), edited...)
}

func applyToUTF8(data []byte, changes []Change) ([]byte, error) {
	e := &yamlEditor{
		sourceText: newSourceText(data), aliased: map[*yaml.Node]bool{}, newValues: map[*yaml.Node]int{},
		insertedCounts: map[*yaml.Node][]insertedCount{},
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(data, &doc); err != nil || len(doc.Content) != 1 {
		return nil, errors.Join(errUnsafeEdit, err)
	}
	e.root = doc.Content[0]
	e.collectAliasTargets(e.root)
	var problems []error
	for _, c := range changes {
		if err := e.planChange(c); err != nil {
			problems = append(problems, fmt.Errorf("cannot set the replica count of %q: %w", c.targetName(), err))
		}
	}
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	out := e.applyReplacements()
	var after yaml.Node
	if err := yaml.Unmarshal(out, &after); err != nil || len(after.Content) != 1 || !e.hasOnlyIntendedChanges(e.root,
		after.Content[0]) {
		return nil, errUnsafeEdit
	}
	return out, nil
}

func (e *yamlEditor) collectAliasTargets(n *yaml.Node) {
	if n.Kind == yaml.AliasNode {
		e.aliased[n.Alias] = true
		return
	}
	for _, child := range n.Content {
		e.collectAliasTargets(child)
	}
}

// planChange locates the replica count and records its replacement.
func (e *yamlEditor) planChange(c Change) error {
	cluster, err := e.findCluster(c.Cluster)
	if err != nil {
		return err
	}
	holder, key := cluster, "replicas"
	if c.ReadReplicas {
		key = "readReplicas"
	} else if c.Pool != "" {
		if _, holder, err = e.requireUnsharedField(cluster, "pools"); err != nil {
			return err
		}
		key = c.Pool
	}
	name, value, err := e.findMappingEntry(holder, key)
	switch {
	case err != nil:
		return err
	case value == nil && c.ReadReplicas && c.After == 0:
		return nil
	case value == nil && holder == cluster:
		return e.insertReplicasKey(cluster, key, c.After)
	case value == nil:
		return fmt.Errorf("this pool is not listed on line %d", holder.Line)
	case value.Kind == yaml.ScalarNode && value.ShortTag() == "!!int" && decimalValue(value) == strconv.Itoa(c.After):
		return nil
	}
	return e.replaceValue(name, value, c.After)
}

// decimalValue converts an integer in any YAML notation to decimal.
func decimalValue(n *yaml.Node) string {
	var number int64
	if n.Decode(&number) != nil {
		return ""
	}
	return strconv.FormatInt(number, 10)
}

func (e *yamlEditor) replaceValue(key, value *yaml.Node, number int) error {
	e.newValues[value] = number
	text := strconv.Itoa(number)
	switch {
	case value.Kind == yaml.AliasNode:
		start := e.nodeOffset(value)
		return e.addReplacement(start, start+len("*")+len(value.Value), "*"+value.Value, text)
	case value.Anchor != "" && e.aliased[value]:
		return e.sharedAnchorError(value)
	case value.Kind != yaml.ScalarNode || value.Style&^yaml.TaggedStyle != 0:
		return fmt.Errorf("the value on line %d is not a plain number: edit the file manually", value.Line)
	case value.Value == "": // a key without a value
		end, ok := e.scalarEnd(key)
		if !ok {
			return errUnsafeEdit
		}
		colon := e.skipBlanks(end)
		return e.addReplacement(colon, colon+1, ":", ": "+text)
	}
	start := e.scalarStart(value)
	return e.addReplacement(start, start+len(value.Value), value.Value, text)
}

// addReplacement fails unless the range contains the expected bytes.
func (e *yamlEditor) addReplacement(start, end int, expected, text string) error {
	if start < 0 || end > len(e.data) || string(e.data[start:end]) != expected {
		return errUnsafeEdit
	}
	e.replacements = append(e.replacements, byteReplacement{start, end, text})
	return nil
}

func (e *yamlEditor) sharedAnchorError(n *yaml.Node) error {
	return fmt.Errorf("line %d defines a YAML anchor (&%s), so editing it would also change its aliases. First replace each alias with "+
		"its value", n.Line, n.Anchor)
}

func (e *yamlEditor) applyReplacements() []byte {
	slices.SortStableFunc(e.replacements, func(a, b byteReplacement) int { return cmp.Compare(a.start, b.start) })
	var out []byte
	done := 0
	for _, s := range e.replacements {
		out = append(append(out, e.data[done:s.start]...), s.text...)
		done = s.end
	}
	return append(out, e.data[done:]...)
}

// hasOnlyIntendedChanges compares the trees before and after the edit, including anchors, tags and styles.
func (e *yamlEditor) hasOnlyIntendedChanges(before, after *yaml.Node) bool {
	if number, changed := e.newValues[before]; changed {
		return after.Kind == yaml.ScalarNode && after.ShortTag() == "!!int" && after.Value == strconv.Itoa(number)
	}
	content := after.Content
	for _, added := range e.insertedCounts[before] {
		at := nameKeyIndex(before) + 2
		if len(content) < at+2 || content[at].Value != added.key || content[at+1].Value != strconv.Itoa(added.number) {
			return false
		}
		content = slices.Delete(slices.Clone(content), at, at+2)
	}
	if !shallowEqualNodes(before, after) || len(before.Content) != len(content) {
		return false
	}
	for i := range before.Content {
		if !e.hasOnlyIntendedChanges(before.Content[i], content[i]) {
			return false
		}
	}
	return true
}

func shallowEqualNodes(a, b *yaml.Node) bool {
	return a.Kind == b.Kind && a.Tag == b.Tag && a.Value == b.Value && a.Anchor == b.Anchor && a.Style == b.Style
}

func nameKeyIndex(mapping *yaml.Node) int {
	for i := 0; i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == "name" {
			return i
		}
	}
	return 0
}
