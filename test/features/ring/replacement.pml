/*
 * Machines that exit, restart, vanish and are replaced: features/quorum/README.md.
 *
 * Each step takes any set of running machines as a group, which covers partitions, pauses and lost messages. The group merges
 * its ledgers, and then acts. A round is one step, because voters.pml covers how rounds interleave. A change of the roster
 * may reach only its proposer, be accepted and never decided, or be decided without the others learning that. A machine has
 * one process at a time, and a container or a disk can restart once. Any machine may get the proof of any exit at any time.
 *
 * A lease ends at the moment when a group waits for it. An earlier end allows only a late proof, which is always possible.
 * Newcomers have no ledger and no vote, so they appear only as the platform's verdict that a group has regrown.
 *
 * It asserts that a group which can serve has the newest roster (one group serves), and has the last view or has given up its
 * copies (never old). It also asserts that no copies are given up by the survivor of a diskless pair, or by a group in which
 * one voter has seen all others exit during its lease (never wasteful).
 *
 * It assumes that the machines outside a group are gone for good in two cases:
 *   - The platform has given the group enough newcomers.
 *   - The missing voters have exited, but they may have served, or none of a roster's voters is in the group and has run
 *     without a break. Those voters could resume elsewhere, and other machines without a vote could succeed them too.
 * A quorum decides a roster only once every other process has heard of it, or has lost its lease.
 * Not modeled: five voters, witnesses, founding, several processes on a machine, the times of silence, and the veto of DNS.
 *
 * Each of these macros plants a fault:
 *   DISKLESS_TIE     a machine without a disk breaks ties
 *   IGNORE_TIE       a group keeps its copies although the tie-breaker is missing
 *   RESUMED_COUNTS   a resumed container counts like any other voter
 *   RESUMED_KEEPS    a restarted voter vouches for the copies
 *   DISK_UNBROKEN    a restarted voter vouches for the copies if it has a disk
 *   STORED_EXITS     a group without a lease keeps its copies on proofs alone, although all voters may have resumed
 *   LATE_EXIT        an exit counts as in time without a lease
 *   DISK_EXIT        the exit of a machine with a disk counts as in time
 *   STALE_EXIT       an exit still counts after the machine's next process has asked for a lease
 *   PRIVATE_EXIT     only the process that has seen an exit knows that it was in time
 *   ANY_MISSING      any missing voter may have served, unless it has exited in time
 *   NO_CENSUS        a roster is decided while a process that has not heard of it holds a lease
 *   ADOPT_ACCEPTED   a group without a quorum completes an accepted proposal
 *   IGNORE_ACCEPTED  a group without a quorum looks only at the current roster
 *   FORGET_LOSS      a forced proposal does not inherit the loss of the one that it replaces
 *   RETURNING_COUNT  machines that were away count as regrowth
 *   AWAY_VOTERS      a group need not make up for voters that are marked as away
 */
#define A 1
#define B 2
#define C 4
#define D 8

/*
 * FIRST is the first roster. Machines that are neither DISKS nor CONTAINERS have only memory. BALLOTS, EXITS and WRITES limit
 * the proposals, the exits and the views, and MORTAL the machines whose processes exit.
 */
#if defined(CONTAINER_PAIR)
#define N 2
#define FIRST (A | B)
#define CONTAINERS (A | B)
#define BALLOTS 3
#define EXITS 2
#elif defined(MIXED_PAIR) /* the younger machine has the only disk */
#define N 2
#define FIRST (A | B)
#define DISKS B
#define CONTAINERS A
#define BALLOTS 2
#define EXITS 2
#elif defined(FINAL_CHANGE) /* a voter changes the roster just before it exits */
#define FIRST A
#define BALLOTS 2
#define EXITS 1
#elif defined(THREE_CONTAINERS) /* the roster changes, and a minority regrows */
#define FIRST (A | B | C)
#define CONTAINERS (A | B | C)
#define BALLOTS 2
#define EXITS 0
#elif defined(KILLED_MAJORITY) /* and it resumes */
#define FIRST (A | B | C)
#define CONTAINERS (A | B | C)
#define MORTAL (B | C)
#define BALLOTS 1
#define EXITS 2
#elif defined(BYSTANDER) /* a machine without a vote proposes after a majority is killed */
#define N 4
#define FIRST (A | B | C)
#define MORTAL (B | C)
#define BALLOTS 1
#define EXITS 2
#define WRITES 0
#elif defined(THREE_DISKS)
#define FIRST (A | B | C)
#define DISKS (A | B | C)
#define MORTAL B
#define BALLOTS 1
#define EXITS 2
#elif defined(ABSENCES) /* machines are marked as away, and return */
#define FIRST (A | B)
#define DISKS A
#define BALLOTS 2
#define EXITS 0
#define WRITES 2
#endif
#ifndef N
#define N 3
#endif
#ifndef DISKS
#define DISKS 0
#endif
#ifndef CONTAINERS
#define CONTAINERS 0
#endif
#ifndef MORTAL
#define MORTAL ALL
#endif
#ifndef WRITES
#define WRITES 1
#endif

