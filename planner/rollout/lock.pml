/*
 * A model of the deployment lock for spin (https://spinroot.com): `make test-lock`.
 *
 * Each run acquires Leases, resolves the lock quorum, claims an epoch, changes the quorum, fences the StatefulSet and writes to it. A run
 * may be delayed indefinitely between any two statements. A Lease can be taken over at any time, as if it had expired, so the model does
 * not depend on clocks. With LIAR, the first cluster's Lease may report a forged set of voters. The model checks
 *
 *   - that no two runs ever have the same epoch, and
 *   - that no run writes to a StatefulSet that a later run has fenced.
 *
 * With DRAIN, one more process is a node drain, which writes no term. The Leases that it has renewed for an admission outlast the eviction,
 * so they cannot be taken until it has happened, even if the webhook crashes. The model then also checks that no run has a majority meanwhile.
 * drain.pml has the timing of that, and the lending of the lock.
 *
 * The corresponding Go code:
 *   acquire     planner/rollout/lock.go, acquireLeases; regions/kube/lock_lease.go, AcquireLease
 *   read        planner/rollout/lock_fencing.go, readTerms
 *   TELL        planner/rollout/lock_fencing.go, writeTerms; regions/kube/lock_lease.go, RenewLease: only the holder can update a Lease
 *   resolve     regions/lock_quorum_resolve.go, ResolveLockQuorum
 *   CARRIED     regions/lock_quorum.go, HasMajority
 *   transition  regions/lock_quorum.go, NextTransition
 *   fence       regions/kube/lock_fence.go, FenceStatefulSet
 *   write       planner/rollout/guard.go, attemptWhenSafe; regions/kube/sts_apply.go, SetRollout with a resourceVersion precondition
 */

#ifndef CLUSTERS
#define CLUSTERS 3   /* number of clusters that can be voters */
#endif
#ifndef VOTERS
#define VOTERS 7     /* the initial voters, as a bit mask */
#endif
#ifndef WANTED
#define WANTED VOTERS /* the voters in the second run's topology */
#endif
#ifndef FIRST
#define FIRST VOTERS /* the voters in the first run's topology */
#endif
#ifndef RUNS
#define RUNS 2       /* number of runs, sequential or concurrent */
#endif
#define EPOCHS 8

byte holder[CLUSTERS];   /* the run that holds the Lease, or 0 */
byte promised[CLUSTERS]; /* Term.Epoch */
byte named[CLUSTERS];    /* Term.Electorate: its Epoch * 4 + its Version */
byte voters[CLUSTERS];
byte former[CLUSTERS];
byte owner[EPOCHS];      /* the run that claimed each epoch */
byte mark;               /* the StatefulSet's fencing epoch */
byte version;            /* its resourceVersion */

#define BIT(i) (1 << (i))
#define COUNT(m) (((m) & 1) + (((m) >> 1) & 1) + (((m) >> 2) & 1) + (((m) >> 3) & 1) + (((m) >> 4) & 1) + (((m) >> 5) & 1))
#define MOST(of, have) (2 * COUNT((of) & (have)) > COUNT(of))
#define CARRIED(v, f, have) (MOST(v, have) && ((f) == 0 || MOST(f, have)))
#define ALL (BIT(CLUSTERS) - 1)

/* NEWEST finds the newest quorum in a set of Leases, and the cluster that stores it. Ties go to the first cluster. */
#define NEWEST(among, n, by, v, f) \
	n = 0; v = 0; f = 0; by = 0; i = 0; \
	do \
	:: i < CLUSTERS && ((among) & BIT(i)) && told[i] > n -> n = told[i]; v = tv[i]; f = tf[i]; by = i; i++ \
	:: i < CLUSTERS && !(((among) & BIT(i)) && told[i] > n) -> i++ \
	:: i >= CLUSTERS -> break \
	od

/* TELL updates each Lease that the run still holds, one at a time. took is the set of updated Leases. */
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

#define DRAIN_ID 9
byte reserved; /* the Leases that outlast an admitted eviction */
bool admitted;

proctype Run(byte id; byte wanted) {
	byte i, have, took, epoch, newest, v, f, seen, writes;
	byte told[CLUSTERS], tv[CLUSTERS], tf[CLUSTERS]; /* the quorum read from each Lease */
	byte left, by, rest, rby, rv, rf, third, av, af; /* temporaries for resolving the quorum */
	byte bv, bf;                                     /* a second quorum whose majority is also required */
	bool open;

	/* acquire: any cluster may be unreachable */
	i = 0;
	do
	:: i < CLUSTERS -> atomic { if :: !(reserved & BIT(i)) -> holder[i] = id; have = have | BIT(i) :: skip fi }; i++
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
			:: i == 0 -> told[i] = EPOCHS * 4; tv[i] = BIT(0); tf[i] = 0            /* claims to be the only voter */
			:: i == 0 -> told[i] = EPOCHS * 4; tv[i] = BIT(CLUSTERS); tf[i] = 0     /* names an unknown cluster as the only voter */
			:: i == 0 -> told[i] = 1; tv[i] = BIT(0); tf[i] = BIT(0) | BIT(1)       /* reports an old transition that no other Lease has */
			:: true
			fi
#endif
		};
		i++
	:: i < CLUSTERS && !(have & BIT(i)) -> i++
	:: i >= CLUSTERS -> break
	od;

	/* resolve */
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
#ifdef DRAIN
	if
	:: id == DRAIN_ID ->
		TELL(reserved = reserved | BIT(i));
		admitted = CARRIED(v, f, took) && (!bv || CARRIED(bv, bf, took));
		goto lost
	:: else
	fi;
#endif
	epoch++;
	TELL(promised[i] = epoch);
	if :: !CARRIED(v, f, took) || (bv && !CARRIED(bv, bf, took)) -> goto lost :: else fi;
	if :: open -> goto elected :: else fi;

	/* transition: rewrite the current quorum under the new epoch, then change it to the desired voters */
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

#ifdef DRAIN
	/* the run renews its Leases before a write, and so has a majority now */
	atomic {
		TELL(skip);
		assert(!(admitted && CARRIED(v, f, took) && (!bv || CARRIED(bv, bf, took))))
	};
#endif

	/* fence */
	atomic {
		if :: mark > epoch -> goto lost :: else fi;
		mark = epoch;
		version++
	};

	/* write: read the resourceVersion, wait indefinitely, then write if it is unchanged */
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
		:: i < RUNS -> i++; run Run(i, (i % 2 -> FIRST : WANTED))
		:: i >= RUNS -> break
		od;
#ifdef DRAIN
		run Run(DRAIN_ID, DRAIN) /* DRAIN has the voters of its topology */
#endif
	}
}
