/*
 * Leases while the voters change: features/partition/protocol/agreement.ts and leases.ts.
 *
 * ownership.pml has fixed voters, and needs one thing from them: a census finds every lease that was granted before it
 * began. This model checks that across two changes of the voters, and a graceful leave.
 *
 * Members 0, 1 and 2 vote at first, and 3 is new. Two proposals add, replace or remove voters. They follow each other, or
 * compete for one number. No step is ever forced, which covers crashes, partitions and lost messages. One member collects
 * grants for a lease that never ends. Then another collects a census. A member may learn of a proposal, an adoption or a
 * leave at any time, and then receives only the least that the real messages carry.
 * Not modeled: changes without a majority (forgetMissing(), refused connections, restarts of all other voters) and the
 * first configuration. They rest on an operator's word or on elapsed time, and not on overlapping majorities.
 *
 * Each of these macros plants a fault:
 *   NO_INHERITANCE  votes do not carry the recorded leases
 *   NO_JOINT_QUORUM a lease needs no majority of the open proposals
 *   NO_BINDING      a vote does not constrain the voter's later votes
 * With NO_CHANGE, it asserts that no lease is held after two changes. That must fail too.
 * NO_LEAVE makes the search smaller.
 */
#define N 4
#define BIT(i) (1 << (i))
#define HAS(set, i) (((set) & BIT(i)) != 0)
#define COUNT(set) (((set) & 1) + ((set) >> 1 & 1) + ((set) >> 2 & 1) + ((set) >> 3 & 1))
#define LEAVER 1
#define MAY_LEAVE (number[2] == 2 && holder + taker == 3) /* keeps the search within a minute */

/* Configuration 0 is the first one, and 1 and 2 are the proposals. */
byte members[3];
byte number[3];
byte voted[3]; /* the members that have voted for it */
byte carries; /* the proposals whose votes carry the lease */
byte agreed[N];
byte open[N]; /* the proposals that a member knows, and has not dropped */
byte records; /* the members that have recorded the lease */
byte knowsLeave; /* the members that know that LEAVER has left */
byte holder, taker; /* of the lease, and of the census */
byte grants; /* of the current round */
bit isHeld;

#define COUNTED(i, c) (members[c] & ~(HAS(knowsLeave, i) * BIT(LEAVER)))
#define IS_MAJORITY(i, set, c) (2 * COUNT((set) & COUNTED(i, c)) > COUNT(COUNTED(i, c)))
#define HAS_LEFT(i) (i == LEAVER && HAS(knowsLeave, i))
#define HAS_VOTED_FROM(i, p) ((HAS(voted[1], i) && number[1] >= number[p]) || (HAS(voted[2], i) && number[2] >= number[p]))
#define HAS_FAILED(p) (number[3 - p] >= number[p] && (voted[3 - p] & members[p] & ~voted[p]) != 0)

#ifdef NO_BINDING
#define BINDS(i, p) false
#else
#define BINDS(i, p) (HAS(open[i], p) && (HAS(voted[p], i) || COUNTED(i, p) != members[p]))
#endif

#ifdef NO_JOINT_QUORUM
#define IS_JOINT(i, p) true
#else
#define IS_JOINT(i, p) (!HAS(open[i], p) || IS_MAJORITY(i, grants, p))
#endif
#define HAS_QUORUM(i) (IS_MAJORITY(i, grants, agreed[i]) && IS_JOINT(i, 1) && IS_JOINT(i, 2))

inline adopt(i, c) {
  agreed[i] = (number[c] > number[agreed[i]] -> c : agreed[i]);
  open[i] = open[i] & ((number[1] > number[agreed[i]]) << 1 | (number[2] > number[agreed[i]]) << 2)
}

/* Member i receives a message with the configurations, departures and leases that j knows. */
inline receive(i, j) {
  open[i] = open[i] | open[j];
  adopt(i, agreed[j]);
  knowsLeave = knowsLeave | HAS(knowsLeave, j) << i;
  records = records | HAS(records, j) << i
}

#ifdef NO_INHERITANCE
#define CARRY(i, p) skip
#else
#define CARRY(i, p) carries = carries | HAS(records, i) << p
#endif

#define WITH_PROPOSAL(i, p) \
  :: d_step { /* learn of it and vote for it; a proposal that is merely known only adds constraints */ \
       HAS(members[p], i) && !HAS_LEFT(i) && number[p] > number[agreed[i]] && !HAS_VOTED_FROM(i, p) && \
       IS_MAJORITY(i, members[p], agreed[i]) && (!BINDS(i, (3 - p)) || IS_MAJORITY(i, members[p], 3 - p)) -> \
       open[i] = open[i] | BIT(p); \
       voted[p] = voted[p] | BIT(i); \
       CARRY(i, p) \
     } \
  :: d_step { /* see all its votes */ \
       voted[p] == members[p] && number[p] > number[agreed[i]] && !HAS_LEFT(i) -> \
       adopt(i, p); \
       records = records | HAS(carries, p) << i \
     } \
  :: d_step { HAS(open[i], p) && HAS_FAILED(p) -> open[i] = open[i] & ~BIT(p) }

#define MEMBER(i) \
  WITH_PROPOSAL(i, 1) \
  WITH_PROPOSAL(i, 2) \
  :: d_step { HAS(knowsLeave, LEAVER) && !HAS(knowsLeave, i) -> receive(i, LEAVER) } \
  :: d_step { /* grant the lease */ \
       !isHeld && !HAS(grants, i) && !HAS_LEFT(i) -> \
       records = records | BIT(i); \
       grants = grants | BIT(i); \
       receive(holder, i) \
     } \
  :: d_step { /* answer the census; one that finds the lease is of no further interest */ \
       isHeld && !HAS(grants | records, i) && !HAS_LEFT(i) -> grants = grants | BIT(i); receive(taker, i) \
     }

inline choose(p) {
  if
  :: members[p] = 15 /* add 3 */
  :: members[p] = 11 /* replace 2 */
  :: members[p] = 14 /* replace 0 */
  :: members[p] = 3 /* remove 2 */
  :: members[p] = 12 /* keep only 2 and 3 */
  fi
}

init {
  atomic {
    members[0] = 7;
    number[1] = 1;
    if :: number[2] = 1 :: number[2] = 2 fi;
    choose(1);
    choose(2);
    if :: holder = 0; taker = 3 :: holder = 3; taker = 0 :: holder = 0; taker = 2 :: holder = 2; taker = 0 fi;
    records = BIT(holder)
  };
end:
  do
  :: atomic {
       !HAS(records, taker) ->
end_step:
       if
       MEMBER(0)
       MEMBER(1)
       MEMBER(2)
       MEMBER(3)
#ifndef NO_LEAVE
       :: d_step { !HAS(knowsLeave, LEAVER) && MAY_LEAVE -> knowsLeave = BIT(LEAVER) }
#endif
       :: d_step { !isHeld && HAS_QUORUM(holder) -> isHeld = 1; grants = 0 }
       :: d_step { isHeld && HAS_QUORUM(taker) -> assert(HAS(records, taker)) } /* the census has missed the lease */
#ifdef NO_CHANGE
       :: d_step { isHeld && agreed[holder] == 2 && voted[1] == members[1] -> assert(!isHeld) }
#endif
       fi
     }
  od
}