#define BIT(i) (1 << (i))
#define ALL (BIT(N) - 1)
#define HAS(set, i) (((set) & BIT(i)) != 0)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3))
#define INCLUDES(set, part) (((part) & ~(set)) == 0)
#define LOWEST(set) ((set) & -(set))
/* A set of processes has the first process of each machine in its low half, and the restarted one in its high half. */
#define MACHINES(processes) (((processes) | (processes) >> 4) & ALL)
#define CURRENT(machines) (((machines) & ~restarted) | ((machines) & restarted) << 4)
/* How far a forced roster skips. A later one gets a higher number. */
#define FORCED_STEP 8

typedef Ledger {
  byte number; /* of the roster */
  byte voters;
  byte ballot; /* of the accepted proposal, or 0 */
  byte nextNumber;
  byte nextVoters;
  byte nextLoses; /* whether the proposal gives up all copies */
  byte view;
  byte present; /* the machines that are marked as active, which changes with the view */
  byte holders; /* processes */
  byte exited;
  byte inTime
}

Ledger ledger[N];
byte running = ALL;
byte restarted, gone;
byte leased = ALL;
byte unbroken = ALL; /* the machines whose process has had a lease */
byte tieRight = FIRST; /* the machines whose process a majority of its roster has granted a lease */
byte ballots, exits;
byte newestNumber = 1;
byte lastView;

/* The state of one step, which is reset at its end. */
Ledger known;
byte group, proposer, wish, i;
bit loses;

#ifdef DISKLESS_TIE
#define TIE_BREAKER(voters) (COUNT(voters) == 2 -> LOWEST(voters) : 0)
#else
#define TIE_BREAKER(voters) (COUNT(voters) == 2 -> LOWEST((voters) & DISKS) : 0)
#endif
#ifdef RESUMED_COUNTS
#define RESUMED 0
#else
#define RESUMED (CONTAINERS & ~unbroken)
#endif
#define IS_MAJORITY(set, voters) (2 * COUNT((set) & (voters)) > COUNT(voters))
#define HAS_MAJORITY (INCLUDES(group, known.voters) || IS_MAJORITY(group & ~RESUMED, known.voters))
#define EXITED (ALL & ~MACHINES(known.holders & ~known.exited))
#define IS_OF_PAIR (COUNT(known.voters) == 2 && HAS(known.voters, proposer))
#define BREAKS_TIE (HAS(TIE_BREAKER(known.voters) & tieRight, proposer))
#define OUTLIVES (IS_OF_PAIR && HAS(leased, proposer) && INCLUDES(EXITED | BIT(proposer), known.voters))
#define HAS_QUORUM (HAS_MAJORITY || BREAKS_TIE || OUTLIVES)

/* The machines that cannot have served without the group. */
#if defined(STALE_EXIT)
#define IN_TIME (MACHINES(known.inTime) & ~DISKS)
#elif defined(DISK_EXIT)
#define IN_TIME (ALL & ~MACHINES(known.holders & ~known.inTime))
#else
#define IN_TIME (ALL & ~MACHINES(known.holders & ~known.inTime) & ~DISKS)
#endif
#define SUSPECTS(voters) ((voters) & ~group & ~IN_TIME)

#if defined(RESUMED_KEEPS)
#define VOUCHING group
#elif defined(DISK_UNBROKEN)
#define VOUCHING (group & (unbroken | DISKS))
#else
#define VOUCHING (group & unbroken)
#endif
#define HAS_UNBROKEN(voters) ((VOUCHING & (voters)) != 0)
#define IS_FINAL(voters) (((voters) & CONTAINERS) == 0 || HAS(leased, proposer))
#ifdef STORED_EXITS
#define IS_VOUCHED(voters) (HAS_UNBROKEN(voters) || SUSPECTS(voters) == 0)
#else
#define IS_VOUCHED(voters) (HAS_UNBROKEN(voters) || (SUSPECTS(voters) == 0 && IS_FINAL(voters)))
#endif
#if defined(IGNORE_TIE)
#define ARE_QUORUM(set, voters) IS_MAJORITY(set, voters)
#elif defined(ANY_MISSING)
#define ARE_QUORUM(set, voters) ((set) != 0)
#else
#define ARE_QUORUM(set, voters) (IS_MAJORITY(set, voters) || ((set) & TIE_BREAKER(voters)) != 0)
#endif
#define MAY_HAVE_SERVED(voters) (!INCLUDES(group, voters) && (ARE_QUORUM(SUSPECTS(voters), voters) || !IS_VOUCHED(voters)))

