package adopt

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// detectedDatabase is what the pod templates reveal about the database.
type detectedDatabase struct {
	profile    string // profiles.Generic if unrecognised
	advertised string // as spec.advertised
	// certDir is the certificate directory in the container, or empty without TLS.
	certDir       string
	tlsFiles      regions.TLSFiles // replaces certDir if the files can have any name
	container     string           // empty if clusters or StatefulSets differ
	image         string           // likewise
	model         string           // as in survive.model; empty if unknown
	notes         []string
	genericReason string
	expanding     bool // describes the target of a multi-region expansion
}

func (db *detectedDatabase) profileFacts() profiles.Profile {
	facts, _ := profiles.Of(db.profile)
	return facts
}

// isRecognised reports whether the selected profile can operate the database in its existing manifests.
func (db detectedDatabase) isRecognised() bool {
	facts, _ := profiles.Of(db.profile)
	return facts.Topology.UserBase
}

// detectDatabase selects the profile. If any part of the configuration is not understood, it falls back to the generic profile with a note,
// because an unchecked database is safer than a wrong health check.
func detectDatabase(clusters []clusterInventory, statefulSets []string, o Options) detectedDatabase {
	db := detectedDatabase{profile: profiles.Generic, model: o.Model}
	var containers, images []string
	var configs []startupConfig
	for _, c := range clusters {
		for _, sts := range c.statefulSets {
			main, config := findDatabaseContainer(c, sts)
			containers, images = append(containers, nestedString(main, "name")), append(images, nestedString(main, "image"))
			configs = append(configs, config)
		}
	}
	db.setCommonImage(containers, images)
	const unchecked = ". Falling back to profile \"generic\", which does not check database health or the database ID"
	config := configs[0]
	if db.model == "" && allEqual(quorumModels(configs)) {
		db.model = config.model
	}
	switch {
	case config == (startupConfig{}):
		db.genericReason = "no built-in profile matches this database"
		db.notes = append(db.notes, db.genericReason+". Rolling updates will not check database health or the database ID; they only "+
			"wait for "+
			"pod readiness and the soak time")
		return db
	case len(statefulSets) > 1 || !allEqual(configs) || db.container == "":
		db.genericReason = "detected " + config.title + ", but its startup configuration differs between clusters or StatefulSets"
	case config.unsupportedReason != "" || o.HooksUnusable != "":
		db.genericReason = "detected " + config.title + ", but " + cmp.Or(config.unsupportedReason, o.HooksUnusable)
	default:
		db.profile, db.advertised, db.certDir = config.profile, config.advertised, config.certDir
		db.tlsFiles = config.tlsFiles
		return db
	}
	db.notes = append(db.notes, db.genericReason+unchecked)
	return db
}

// setCommonImage records the container name and image if all StatefulSets agree. Images may differ, for example with regional registries.
func (db *detectedDatabase) setCommonImage(containers, images []string) {
	if allEqual(containers) {
		db.container = containers[0]
	}
	switch {
	case db.container == "":
		db.notes = append(db.notes, "the name of the database container differs between clusters or StatefulSets, so the generated "+
			"topology has no spec.image. To change an image, edit the manifests in the base directory")
	case allEqual(images):
		db.image = images[0]
	default:
		db.notes = append(db.notes, "the clusters or StatefulSets use different images or registries, so the generated topology has no "+
			"spec.image. To change an image, edit the manifests in the base directory")
	}
}

func allEqual[T comparable](values []T) bool { return len(slices.Compact(slices.Clone(values))) == 1 }

func quorumModels(configs []startupConfig) []string {
	return lists.Map(configs, func(s startupConfig) string { return s.model })
}
