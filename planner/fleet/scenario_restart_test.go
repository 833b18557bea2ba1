package fleet

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

// If every StatefulSet is deleted or scaled to zero, an apply restores the database. No replica can serve without the others, so they
// start together.
func TestWholeDatabaseIsBroughtBack(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*cluster){
		"deleted": deleteSets,
		"scaled": func(c *cluster) {
			for _, s := range c.sets {
				s.write(func(n *spec) { n.replicas = 0 })
			}
		},
	} {
		for missing, clusters := range map[string][]string{"all": rolloutOrder, "two": {"east", "north"}} {
			t.Run(name+"/"+missing, func(t *testing.T) {
				t.Parallel()
				everywhere(t, func(f *fleet) { losesAndApplies(f, installed(f), lose, clusters) })
				t.Run("static", func(t *testing.T) {
					simulate(t, defaults(), func(f *fleet) { losesAndApplies(f, installedEtcd(f, nil, ""), lose, clusters) })
				})
			})
		}
	}
}

// deleteSets deletes a cluster's StatefulSets and their pods.
func deleteSets(c *cluster) {
	for _, s := range c.sets {
		s.write(func(n *spec) { n.replicas = 0 })
	}
	c.after(time.Minute, func() {
		clear(c.sets)
		maps.DeleteFunc(c.objects, func(ref regions.ObjectRef, _ map[string]any) bool { return ref.Kind == "StatefulSet" })
		c.touch()
	})
}

func (f *fleet) deletes(clusters ...string) {
	f.do(func() {
		for _, cluster := range clusters {
			deleteSets(f.clusters[cluster])
		}
	})
	time.Sleep(5 * time.Minute)
}

func losesAndApplies(f *fleet, w wanted, lose func(*cluster), clusters []string) {
	f.t.Helper()
	f.do(func() {
		for _, cluster := range clusters {
			lose(f.clusters[cluster])
		}
	})
	time.Sleep(5 * time.Minute)
	f.mustApply(w, "again")
	f.settled(w)
}

func TestWholeDatabaseIsBroughtBackWithoutARegion(t *testing.T) {
	t.Parallel()
	for name, install := range map[string]func(*fleet) wanted{
		"cockroachdb": installed,
		"etcd":        func(f *fleet) wanted { return installedEtcd(f, nil, "") },
	} {
		for _, evacuated := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/evacuated %t", name, evacuated), func(t *testing.T) {
				t.Parallel()
				simulate(t, defaults(), func(f *fleet) {
					w := install(f)
					if evacuated {
						f.must(f.evacuate(w, "r-east", "evacuate"))
					}
					f.mustDestroy(w, "destroy", false)
					f.do(func() { f.clusters["east"].silent = !evacuated })
					f.must(f.prepare(w, "back"))
					for _, cluster := range []string{"north", "west"} {
						for name, p := range f.clusters[cluster].pods {
							if !p.up() {
								t.Errorf("%s of %s is not up", name, cluster)
							}
						}
						if there := len(f.clusters[cluster].pods); there != w.replicas[cluster] {
							t.Errorf("%s has %d replicas", cluster, there)
						}
					}
				})
			})
		}
	}
}
