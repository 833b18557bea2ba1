package adopt

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
)

// database is what the pod templates reveal about the database.
type database struct {
	profile    string // "generic" if unrecognised
	advertised string // as spec.advertised
	// certificates is the certificate directory in the container, or empty without TLS.
	certificates string
	files        regions.TLSFiles // replaces certDir if the files can have any name
	container    string           // empty if clusters or StatefulSets differ
	image        string           // likewise
	model        string           // as in survive.model; empty if unknown
	notes        []string
	unknown      string
	spreads      bool // describes the target of a multi-region expansion
}

func (db *database) facts() profiles.Facts {
	facts, _ := profiles.Of(db.profile)
	return facts
}

// recognise selects the profile. If any part of the configuration is not understood, it falls back to the generic profile with a note,
// because an unchecked database is safer than a wrong health check.
func recognise(clusters []collected, sets []string, o Options) database {
	db := database{profile: "generic", model: o.Model}
	var containers, images []string
	var starts []start
	for _, c := range clusters {
		for _, set := range c.sets {
			main, how := mainContainer(c, set)
			containers, images = append(containers, text(main, "name")), append(images, text(main, "image"))
			starts = append(starts, how)
		}
	}
	db.readImage(containers, images)
	const unchecked = ". Falling back to profile \"generic\", which does not check database health or the database ID"
	how := starts[0]
	if db.model == "" && same(models(starts)) {
		db.model = how.model
	}
	switch {
	case how == (start{}):
		db.unknown = "no built-in profile matches this database"
		db.notes = append(db.notes, db.unknown+". Rolling updates will not check database health or the database ID; they only wait for "+
			"pod readiness and the soak time")
		return db
	case len(sets) > 1 || !same(starts) || db.container == "":
		db.unknown = "detected " + how.title + ", but its startup configuration differs between clusters or StatefulSets"
	case how.why != "" || o.Unasked != "":
		db.unknown = "detected " + how.title + ", but " + cmp.Or(how.why, o.Unasked)
	default:
		db.profile, db.advertised, db.certificates = how.profile, how.advertised, how.certificates
		db.files = how.files
		return db
	}
	db.notes = append(db.notes, db.unknown+unchecked)
	return db
}

// readImage records the container name and image if all StatefulSets agree. Images may differ, for example with regional registries.
func (db *database) readImage(containers, images []string) {
	if same(containers) {
		db.container = containers[0]
	}
	switch {
	case db.container == "":
		db.notes = append(db.notes, "the name of the database container differs between clusters or StatefulSets, so the generated "+
			"topology has no spec.image. To change an image, edit the manifests in the base directory")
	case same(images):
		db.image = images[0]
	default:
		db.notes = append(db.notes, "the clusters or StatefulSets use different images or registries, so the generated topology has no "+
			"spec.image. To change an image, edit the manifests in the base directory")
	}
}

func same[T comparable](values []T) bool { return len(slices.Compact(slices.Clone(values))) == 1 }

func models(starts []start) []string {
	out := make([]string, len(starts))
	for i, s := range starts {
		out[i] = s.model
	}
	return out
}
