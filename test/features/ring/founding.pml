/*
 * The first roster: features/quorum/README.md.
 *
 * Three machines have joined through the seed, which is machine 0. Each may try to found the cluster, with Paxos. Its quorum
 * is the members that it takes for live. Verdicts may be false and one-sided, and change between the phases. A seed that
 * restarts knows no other member. It asserts that only one cluster is founded.
 * Not modeled: bootstrap(), lists of seeds that do not overlap, and seeds that all lose their disks. Each founds two clusters.
 *
 * Each of these macros plants a fault:
 *   SILENT_SEED    a seed that has answered the join need not answer the founding
 *   SEED_FORGETS   a seed does not store its answers before there is a roster
 *   NO_ADOPTION    a proposer ignores an accepted proposal
 */
#define N 3
#define SEED 0
#define me _pid
#define BIT(i) (1 << (i))
#define HAS(set, i) (((set) & BIT(i)) != 0)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define MAX(x, y) (x > y -> x : y)

byte promised[N], accepted[N];
byte proposal[N + 1]; /* of each ballot, named by the ballot that has first made it */
byte ballots; /* those that are used */
byte founded;
bit hasRestarted; /* the seed */

#define IS_MOST (2 * COUNT(answered) > (me == SEED && hasRestarted -> 1 : N))
#ifdef SILENT_SEED
#define IS_QUORUM (HAS(answered, me) && IS_MOST)
#else
#define IS_QUORUM (HAS(answered, me) && IS_MOST && HAS(answered, SEED))
#endif

#define PREPARE(b) d_step { ballot == 0 && !HAS(ballots, b) -> ballots = ballots | BIT(b); ballot = b }
#define ASK(i) \
  d_step { \
    ballot != 0 && !HAS(answered, i) -> \
    promised[i] = MAX(promised[i], ballot); \
    accepted[i] = (proposal[ballot] != 0 -> MAX(accepted[i], ballot) : accepted[i]); \
    highest = MAX(highest, accepted[i]); \
    isRefused = isRefused || promised[i] > ballot; \
    answered = answered | BIT(i) \
  }

active [N] proctype member() {
  byte ballot, answered;
  byte highest; /* accepted ballot */
  bit isRefused;

end:
  do
  :: PREPARE(1)
  :: PREPARE(2)
  :: PREPARE(3)
  :: ASK(0)
  :: ASK(1)
  :: ASK(2)
  :: d_step {
       IS_QUORUM && !isRefused && proposal[ballot] == 0 ->
#ifdef NO_ADOPTION
       highest = 0;
#endif
       proposal[ballot] = (highest == 0 -> ballot : proposal[highest]);
       answered = 0
     }
  :: d_step {
       IS_QUORUM && !isRefused && proposal[ballot] != 0 ->
       assert(founded == 0 || founded == proposal[ballot]);
       founded = proposal[ballot]
     }
  :: d_step {
       me == SEED && !hasRestarted ->
#ifdef SEED_FORGETS
       promised[me] = 0; accepted[me] = 0;
#endif
       hasRestarted = 1; ballot = 0; answered = 0; highest = 0; isRefused = 0
     }
  od
}
