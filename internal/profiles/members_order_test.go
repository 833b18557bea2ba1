package profiles_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
)

func TestMembershipOrderValidation(t *testing.T) {
	const list, command = "list: {argv: [a], format: json, member: id, address: host", `{argv: [a, "{target}"]}`
	startup := func(listKeys, keys string) string { return "startupState: true, " + list + listKeys + "}, " + keys }
	for members, field := range map[string]string{
		startup("", `postAdd: {argv: [a, "{id}={host}"]}, listEntry: "{id}", replace: keepMember`): "",
		startup(`, addressValue: "{host}-{generation}"`, "postRemove: "+command):                   "",
		list + `}, preRemove: ` + command + `, drain: {move: {argv: [a, "{memberName}", "{id}"]}}`: "",
		list + "}, postAdd: " + command:                                                           "members.postAdd",
		list + "}, postRemove: " + command:                                                        "members.postRemove",
		list + "}, replace: keepMember":                                                           "members.replace",
		list + `, addressValue: "{host}.{generation}"}`:                                           "members.list.addressValue",
		"startupState: true":                                                                      "members.startupState",
		startup("", "replace: keep"):                                                              "members.replace",
		startup("", `listEntry: "a,b"`):                                                           "members.listEntry",
		startup("", "preAdd: {argv: [a]}"):                                                        "members.preAdd",
		startup(", started: s", "preAdd: "+command+", postAdd: "+command):                         "members.postAdd",
		startup("", `postAdd: {argv: [a, "{target}"]}`):                                           "members.postAdd",
		startup("", "preRemove: "+command+", postRemove: "+command):                               "members.postRemove",
		startup("", `postRemove: {argv: [a, "{id}"]}`):                                            "members.postRemove.argv[1]",
		startup("", `preRemove: {argv: [a, "{host}"]}`):                                           "members.preRemove",
		startup("", "drain: {move: "+command+"}"):                                                 "members.drain",
		startup("", "preRemove: "+command+", drain: {move: "+command+", remaining: {argv: [a]}}"): "members.drain.remaining",
		startup(`, addressValue: "{pod}.{generation}"`, ""):                                       "members.list.addressValue",
		startup(`, addressValue: "{host}{generation}"`, ""):                                       "members.list.addressValue",
		startup(`, addressValue: "{generation}.{host}"`, ""):                                      "members.list.addressValue",
	} {
		_, err := decodeDefinition(t, "members: {"+members+"}")
		assert.Check(t, field == "" && err == nil || field != "" && err != nil && strings.Contains(err.Error(), field),
			"%s: %v", members, err)
	}
}

// Output that quorate cannot read must not count as drained.
func TestParseRemainingData(t *testing.T) {
	drain := profiles.Drain{Remaining: &profiles.Hook{Value: `shards: (\S+)`}}
	for output, want := range map[string]int{"shards: 0": 0, "shards: 2\nshards: 3": 5, "": -1, "shards: -1": -1, "shards: null": -1} {
		got, err := drain.ParseRemaining(output)
		assert.Check(t, (err != nil) == (want < 0) && got == max(want, 0), "%q: %d, %v", output, got, err)
	}
}
