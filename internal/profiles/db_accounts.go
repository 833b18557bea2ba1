package profiles

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
)

// Accounts describes a database whose databases and login roles can be declared. Package accounts has the protocol.
type Accounts struct {
	// Run performs the request on its standard input, in the leader.
	Run Hook `yaml:"run"`
	// RoleNames are the rules for the names in spec.roles.
	RoleNames []ValueRule `yaml:"roleNames"`
	// DatabaseNames are the rules for the names in spec.databases.
	DatabaseNames []ValueRule `yaml:"databaseNames"`
	// Memberships are the rules for the entries of memberOf.
	Memberships []ValueRule `yaml:"memberships"`
	// InitialRoles is a regular expression for the roles that a new database has. Default: any role may exist.
	InitialRoles string `yaml:"initialRoles" json:"-"`
	// ReadWrite and ReadOnly define further placeholders, by which a driver selects a member for such a role. With spec.endpoints, the
	// proxies select it, and they are empty.
	ReadWrite map[string]string `yaml:"readWrite" json:"-"`
	ReadOnly  map[string]string `yaml:"readOnly" json:"-"`
	// DefaultDatabase is in the connection Secrets of a topology without spec.databases.
	DefaultDatabase string `yaml:"defaultDatabase"`
	// Secret has a template for each key of a connection Secret, besides password and ca.crt.
	Secret map[string]string `yaml:"secret"`
}

// AccountRules returns nil if the profile does not support spec.databases and spec.roles. c may be nil.
func (c *Configuration) AccountRules() *Accounts {
	if c == nil {
		return nil
	}
	return c.Accounts
}

func (a *Accounts) validate(fieldPath string, port int, leader *LeadershipTransfer) []error {
	if a == nil {
		return nil
	}
	errs := a.Run.validate(fieldPath+".run", port)
	if a.Run.HTTP != nil || leader == nil {
		errs = append(errs, errors.New(fieldPath+": run.argv and hooks.leadershipTransfer are required"))
	}
	if _, err := regexp.Compile(a.InitialRoles); err != nil {
		errs = append(errs, fmt.Errorf("%s.initialRoles: %w", fieldPath, err))
	}
	return slices.Concat(errs, validateValueRules(fieldPath+".roleNames", a.RoleNames),
		validateValueRules(fieldPath+".databaseNames", a.DatabaseNames), validateValueRules(fieldPath+".memberships", a.Memberships))
}
