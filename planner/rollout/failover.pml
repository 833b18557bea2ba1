/*
 * A model of a failover in the postgres profile: `make test-lock`. It checks that no acknowledged commit is lost: some member always has
 * them all, and only such a member acknowledges another.
 *
 * It has no clock. The lease can expire at any time, a member can freeze between any two steps, and it acts on its last read from its
 * sidecar, however old. That covers partitions, and a primary that keeps its role in failsafe mode. It does not check that commits resume.
 *
 * The code is Patroni's, with eligibility.py, primary.py, standbys.py and rewinds.py of internal/profiles/postgres/base. Each of these
 * definitions removes one of their rules, and must lose a commit:
 *
 *   TRUST_KEY        a member that holds the leader key leads, even if /sync does not name it
 *   TRUST_SOURCE     a standby rewinds without reading /sync from a majority first
 *   RELEASE_EARLY    commits stop waiting for a standby before /sync has stopped naming it
 */

#define NONE 3
#define BIT(m) (1 << (m))

mtype = { STANDBY, REWINDING, PROMOTING, PRIMARY };
mtype role[3] = STANDBY;
byte source[3];      /* of a rewind */
byte required[3];    /* synchronous_standby_names; 0 acknowledges nothing */
byte confirmed[3];   /* the required standbys that have caught up, and are about to be recorded */
byte proven[3];      /* what the member has last written to /sync, while it may act on that */
byte newer[3];       /* for a primary, the members promoted since. They cannot stream its older timeline */
byte complete = 7;   /* the members with every acknowledged commit */

byte key;            /* the holder of the leader key */
byte syncLeader, syncNames = 3; /* /sync; the names include its leader */

byte seesOwnName = 3; /* the members that last saw their name in /sync */
byte seesOwnKey = 1;  /* the members that last saw themselves as the holder of the key */
byte seesOwnSync = 1; /* the primaries that last saw themselves as the leader in /sync */
byte current = 7;     /* the members that have seen its latest version */

#define ME BIT(me)
#define NAMED (seesOwnName & ME)
/* After a stale read, or in failsafe mode, a standby can follow any primary. */
#define STREAMS_FROM(m, primary) ((role[m] == STANDBY || role[m] == PROMOTING) && !(newer[primary] & BIT(m)))
#define STREAMS(m) STREAMS_FROM(m, me)
#define NOTE_TIMELINE(m) newer[m] = (role[m] == PRIMARY -> newer[m] | ME : 0)
#define ALL_STREAM(set) ((!(set & 1) || STREAMS(0)) && (!(set & 2) || STREAMS(1)) && (!(set & 4) || STREAMS(2)))

#ifdef TRUST_KEY
#define LEADS (seesOwnKey & ME)
#else
#define LEADS ((seesOwnKey & ME) && NAMED)
#endif
#ifdef TRUST_SOURCE
#define IS_SOURCE(m) true
#else
#define IS_SOURCE(m) (syncLeader == m)
#endif
#define SELECTS (LEADS && role[me] == PRIMARY && (seesOwnSync & ME))

/* A compare-and-swap, so it needs (current & ME). This is all that happens if the response is lost. */
inline write_sync(standbys) {
	syncLeader = me; syncNames = ME | (standbys); current = 0; proven[me] = 0; confirmed[me] = 0
}

inline read_sync() {
	seesOwnName = seesOwnName & ~ME | syncNames & ME; current = current | ME;
	seesOwnSync = (syncLeader == me && role[me] != STANDBY -> seesOwnSync | ME : seesOwnSync & ~ME)
}

inline record(standbys) { write_sync(standbys); read_sync(); proven[me] = syncNames }

inline require(standbys) { required[me] = standbys; confirmed[me] = 0; proven[me] = 0 }

/* The steps of one member that concern one other member. */
proctype Pair(byte me, peer) {
end:	do
	/* Streaming discards nothing. */
	:: d_step { STREAMS_FROM(me, peer) && role[peer] == PRIMARY && (complete & BIT(peer)) -> complete = complete | ME }
	/* A rewind or a clone stops the server, checks its source, and later discards what the source lacks. */
	:: d_step { role[me] == STANDBY && !(seesOwnKey & ME) && IS_SOURCE(peer) -> role[me] = REWINDING; source[me] = peer }
	:: d_step { role[me] == REWINDING && source[me] == peer && role[peer] == PRIMARY ->
		newer[peer] = newer[peer] & ~ME; complete = (complete & BIT(peer) -> complete : complete & ~ME); assert(complete) }
	/* The swap begins by adding a standby. Without any, that needs a write, which proves that no other is recorded. */
	:: d_step { SELECTS && (required[me] || proven[me]) -> require(required[me] | proven[me] & ~ME | BIT(peer)) }
	:: d_step { SELECTS && (required[me] & BIT(peer)) && STREAMS(peer) && ((complete & BIT(peer)) || !(complete & ME)) ->
		confirmed[me] = confirmed[me] | BIT(peer) }
	od
}

proctype Member(byte me) {
end:	do
	:: d_step { role[me] != REWINDING -> seesOwnKey = (key == me -> seesOwnKey | ME : seesOwnKey & ~ME); read_sync() }
	/* The lease expires, or the member releases the key. */
	:: d_step { key == me -> key = NONE }
	/* An election, and a renewal, which recreates an absent key without one. */
	:: d_step { key == NONE && role[me] != REWINDING && (NAMED || LEADS) -> key = me; seesOwnKey = seesOwnKey | ME }
	:: d_step { LEADS && role[me] == STANDBY && (current & ME) -> role[me] = PROMOTING; record(0) }
	:: d_step { LEADS && role[me] == STANDBY && (current & ME) -> write_sync(0) }
	:: d_step { role[me] == PROMOTING -> NOTE_TIMELINE(0); NOTE_TIMELINE(1); NOTE_TIMELINE(2); role[me] = PRIMARY }
	:: d_step { LEADS && role[me] == PRIMARY && !(seesOwnSync & ME) && (current & ME) -> record(0) }
	/* The rest of the swap. */
	:: d_step { SELECTS && (current & ME) && !required[me] -> record(syncNames) }
	:: d_step { SELECTS && (current & ME) && confirmed[me] -> record(confirmed[me]) }
	:: d_step { SELECTS && (current & ME) && confirmed[me] -> write_sync(confirmed[me]) }
	:: d_step { role[me] == PRIMARY && (proven[me] & ~ME) -> require(proven[me] & ~ME) }
#ifdef RELEASE_EARLY
	:: d_step { SELECTS && confirmed[me] -> require(confirmed[me]) }
#endif
	/* A commit needs neither Patroni nor the key. */
	:: d_step { role[me] == PRIMARY && required[me] && ALL_STREAM(required[me]) ->
		assert(complete & ME); complete = ME | required[me] }
	/* The container restarts, or the member is demoted. */
	:: d_step { role[me] == PRIMARY -> require(0) }
	:: d_step { role[me] != STANDBY -> role[me] = STANDBY; source[me] = 0; newer[me] = 0; seesOwnSync = seesOwnSync & ~ME; require(0) }
	od
}

init {
	atomic {
		role[0] = PRIMARY; required[0] = BIT(1);
		run Member(0); run Member(1); run Member(2);
		run Pair(0, 1); run Pair(0, 2); run Pair(1, 0); run Pair(1, 2); run Pair(2, 0); run Pair(2, 1)
	}
}
