/*
 * The handoff of one key under `requireQuorum`: features/ring/protocol/ownership.ts and features/partition/protocol/leases.ts.
 *
 * Three members vote, and have just opened the ring. A lower number outranks a higher one. No step is ever forced, so every
 * message may be lost or late, which covers all partitions and pauses. Failure verdicts may be false and one-sided.
 *
 * Time is reduced to the order that the clock assumption guarantees: a voter records a lease until the holder has seen it
 * end, and until the aborted work has stopped (the margin). It forgets the lease as early as that allows.
 * A round of grants is one step: a late grant only makes its holder serve later, and a verdict voids it as a census.
 * voters.pml checks changes of the voters. Not modeled: weights, claims and closed rings. The simulations cover those.
 *
 * Each of these macros plants a fault:
 *   TIMEOUT_IS_CONSENT  a member stops waiting for a live peer that is silent
 *   NO_CENSUS           a failure verdict alone frees a peer's keys
 *   NO_MARGIN           a voter forgets a lease when it ends
 *   NO_RESET            confirmations outlast the term in which they were given
 * With NO_TAKEOVER, it asserts that no member takes the key from a failed one. That must fail too.
 * ONE_VERDICT makes the search smaller.
 */
#define N 3
#define NOBODY N
#define BIT(i) (1 << (i))
#define HAS(set, i) (((set) & BIT(i)) != 0)
#define OTHERS(i) (7 & ~BIT(i))
#define IDLE 0
#define WORKING 1
#define ABORTED 2

byte live[N]; /* the peers that a member lists as live */
byte rivals[N]; /* those of them that outrank it, and whose status it has */
byte confirmed[N]; /* those that have seen its current version, and hold nothing for it */
byte answers[N]; /* confirmations that are on their way to it */
byte lease[N]; /* the majority that granted its lease, or 0 */
byte margin[N]; /* the majority of its last lease, while aborted work still runs */
byte work[N]; /* it stays WORKING for as long as it may admit requests without new confirmations */
bit knowsAllHolders[N];
byte stateAt = NOBODY;
bit hasVerdict;

#define RECORDS(majority, holder) (((majority) & (lease[holder] | margin[holder])) != 0)
#define IS_UNKNOWN(i, majority, holder) (holder != i && !HAS(live[i], holder) && RECORDS(majority, holder))
#define KNOWS_RIVALS(i, j) ((rivals[j] & (BIT(i) - 1) & live[i] & ~rivals[i]) == 0)
#define IS_CONFIRMED(i) (knowsAllHolders[i] && (live[i] & ~confirmed[i]) == 0)

/* Member i receives the status of member j. */
inline learn(i, j) {
  if
  :: j < i -> rivals[i] = rivals[i] | BIT(j)
  :: else
  fi
}

/* The steps of member i that involve member j. */
#define WITH_PEER(i, j) \
  :: d_step { /* get a lease from itself and j, with a census */ \
       HAS(live[i], j) && HAS(live[j], i) -> \
       lease[i] = BIT(i) | BIT(j); \
       knowsAllHolders[i] = knowsAllHolders[i] || !IS_UNKNOWN(i, lease[i], 3 - i - j) \
     } \
  :: d_step { /* exchange statuses; j confirms unless it holds the key, or lists an owner that i does not know */ \
       lease[i] != 0 && HAS(live[i], j) && HAS(live[j], i) && !HAS(confirmed[i] | answers[i], j) -> \
       learn(j, i); \
       learn(i, j); \
       if \
       :: j < i && KNOWS_RIVALS(i, j) -> confirmed[i] = confirmed[i] | BIT(j) /* its answer promises nothing that a delay could break */ \
       :: j > i && work[j] == IDLE && stateAt != j && KNOWS_RIVALS(i, j) -> answers[i] = answers[i] | BIT(j) \
       :: else \
       fi \
     } \
  :: d_step { HAS(answers[i], j) -> answers[i] = answers[i] & ~BIT(j); confirmed[i] = confirmed[i] | (BIT(j) & live[i]) } \
  :: d_step { /* hand the state over; j installs it only as the owner */ \
       stateAt == i && work[i] == IDLE && HAS(rivals[i], j) && rivals[j] == 0 && HAS(live[j], i) -> stateAt = j \
     } \
  :: d_step { /* declare j failed */ \
       HAS(live[i], j) && MAY_FAIL -> \
       hasVerdict = 1; \
       live[i] = live[i] & ~BIT(j); \
       rivals[i] = rivals[i] & ~BIT(j); \
       confirmed[i] = confirmed[i] & ~BIT(j); \
       ON_VERDICT(i) \
     } \
  :: d_step { !HAS(live[i], j) -> live[i] = live[i] | BIT(j) } \
  ON_TIMEOUT(i, j)

#ifdef ONE_VERDICT
#define MAY_FAIL !hasVerdict
#else
#define MAY_FAIL true
#endif

#ifdef TIMEOUT_IS_CONSENT
#define ON_TIMEOUT(i, j) :: d_step { lease[i] != 0 && HAS(live[i], j) -> confirmed[i] = confirmed[i] | BIT(j) }
#else
#define ON_TIMEOUT(i, j)
#endif

#ifdef NO_CENSUS
#define ON_VERDICT(i) skip
#else
#define ON_VERDICT(i) knowsAllHolders[i] = 0
#endif

inline endTerm(i) {
  if
  :: work[i] == WORKING ->
     work[i] = ABORTED;
#ifndef NO_MARGIN
     margin[i] = lease[i]
#endif
  :: else
  fi;
#ifndef NO_RESET
  confirmed[i] = 0;
  answers[i] = 0;
#endif
  lease[i] = 0;
  knowsAllHolders[i] = 0
}

inline serve(i) {
  assert(work[0] + work[1] + work[2] == IDLE); /* no two members work on the key */
  assert(stateAt == i || stateAt == NOBODY || hasVerdict); /* only a verdict separates the key from its state */
#ifdef NO_TAKEOVER
  assert(stateAt == i || stateAt == NOBODY);
#endif
  stateAt = i;
  work[i] = WORKING
}

#define MEMBER(i, j, k) \
  WITH_PEER(i, j) \
  WITH_PEER(i, k) \
  :: d_step { lease[i] != 0 -> endTerm(i) } \
  :: d_step { work[i] == IDLE && lease[i] != 0 && rivals[i] == 0 && IS_CONFIRMED(i) -> serve(i) } \
  :: d_step { work[i] != IDLE -> work[i] = IDLE; margin[i] = 0 }

init {
  d_step { live[0] = OTHERS(0); live[1] = OTHERS(1); live[2] = OTHERS(2) };
  do
  MEMBER(0, 1, 2)
  MEMBER(1, 0, 2)
  MEMBER(2, 0, 1)
  od
}
