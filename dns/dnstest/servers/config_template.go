package servers

import (
	"bytes"
	"embed"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"text/template"
)

//go:embed configs
var configTemplates embed.FS

// templateData is the input of the templates in configs/, which refer to its exported fields and methods by name.
type templateData struct {
	Config
	netip.AddrPort // listen address
	Dir            string
	File           string // zone file
	NotifyTo       []netip.AddrPort

	Secondary bool
	Resolver  bool
	Forward   bool
	Cache     bool
	OverUDP   bool
	noWait    bool
	From      netip.AddrPort // upstream server of a secondary or resolver
}

// Keys returns the TSIG keys that the server needs.
func (s templateData) Keys() []TSIGKey {
	return slices.DeleteFunc([]TSIGKey{s.Key, s.Outside}, TSIGKey.IsZero)
}

// Own returns the text of Config.Statements.
func (s templateData) Own() string {
	if s.Statements == nil {
		return ""
	}
	return s.Statements(s.Dir)
}

// KeyOr returns the key's name, or none if there is no key.
func (s templateData) KeyOr(none string) string {
	if s.Key.IsZero() {
		return none
	}
	return s.Key.Name
}

// All returns one copy per zone, or nil for a resolver.
func (s templateData) All() []templateData {
	if s.Resolver {
		return nil
	}
	var all []templateData
	for i, zone := range s.Zones() {
		one := s
		one.Zone, one.File = zone, fmt.Sprintf("zone%d", i)
		if !s.Key.IsZero() && s.Views {
			one.File = s.Key.Name + one.File
		}
		all = append(all, one)
	}
	return all
}

// PerView returns one copy per view.
func (s templateData) PerView() []templateData {
	outside := s
	outside.Key = s.Outside
	return []templateData{s, outside}
}

// writeConfigFiles writes the configuration and a primary's zone files with mode 0600, because they include keys.
func (s templateData) writeConfigFiles(kind Kind) error {
	all, err := template.ParseFS(configTemplates, "configs/"+string(kind)+".conf")
	if err != nil {
		return err
	}
	var text bytes.Buffer
	if err := all.Execute(&text, s); err != nil {
		return fmt.Errorf("configuration of %s: %w", kind, err)
	}
	files := map[string]string{configFileName(kind): text.String()}
	if !s.Key.IsZero() {
		files["tsig.key"], files["tsig.conf"] = s.Key.BIND(), s.Key.Knot()
	}
	if !s.Outside.IsZero() {
		files["outside.key"] = s.Outside.BIND()
	}
	zones := s.All()
	if s.Views {
		zones = append(zones, s.PerView()[1].All()...)
	}
	for _, zone := range zones {
		if !s.Secondary {
			files[zone.File] = s.ZoneFile(zone.Zone)
		}
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(content), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// configFileName is fixed for PowerDNS: pdns_server accepts no other name.
func configFileName(kind Kind) string {
	if kind == PowerDNS {
		return "pdns.conf"
	}
	return string(kind) + ".conf"
}
