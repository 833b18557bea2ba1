package fleet

import (
	"strconv"
	"testing"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// rogue makes forbidden writes, to test that the simulator detects them.
type rogue struct {
	*fleet
	as *run
}

func (r rogue) exec(argv ...string) {
	_, _ = podsPort{r.as}.Exec(r.t.Context(), bankIn("north", 0), append(argv, "--host=bank-0.north.bank.example.com:26257"))
}

func (r rogue) member(words ...string) {
	_, _ = podsPort{r.as}.Exec(r.t.Context(), bankIn("north", 0), append([]string{"etcdctl", "member"}, words...))
}

func (r rogue) add(name string) { r.member("add", name, "--learner", "--peer-urls=http://"+name) }

func (r rogue) resize(replicas int) {
	version := strconv.Itoa(r.clusters["east"].sets["bank"].version)
	_, _ = setsPort{r.as}.SetRollout(r.t.Context(), "east", "bank", replicas, replicas, version)
	time.Sleep(time.Minute)
}

func (r rogue) list(list regions.MemberList) {
	list.ResourceVersion = r.clusters["east"].list.ResourceVersion
	_ = listsPort{r.as}.Write(r.t.Context(), "east", list)
}

func (r rogue) disk() regions.GivenUp {
	return regions.DisksOf(r.clusters["east"].state(), bankIn("east", 1), r.now())[0]
}

func TestRulesForMembersAreNoticed(t *testing.T) {
	east, all := bankIn("east", 1), map[string]func(*fleet){}
	breaks := func(w wanted, rule string, how func(rogue)) {
		all[rule] = func(f *fleet) {
			f.mustApply(w, "install")
			time.Sleep(time.Minute)
			if how(rogue{f, f.prepare(w, "rogue").run}); !f.broke(rule) {
				f.t.Errorf("the violation was not detected\n%s", f.tail())
			}
		}
	}
	five := fiveMembers()
	breaks(five, "while it was still member", func(r rogue) { r.resize(1) })
	breaks(five, "before its PV was retained", func(r rogue) { _ = volumesPort{r.as}.GiveUp(r.t.Context(), "east", r.disk()) })
	breaks(five, "an acknowledged write could be lost", func(r rogue) { _ = volumesPort{r.as}.GiveUp(r.t.Context(), "east", r.disk()) })
	breaks(five, "the claimRef of", func(r rogue) { _ = volumesPort{r.as}.Keep(r.t.Context(), "east", r.disk()) })
	breaks(five, "the volume of a removed member", func(r rogue) { r.resize(1); r.resize(2) })
	breaks(five, "was still joining", func(r rogue) { r.add("bank-2.east"); r.add("bank-2.west") })
	breaks(five, "although one already exists", func(r rogue) { r.list(kustomize.FoundingList(r.topology, five.loadProfile(r.t))) })
	breaks(five, "removed while it was the leader", func(r rogue) {
		r.do(func() { r.etcd().lead(east) })
		r.member("remove", r.database.roll.of(east).hex())
	})
	breaks(five, "was taken down while the membership change of", func(r rogue) {
		r.add("bank-2.west")
		_ = podsPort{r.as}.Delete(r.t.Context(), "east", r.clusters["east"].pods[east.Pod()].state())
	})
	breaks(five, "under its previous member ID", func(r rogue) {
		founding := kustomize.FoundingList(r.topology, five.loadProfile(r.t))
		r.list(regions.MemberList{State: regions.ClosedList().State, List: founding.List})
		r.wipe(east)
	})
	breaks(fiveNodes(), "was still being decommissioned", func(r rogue) {
		r.exec("cockroach", "node", "decommission", strconv.FormatUint(r.database.roll.of(bankIn("west", 1)).id, 10))
		r.resize(1)
	})
	scenarios(t, all)
}
