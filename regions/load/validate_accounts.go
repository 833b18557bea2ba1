package load

import (
	"net"
	"regexp"
	"slices"
	"strings"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const codeInvalidAccount = "invalid-account"

// Each role has a Secret in every cluster, which every plan reads.
const maxAccounts, maxAccountNameBytes, maxConnectionLimit = 50, 63, 1<<31 - 1

// maxListedNames limits a role's memberOf, and a database's extensions.
const maxListedNames = 1000

// maxHostNameBytes leaves room for the rest of a certificate chain, which OpenSSL rejects above 100 KiB.
const maxHostNameBytes = 90 << 10

func (c databaseValidator) validateAccounts() {
	s := c.t.Spec
	rules := c.t.ProfileFacts().Configuration.AccountRules()
	for path, count := range map[string]int{"spec.databases": len(s.Databases), "spec.roles": len(s.Roles)} {
		if count > 0 && rules == nil {
			c.errorf(path, codeNotForProfile, "remove the field", "profile %q does not support %s", truncateForMessage(s.Profile), path)
		} else if count > maxAccounts {
			c.errorf(path, codeInvalidAccount, "create the others with `quorate sql`", "%s has more than %d entries", path, maxAccounts)
		}
	}
	if rules == nil || max(len(s.Databases), len(s.Roles)) > maxAccounts {
		return
	}
	roles := lists.Map(s.Roles, func(r regions.DeclaredRole) string { return r.Name })
	databases := lists.Map(s.Databases, func(d regions.DeclaredDatabase) string { return d.Name })
	for i, d := range s.Databases {
		path := indexPath("spec.databases", i)
		c.validateAccountName(path+".name", d.Name, rules.DatabaseNames, databases[:i])
		if !slices.Contains(roles, d.Owner) {
			c.errorf(path+".owner", codeInvalidAccount, "name an entry of spec.roles", "the owner %q is not a declared role",
				truncateForMessage(d.Owner))
		}
		c.validateNameList(path+".extensions", d.Extensions, nil)
	}
	for i, r := range s.Roles {
		c.validateAccountName(indexPath("spec.roles", i)+".name", r.Name, rules.RoleNames, roles[:i])
		c.validateRole(i, rules)
	}
}

func (c databaseValidator) validateRole(i int, rules *profiles.Accounts) {
	path, r, secrets := indexPath("spec.roles", i), c.t.Spec.Roles[i], c.t.ConnectionSecretNames()
	c.validateNameList(path+".memberOf", r.MemberOf, rules.Memberships, r.Name)
	if !slices.Contains(r.MemberOf, r.Name) && c.t.Spec.IsMemberOfItself(r.Name) { // an error would block a running deployment's repair
		c.warnf(path+".memberOf", codeDoubtfulValue, "remove one membership of the cycle",
			"role %q would be a member of itself, which the database refuses", truncateForMessage(r.Name))
	}
	for _, problem := range apivalidation.ValidateAnnotations(r.SecretAnnotations, field.NewPath("secretAnnotations")) {
		c.errorf(path+".secretAnnotations", codeInvalidAccount, "use annotations that Kubernetes accepts", "%s",
			texts.SafeLine(problem.Error()))
	}
	if r.Database != "" {
		c.validateAccountName(path+".database", r.Database, nil, nil)
	}
	if limit := r.ConnectionLimit; limit != nil && (*limit < -1 || *limit > maxConnectionLimit) {
		c.errorf(path+".connectionLimit", codeInvalidAccount, "use -1 for no limit", "%d is not a valid connection limit", *limit)
	}
	if name := r.PasswordSecret; name != "" && (len(validation.IsDNS1123Subdomain(name)) > 0 || slices.Contains(secrets, name)) {
		c.errorf(path+".passwordSecret", codeInvalidAccount, "name a Secret of your own that has the key \"password\"",
			"the value is not a valid Secret name, or names a connection Secret") // it may be a password
	}
	if k := slices.Index(secrets, secrets[i]); c.t.Spec.Roles[k].Name != r.Name {
		c.errorf(path+".name", codeInvalidAccount, "rename the role", "another role has the connection Secret %s", secrets[i])
	}
}

func (c databaseValidator) validateNameList(path string, names []string, rules []profiles.ValueRule, earlier ...string) {
	if len(names) > maxListedNames {
		c.errorf(path, codeInvalidAccount, "manage the others with `quorate sql`", "%s has more than %d entries", path, maxListedNames)
		return
	}
	for k, name := range names {
		c.validateAccountName(indexPath(path, k), name, rules, earlier)
		earlier = append(earlier, name)
	}
}

// leftoverSyntaxPattern matches the quotes, separators and spaces of SQL or of a list.
var leftoverSyntaxPattern = regexp.MustCompile("^[\"'`“‘\\[ ]|[\"'`”’\\]; ]$|,")

func (c databaseValidator) validateAccountName(path, name string, rules []profiles.ValueRule, earlier []string) {
	reason := refusalReason(rules, name)
	switch {
	case c.isUndecodable(path):
		return
	case name == "" || len(name) > maxAccountNameBytes:
		reason = "it must have 1 to 63 bytes"
	case slices.Contains(earlier, name):
		reason = "it is repeated"
	}
	if reason != "" {
		c.errorf(path, codeInvalidAccount, "correct or remove it", "the name %q is refused: %s", truncateForMessage(name),
			texts.SafeLine(reason))
		return
	}
	switch placeholder := DescribePlaceholder(name); {
	case placeholder != "" && (strings.ContainsAny(name, "{(") || name[0] == '$'):
		c.warnf(path, codeDoubtfulValue, placeholder+preprocessHint, "the name %q is used exactly as written", truncateForMessage(name))
	case leftoverSyntaxPattern.MatchString(name):
		c.warnf(path, codeDoubtfulValue, "remove the quotes, separators or spaces, because quorate quotes each name itself",
			"the name %q is used exactly as written, and is never dropped", truncateForMessage(name))
	default:
		c.warnIfDoubtful(path, rules, name)
	}
}

func (c databaseValidator) validateHostNames() {
	const path = "spec.tls.hostNames"
	if len(c.t.Spec.TLS.HostNames) > 0 && !c.t.IssuesCertificates() {
		c.errorf(path, codeNotForProfile, "remove the field, and add the names to your issuer's certificates",
			"%s applies only to the certificates that quorate issues", path)
	}
	if size := len(strings.Join(c.t.Spec.TLS.HostNames, ", ")); size > maxHostNameBytes {
		c.errorf(path, codeNameTooLong, "use a wildcard, such as \"*.db.example.com\"",
			"%s has %d KiB of names, but the limit is %d KiB: OpenSSL would reject the certificate", path, size>>10, maxHostNameBytes>>10)
		return
	}
	for i, name := range c.t.Spec.TLS.HostNames {
		isName := len(validation.IsDNS1123Subdomain(strings.TrimPrefix(name, "*."))) == 0 && strings.ContainsFunc(name, isLowerLetter)
		if !isName && net.ParseIP(name) == nil {
			c.errorf(indexPath(path, i), codeInvalidName, "use an IP address, or a DNS name in lower case without a port or a final dot",
				"%q is not a valid host name", truncateForMessage(name))
		}
	}
}

func isLowerLetter(r rune) bool { return 'a' <= r && r <= 'z' }
