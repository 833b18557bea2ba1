/*
 * The lock of runs as a model for spin (https://spinroot.com): `make test-lock`.
 *
 * Runs take Leases, find out which clusters decide, take an epoch, change the electorate, mark the StatefulSet and write to it. Each may
 * be delayed between any two lines, for any length of time. A Lease can be taken from its holder at any moment, as if it had expired by
 * some clock, so nothing here depends on clocks. With LIAR, the Lease of the first cluster may name other voters than it was told. The
 * model checks
 *
 *   - that no two runs ever have the same epoch, and
 *   - that no run writes to a StatefulSet that a later one has marked.
 *
 * Where the parts are in the code:
 *   take     planner/rollout/lock.go, take; regions/kube/lock_lease.go, AcquireLease
 *   read     planner/rollout/lock_fencing.go, readTerms
 *   tell     planner/rollout/lock_fencing.go, tellTerms; regions/kube/lock_lease.go, RenewLease: only the holder of the Lease writes into it
 *   stands   regions/lock_quorum_resolve.go, Stands
 *   carried  regions/lock_quorum.go, Carries
 *   moves    regions/lock_quorum.go, Toward
 *   marks    regions/kube/lock_fence.go, MarkStatefulSet
 *   writes   planner/rollout/guard.go, attempt; regions/kube/sts_apply.go, SetRollout under a resourceVersion
 */

#ifndef CLUSTERS
#define CLUSTERS 3   /* those that may have a vote */
#endif
#ifndef VOTERS
#define VOTERS 7     /* those that have one at first, as bits */
#endif
#ifndef WANTED
#define WANTED VOTERS /* by the topology of the second run */
#endif
#ifndef RUNS
#define RUNS 2       /* one after the other, or at once */
#endif
#define EPOCHS 8

byte holder[CLUSTERS];   /* of the Lease: a run, or 0 */
byte promised[CLUSTERS]; /* Term.Epoch */
byte named[CLUSTERS];    /* Term.Electorate: its Epoch * 4 + its Version */
byte voters[CLUSTERS];
byte former[CLUSTERS];
byte owner[EPOCHS];      /* the run that has an epoch */
byte mark;               /* of the StatefulSet */
byte version;            /* its resourceVersion */

#define BIT(i) (1 << (i))
#define COUNT(m) (((m) & 1) + (((m) >> 1) & 1) + (((m) >> 2) & 1) + (((m) >> 3) & 1) + (((m) >> 4) & 1) + (((m) >> 5) & 1))
#define MOST(of, have) (2 * COUNT((of) & (have)) > COUNT(of))
#define CARRIED(v, f, have) (MOST(v, have) && ((f) == 0 || MOST(f, have)))
#define ALL (BIT(CLUSTERS) - 1)

/* what the newest of some Leases names, and whose Lease that is: the first by name. */
#define NEWEST(among, n, by, v, f) \
	n = 0; v = 0; f = 0; by = 0; i = 0; \
	do \
	:: i < CLUSTERS && ((among) & BIT(i)) && told[i] > n -> n = told[i]; v = tv[i]; f = tf[i]; by = i; i++ \
	:: i < CLUSTERS && !(((among) & BIT(i)) && told[i] > n) -> i++ \
	:: i >= CLUSTERS -> break \
	od

/* tell writes into each Lease that the run still has, one at a time; took are those that were written. */
#define TELL(what) \
	took = 0; \
	i = 0; \
	do \
	:: i < CLUSTERS && (have & BIT(i)) -> \
		atomic { if :: holder[i] == id -> what; took = took | BIT(i) :: else fi }; \
		i++ \
	:: i < CLUSTERS && !(have & BIT(i)) -> i++ \
	:: i >= CLUSTERS -> break \
	od

