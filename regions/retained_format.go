package regions

import "encoding/json"

// RetainedVolumes are the PVs whose reclaim policy a run may have set to Retain, each under its replica's original PVC. An entry is only
// a hint: the PV itself shows whether it exists and is still retained. The entries let credentials that may get PVs, but not list them,
// find a PV that has no PVC.
type RetainedVolumes []GivenUp

// MarshalJSON writes the versioned document.
func (v RetainedVolumes) MarshalJSON() ([]byte, error) { return encodeVersioned("volumes", v) }

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (v *RetainedVolumes) UnmarshalJSON(data []byte) error {
	return decodeVersioned("volumes", data, v)
}

func encodeVersioned[S ~[]E, E any](key string, list S) ([]byte, error) {
	return json.Marshal(map[string]any{"format_version": keptVersion, key: append([]E{}, list...)})
}

func decodeVersioned[S ~[]E, E any](key string, data []byte, list *S) error {
	if string(data) == "null" {
		return nil
	}
	document, err := openKept(string(data), key)
	if err != nil {
		return err
	}
	*list = make(S, len(document.entries))
	for i, entry := range document.entries {
		if err := json.Unmarshal(entry, &(*list)[i]); err != nil {
			return err
		}
	}
	return nil
}

// RemovedCluster is a cluster whose removal is complete, but that may still have retained PVs.
type RemovedCluster struct {
	Name      string `json:"name"`
	Context   string `json:"context"`
	Namespace string `json:"namespace"`
	UID       string `json:"uid"`
	// Volumes are the retained PVs at the time of the removal, under the names that `quorate volumes` gave them. There are none if the
	// cluster was unreachable.
	Volumes []GivenUp `json:"volumes,omitempty"`
}

// RemovedClusters are the removed clusters that one state ConfigMap lists.
type RemovedClusters []RemovedCluster

// MarshalJSON writes the versioned document.
func (c RemovedClusters) MarshalJSON() ([]byte, error) { return encodeVersioned("clusters", c) }

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (c *RemovedClusters) UnmarshalJSON(data []byte) error {
	return decodeVersioned("clusters", data, c)
}