#ifdef IGNORE_ACCEPTED
#define ACCEPTED_VOTERS 0
#else
#define ACCEPTED_VOTERS known.nextVoters
#endif
#ifdef FORGET_LOSS
#define INHERITS_LOSS false
#else
#define INHERITS_LOSS known.nextLoses
#endif
#define MUST_LOSE (MAY_HAVE_SERVED(known.voters) || MAY_HAVE_SERVED(ACCEPTED_VOTERS) || INHERITS_LOSS)
#define MISSING ((known.voters | ACCEPTED_VOTERS) & ~group)
#define HAVE_ALL_EXITED INCLUDES(EXITED & ~DISKS, MISSING)
#define EXCLUDES_RIVALS(voters) ((voters) == 0 || HAS_UNBROKEN(voters))

/* Whether a group takes itself for regrown, although the platform has given it no newcomer. */
#ifdef AWAY_VOTERS
#define EXPECTED known.present
#else
#define EXPECTED (known.present | known.voters | known.nextVoters)
#endif
#ifdef RETURNING_COUNT
#define SEEMS_REGROWN (COUNT(group) >= COUNT(EXPECTED))
#else
#define SEEMS_REGROWN (COUNT(group & EXPECTED) >= COUNT(EXPECTED))
#endif

/* The two rows of the manual in which the copies must be kept. They look at the machines, not at the merged ledger. */
#define IS_UNTOUCHED (known.number == 1 && known.ballot == 0)
#define SURVIVES_PAIR (COUNT(FIRST) == 2 && (FIRST & DISKS) == 0 && (group & FIRST & ~restarted) != 0)
#define HAS_SEEN_ALL(m) \
  (HAS(group & FIRST & ~restarted, m) && INCLUDES(group | (ledger[m].inTime & ~DISKS & ~restarted), FIRST))
#define MUST_KEEP (IS_UNTOUCHED && (SURVIVES_PAIR || HAS_SEEN_ALL(0) || HAS_SEEN_ALL(1)))

inline copyProposal(to, from) {
  to.ballot = from.ballot; to.nextNumber = from.nextNumber; to.nextVoters = from.nextVoters; to.nextLoses = from.nextLoses
}

inline merge(to, from) {
  if
  :: from.number > to.number -> to.number = from.number; to.voters = from.voters; copyProposal(to, from)
  :: from.number == to.number && from.ballot > to.ballot -> copyProposal(to, from)
  :: else
  fi;
  if :: from.view >= to.view -> to.view = from.view; to.present = from.present :: else fi;
  to.holders = to.holders | from.holders;
  to.exited = to.exited | from.exited;
#ifndef PRIVATE_EXIT
  to.inTime = to.inTime | from.inTime
#endif
}

inline closeProposal(one) {
  one.ballot = 0; one.nextNumber = 0; one.nextVoters = 0; one.nextLoses = 0
}

inline clear(one) {
  closeProposal(one);
  one.number = 0; one.voters = 0; one.view = 0; one.present = 0; one.holders = 0; one.exited = 0; one.inTime = 0
}

/* Gives some machines the group's ledger. A process gets its right to break ties again in each roster. */
inline spread(machines) {
  for (i : 0 .. N - 1) {
    if
    :: HAS(machines, i) ->
       tieRight = (known.number > ledger[i].number -> tieRight & ~BIT(i) : tieRight);
       merge(ledger[i], known)
    :: else
    fi
  };
  i = 0
}

inline stop(machines) {
  running = running & ~(machines); leased = leased & ~(machines);
  unbroken = unbroken & ~(machines); tieRight = tieRight & ~(machines)
}

inline destroy(machines) {
  gone = gone | (machines);
  stop(machines);
  for (i : 0 .. N - 1) { if :: HAS(gone, i) -> clear(ledger[i]) :: else fi };
  i = 0
}

inline grant() {
  assert(known.number == newestNumber);
  assert(known.view == lastView);
  known.holders = known.holders | CURRENT(group);
  spread(group);
  leased = leased | group; unbroken = unbroken | group;
  tieRight = tieRight | (group & TIE_BREAKER(known.voters))
}

/* Records a view without the other machines, once their leases have ended, and changes the keys. */
inline write(marked) {
  leased = leased & group;
  lastView++;
  known.view = lastView;
#ifdef ABSENCES
  known.present = marked;
#endif
  spread(group)
}

inline propose(newNumber, newVoters, isLoss) {
  ballots++;
  known.ballot = ballots; known.nextNumber = newNumber; known.nextVoters = newVoters; known.nextLoses = isLoss
}