proctype Run(byte id; byte wanted) {
	byte i, have, took, epoch, newest, v, f, seen, writes;
	byte told[CLUSTERS], tv[CLUSTERS], tf[CLUSTERS]; /* what its Leases name */
	byte left, by, rest, rby, rv, rf, third, av, af; /* while it finds out what stands */
	byte bv, bf;                                     /* another electorate of which most are needed too */
	bool open;

	/* take: some clusters are silent */
	i = 0;
	do
	:: i < CLUSTERS -> if :: holder[i] = id; have = have | BIT(i) :: skip fi; i++
	:: i >= CLUSTERS -> break
	od;

	/* read */
	i = 0;
	do
	:: i < CLUSTERS && (have & BIT(i)) ->
		atomic {
			if
			:: holder[i] != id -> goto lost
			:: else
			fi;
			if :: promised[i] > epoch -> epoch = promised[i] :: else fi;
			told[i] = named[i]; tv[i] = voters[i]; tf[i] = former[i];
#ifdef LIAR
			if
			:: i == 0 -> told[i] = EPOCHS * 4; tv[i] = BIT(0); tf[i] = 0            /* I am the only voter */
			:: i == 0 -> told[i] = EPOCHS * 4; tv[i] = BIT(CLUSTERS); tf[i] = 0     /* a cluster that never was one is */
			:: i == 0 -> told[i] = 1; tv[i] = BIT(0); tf[i] = BIT(0) | BIT(1)       /* an old change that nobody has heard of */
			:: true
			fi
#endif
		};
		i++
	:: i < CLUSTERS && !(have & BIT(i)) -> i++
	:: i >= CLUSTERS -> break
	od;

	/* stands */
	skip;
	d_step {
		left = have;
		do
		:: true ->
			NEWEST(left, newest, by, v, f);
			if :: newest == 0 -> v = wanted; break :: v == wanted && f == 0 -> break :: else fi;
			left = left & ~BIT(by);
			NEWEST(left, rest, rby, rv, rf);
			if :: rest == 0 -> bv = wanted; break :: rest > 0 && rv == v && rf == f -> break :: else fi;
			NEWEST(left & ~BIT(rby), third, by, av, af);
			if
			:: MOST(rv, 255 & ~left) || (rf && MOST(rf, 255 & ~left)) || (!(rv == wanted && rf == 0) && !(av == rv && af == rf)) ->
				bv = rv; bf = rf; open = true; break
			:: else
			fi
		od;
		i = 0;
		do :: i < CLUSTERS -> told[i] = 0; tv[i] = 0; tf[i] = 0; i++ :: i >= CLUSTERS -> break od;
		left = 0; by = 0; rest = 0; rby = 0; rv = 0; rf = 0; third = 0; av = 0; af = 0; i = 0
	};
	if :: have == 0 || !CARRIED(v, f, have) || (bv && !CARRIED(bv, bf, have)) -> goto lost :: else fi;
	epoch++;
	TELL(promised[i] = epoch);
	if :: !CARRIED(v, f, took) || (bv && !CARRIED(bv, bf, took)) -> goto lost :: else fi;
	if :: open -> goto elected :: else fi;

	/* the electorate that stands, named anew, and then the moves to another one */
	newest = epoch * 4 + 1;
	do
	:: true ->
		TELL(named[i] = newest; voters[i] = v; former[i] = f);
		if :: !CARRIED(v, f, took) -> goto lost :: else fi;
		if
		:: f != 0 && MOST(v, have) -> f = 0
		:: f == 0 && v != wanted && MOST(wanted, have) -> f = v; v = wanted
		:: else -> break
		fi;
		newest++
	od;
elected:
	atomic {
		assert(owner[epoch] == 0);
		owner[epoch] = id
	};

	/* marks */
	atomic {
		if :: mark > epoch -> goto lost :: else fi;
		mark = epoch;
		version++
	};

	/* writes: look, decide for however long, write if nothing has changed */
	do
	:: writes < 2 ->
		atomic {
			if :: mark > epoch -> goto lost :: else fi;
			seen = version
		};
		atomic {
			if
			:: version == seen -> assert(mark == epoch); version++
			:: else
			fi
		};
		writes++
	:: writes >= 2 -> break
	od;
lost:
	skip
}

init {
	byte i;
	atomic {
		do
		:: i < CLUSTERS -> voters[i] = VOTERS; named[i] = 1; i++
		:: i >= CLUSTERS -> break
		od;
		i = 0;
		do
		:: i < RUNS -> i++; run Run(i, (i % 2 -> VOTERS : WANTED))
		:: i >= RUNS -> break
		od
	}
}
