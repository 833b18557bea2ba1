package planner

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// Encode encodes the plan as one indented JSON document. The output is deterministic.
func Encode(p *Plan) ([]byte, error) {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(p); err != nil {
		return nil, fmt.Errorf("cannot encode the plan of %s: %w", p.Deployment, err)
	}
	return buf.Bytes(), nil
}

// Decode decodes the output of Encode. It rejects an unknown major format version, an unknown step kind, a dependency that does not
// precede its step, and a payload without a required field.
func Decode(data []byte) (*Plan, error) {
	var p Plan
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber() // preserves numbers exactly
	if err := dec.Decode(&p); err != nil {
		return nil, fmt.Errorf("cannot decode plan: %w", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("cannot decode plan: unexpected data after the JSON document. Save a new plan with `quorate plan -o FILE`")
	}
	major, _, _ := strings.Cut(p.FormatVersion, ".")
	if major != "1" {
		return nil, fmt.Errorf("cannot decode plan: unsupported format version %q (this version of quorate reads 1.x). Save a new plan "+
			"with `quorate plan -o FILE`", p.FormatVersion)
	}
	if err := validateSteps(p.Steps); err != nil {
		return nil, fmt.Errorf("the saved plan of %s is invalid: %w. Save a new plan with `quorate plan -o FILE`", p.Deployment, err)
	}
	return &p, nil
}

// validateSteps checks that IDs are unique, kinds are known, and dependencies name earlier steps, so that the graph is acyclic.
func validateSteps(steps []Step) error {
	seen := map[string]bool{}
	for i, s := range steps {
		switch {
		case s.ID == "":
			return fmt.Errorf("step %d has no \"id\" field", i+1)
		case seen[s.ID]:
			return fmt.Errorf("more than one step has the ID %q", s.ID)
		case !slices.Contains(Kinds(), s.Kind):
			return fmt.Errorf("step %q has unknown kind %q", s.ID, s.Kind)
		case s.Disruptive() && s.FaultTolerance == nil:
			return fmt.Errorf("step %q is missing the \"exposure\" field (the fault tolerance during the step), which every step that "+
				"stops replicas requires", s.ID)
		case s.FaultTolerance != nil && !s.Disruptive() && s.Traits().Replicas != EffectChecks && !s.Traits().ChangesMemberCount:
			return fmt.Errorf("step %q (kind %q) has an unexpected \"exposure\" field (the fault tolerance during a step that stops "+
				"replicas)", s.ID, s.Kind)
		}
		for _, need := range s.Needs {
			if !seen[need] {
				return fmt.Errorf("step %q depends on step %q, which is missing or does not come before it", s.ID, need)
			}
		}
		if missing := s.missingPayloadField(); missing != "" {
			return fmt.Errorf("step %q (kind %q) is missing the required parameter %q", s.ID, s.Kind, missing)
		}
		seen[s.ID] = true
	}
	return nil
}

// planDigest covers what a reviewer approved. It excludes health, versions and addresses, which may change between plan and apply.
func planDigest(in Input, p *Plan) string {
	if isRequest[evictionRequest](p) { // it is neither approved nor recorded
		return ""
	}
	desired := map[string][]map[string]any{}
	for cluster, objects := range in.Desired {
		for _, o := range objects {
			desired[cluster] = append(desired[cluster], withoutSecretValues(o))
		}
	}
	reviewed := struct {
		Topology any    `json:"Topology"`
		Desired  any    `json:"Desired"`
		Objects  any    `json:"Objects"`
		Profile  string `json:"Profile,omitempty"` // only from a directory
	}{Topology: topologyForDigest(in.Topology), Desired: desired, Objects: p.Objects}
	if source := in.Topology.ProfileSource; source != nil {
		reviewed.Profile = source.LiteralDigest
	}
	sum := sha256.Sum256([]byte(compactJSON(reviewed)))
	return "sha256:" + hex.EncodeToString(sum[:])
}

func withoutSecretValues(object map[string]any) map[string]any {
	if kindOf(object) != "Secret" {
		return object
	}
	out := map[string]any{}
	for k, v := range object {
		if k != "data" && k != "stringData" && k != "metadata" {
			out[k] = v
		}
	}
	metadata, _ := object["metadata"].(map[string]any)
	plain := maps.Clone(metadata)
	delete(plain, "annotations") // an annotation may contain the whole object
	out["metadata"] = plain
	return out
}

// compactJSON renders plain data on one line, with map keys sorted.
func compactJSON(v any) string {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		// Only channels and functions fail to encode, and no caller passes them.
		return fmt.Sprintf("%v", v)
	}
	return strings.TrimSuffix(buf.String(), "\n")
}