inline decide() {
  spread(group);
#ifdef NO_CENSUS
  leased = (HAS_QUORUM && !HAS_MAJORITY -> leased & group : leased);
#else
  leased = (HAS_QUORUM -> leased & group : leased);
#endif
  known.number = known.nextNumber; known.voters = known.nextVoters;
  known.view = (known.nextLoses -> lastView : known.view); /* an empty map has nothing old */
  newestNumber = (known.number > newestNumber -> known.number : newestNumber);
  closeProposal(known);
  spread(BIT(proposer))
}

inline completeOrInterrupt() {
  if
  :: d_step { spread(BIT(proposer)) }
  :: d_step { spread(group) }
  :: d_step { decide() }
  fi
}

inline changeRoster() {
  if
  :: known.ballot != 0 -> propose(known.nextNumber, known.nextVoters, known.nextLoses)
  :: else ->
     select(wish : 1 .. ALL);
     if
     :: INCLUDES(group, wish) && wish != known.voters && COUNT(wish) < 4 -> propose(known.number + 1, wish, false)
     :: else -> goto done
     fi
  fi;
  completeOrInterrupt()
}

inline forceRoster() {
  loses = MUST_LOSE;
  if
  :: HAVE_ALL_EXITED && !loses && EXCLUDES_RIVALS(known.voters) && EXCLUDES_RIVALS(ACCEPTED_VOTERS)
  :: SEEMS_REGROWN
  :: else -> d_step { destroy(ALL & ~group) } /* the two assumptions */
  fi;
  assert(!(loses && MUST_KEEP));
  if
#ifdef ADOPT_ACCEPTED
  :: known.ballot != 0 -> propose(known.nextNumber, known.nextVoters, known.nextLoses)
#endif
  :: else -> propose(FORCED_STEP * ballots, (group & unbroken) | (group & known.voters) | BIT(proposer), loses)
  fi;
  completeOrInterrupt()
}

#ifdef LATE_EXIT
#define IS_IN_TIME true
#else
#define IS_IN_TIME HAS(leased, proposer)
#endif
#define ENDED_PROCESSES (restarted | CURRENT(ALL & ~running))
#define UNPROVEN (ENDED_PROCESSES & known.holders & ~known.exited)

/* Gives a machine the proof of one exit, or of all. */
inline proveExits() {
  if :: wish = LOWEST(UNPROVEN) :: wish = UNPROVEN & ~LOWEST(UNPROVEN) :: wish = UNPROVEN fi;
  if :: IS_IN_TIME -> ledger[proposer].inTime = ledger[proposer].inTime | wish :: skip fi;
  ledger[proposer].exited = ledger[proposer].exited | wish
}

inline exitProcess() {
  exits++;
  if
  :: HAS((DISKS | CONTAINERS) & ~restarted, proposer) -> stop(group)
  :: else -> destroy(group)
  fi
}

#define IS_ALONE (group == BIT(proposer))
#define IS_FIRST (LOWEST(group) == BIT(proposer))
#define MAY_SERVE (IS_FIRST && HAS_MAJORITY && known.ballot == 0)
#define MAY_RESTART(m) (HAS(ALL & ~running & ~gone, m))
#define RESTART(m) d_step { MAY_RESTART(m) -> running = running | BIT(m); restarted = restarted | BIT(m) }

active proctype cluster() {
  d_step {
    known.number = 1; known.voters = FIRST; known.present = ALL; known.holders = ALL;
    spread(ALL);
    tieRight = TIE_BREAKER(FIRST);
    clear(known)
  }
end:
  do
  :: RESTART(0)
  :: RESTART(1)
  :: RESTART(2)
  :: atomic {
       select(group : 1 .. ALL);
       select(proposer : 0 .. N - 1);
       if :: INCLUDES(running, group) && HAS(group, proposer) :: else -> goto done fi;
       d_step {
         for (i : 0 .. N - 1) { if :: HAS(group, i) -> merge(known, ledger[i]) :: else fi };
         known.inTime = known.inTime | ledger[proposer].inTime
       }
       if
       :: d_step { MAY_SERVE -> grant() }
       :: ballots < BALLOTS -> /* after the last proposal, these steps allow nothing more */
          if
          :: d_step { IS_FIRST && COUNT(group) == 2 -> spread(group) }
          :: d_step { MAY_SERVE && lastView < WRITES -> grant(); write(group) }
#ifdef ABSENCES
          :: d_step { MAY_SERVE && lastView < WRITES -> grant(); write(known.present & group) }
#endif
          :: d_step { IS_ALONE && BREAKS_TIE && known.ballot == 0 -> leased = leased | group }
          :: HAS_QUORUM -> changeRoster()
          :: !HAS_QUORUM -> forceRoster()
          :: IS_ALONE && UNPROVEN != 0 -> proveExits()
          :: d_step { IS_ALONE && exits < EXITS && HAS(MORTAL, proposer) -> exitProcess() }
          fi
       :: else
       fi;
done:  skip;
       d_step { clear(known); group = 0; proposer = 0; wish = 0; loses = 0 }
     }
  od
}
