package hooks

import (
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/survival"
)

// Definition has the fields of a profile that Validate checks.
type Definition struct {
	Name      string
	Model     survival.Model
	SeedPort  int
	Members   Members
	Upgrade   Upgrade
	Hooks     Hooks
	Settings  []Setting
	Client    *Client
	Shadowing *Shadowing
}

// Validate returns every error in the definition.
func (d Definition) Validate() []error {
	var errs []error
	if d.Name == "" {
		errs = append(errs, errors.New("the field \"name\" is missing"))
	}
	if d.Model == "" {
		errs = append(errs, errors.New("the field \"model\" is missing"))
	}
	for place, h := range map[string]*Hook{"hooks.init": d.Hooks.Init, "hooks.serves": d.Hooks.Serves, "hooks.noQuorum": d.Hooks.NoQuorum} {
		if h != nil {
			errs = append(errs, h.check(place, d.SeedPort)...)
		}
	}
	for place, h := range map[string]*Hook{"hooks.clusterID": d.Hooks.ClusterID, "hooks.backup": d.Hooks.Backup, "hooks.who": d.Hooks.Who} {
		if h == nil {
			continue
		}
		errs = append(errs, h.check(place, d.SeedPort)...)
		if h.Value == "" {
			errs = append(errs, errors.New(place+": the field \"value\" is missing"))
		}
	}
	errs = append(errs, d.Shadowing.check("shadowing", d.SeedPort)...)
	if g := d.Hooks.Gate; g != nil {
		errs = append(errs, g.check("hooks.gate", d.SeedPort)...)
	}
	if h := d.Hooks.Handover; h != nil {
		errs = append(errs, h.check("hooks.handover", d.SeedPort)...)
	}
	if r := d.Hooks.Replication; r != nil {
		errs = append(errs, r.check("hooks.replication", d.SeedPort)...)
	}
	if v := d.Hooks.Voters; v != nil {
		errs = append(errs, v.check("hooks.voters", d.SeedPort)...)
	}
	errs = append(errs, d.Hooks.checkDrills(d.SeedPort)...)
	errs = append(errs, d.Hooks.checkPlacement(d.SeedPort)...)
	if d.Client != nil && len(d.Client.Argv) == 0 {
		errs = append(errs, errors.New("client.argv is empty"))
	}
	for i, setting := range d.Settings {
		place := fmt.Sprintf("settings[%d]", i)
		errs = append(errs, setting.Show.check(place+".show", d.SeedPort)...)
		errs = append(errs, setting.Set.check(place+".set", d.SeedPort)...)
	}
	errs = append(errs, d.Members.check("members", d.SeedPort)...)
	errs = append(errs, d.Upgrade.check("upgrade", d.SeedPort)...)
	return errs
}
