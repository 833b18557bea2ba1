/*
 * A timed model of how runs and node drains take turns on the deployment lock: `make test-lock`. lock.pml shows that majorities intersect,
 * so this model has a single Lease. Any process may crash, or be suspended for any time. A tick stands for 30 seconds.
 *
 * A run or a drain sees that no replica is down, and then takes one down. An admitted eviction happens within WINDOW ticks of its request,
 * or never. The model checks that two replicas are never down, and that no other run holds the Lease while it is lent.
 *
 * The corresponding Go code is regions/drains/lease.go, and lock_lending.go and eviction.go in this directory. A run's check of its
 * Lease and its write are one step here; lock.pml covers the gap between them.
 */

#define DRAIN_TTL 3
#define RUN_TTL 1
#define WINDOW 2
#define OFFER 255

byte runner, drainer; /* the two parts of the holder; 0 if empty */
byte left;            /* the ticks until the Lease expires */
byte pending[2];      /* the ticks for which each drain's admitted eviction can still happen */
byte request[2];      /* the same for its open request */
byte down;
byte lender;          /* the run that has lent the Lease, until another run takes it */

#define EXPIRED (left == 0)
#define DRAINING (drainer != 0 && drainer != OFFER)
#define TICK(t) t = (t > 0 -> t - 1 : 0)

active proctype Environment() {
end:	do
	:: d_step { TICK(left); TICK(pending[0]); TICK(pending[1]); TICK(request[0]); TICK(request[1]) }
	:: d_step { pending[0] > 0 -> pending[0] = 0; down++; assert(down == 1) }
	:: d_step { pending[1] > 0 -> pending[1] = 0; down++; assert(down == 1) }
	:: d_step { down > 0 -> down-- }
	od
}

proctype Run(byte id) {
	bool safe;
end:	atomic { (runner == 0 && drainer == 0) || EXPIRED -> runner = id; drainer = 0; left = RUN_TTL; lender = 0 };
	do
	:: d_step { runner == id && (!DRAINING || EXPIRED) -> assert(drainer == 0 || lender == id); drainer = 0; left = RUN_TTL } /* renew */
	:: d_step { runner == id && drainer == 0 && !EXPIRED -> safe = (down == 0) }
	:: d_step { runner == id && drainer == 0 && !EXPIRED && safe -> safe = false; down++; assert(down == 1) }
	:: d_step { runner == id && drainer == 0 -> drainer = OFFER; left = DRAIN_TTL; safe = false; lender = id }
	:: atomic { runner == id -> runner = 0; drainer = (DRAINING -> drainer : 0) }; break /* release */
	:: break /* crash */
	od
}

proctype Drain(byte id) {
	bool safe;
end:	atomic {
		(runner == 0 && drainer == 0) || drainer == OFFER || EXPIRED ->
		runner = (drainer != 0 -> runner : 0); drainer = id; left = DRAIN_TTL
	};
	safe = (down == 0);
	atomic { if :: drainer == id -> left = DRAIN_TTL :: else -> safe = false fi }; /* renew */
	request[id - 1] = WINDOW;                                                     /* it may be newer than the renewal */
	atomic { safe = safe && drainer == id && left > WINDOW };                     /* wasRenewedWithin */
	if
	:: safe -> pending[id - 1] = request[id - 1]
	:: else
	fi;
	if
	:: pending[id - 1] == 0 -> atomic { if :: drainer == id -> drainer = 0 :: else fi } /* release */
	:: skip /* crash */
	fi
}

init { atomic { run Run(1); run Run(2); run Drain(1); run Drain(2) } }
