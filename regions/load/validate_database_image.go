package load

import (
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

const codeImageOfOtherDatabase = "image-of-other-database"

// warnImageOfOtherDatabase only warns, because an image can have any name. A profile from a directory can be for any database.
func (c databaseValidator) warnImageOfOtherDatabase() {
	own := c.t.ProfileFacts()
	if c.t.UsesProfileDirectory() || own.Topology.Image == "" {
		return
	}
	check := func(path, image string) {
		if image == "" || own.MatchesImage(image) {
			return
		}
		if others := strings.Join(profiles.NamedByImage(image), " or "); others != "" {
			c.warnf(path, codeImageOfOtherDatabase, "use an image of "+own.CommandLine.Title+
				". For a new deployment of the other database, "+
				"generate the topology again, with init's flag --profile "+others,
				"image %q appears to be for profile %s, but spec.profile is %s", truncateForMessage(image), others, own.Name)
		}
	}
	check("spec.image", c.t.Spec.Image)
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) { check(path+".image", cl.Image) })
}

func (c databaseValidator) warnDoubtfulDatabaseImages() {
	if !c.t.UsesProfileManifests() {
		return
	}
	rules := c.t.ProfileFacts().Images
	c.warnIfDoubtful("spec.image", rules, c.t.Spec.Image)
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		if c.isSet(path + ".image") {
			c.warnIfDoubtful(path+".image", rules, cl.Image)
		}
	})
}
