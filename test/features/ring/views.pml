/*
 * The views of one shard of a sharded map, with requireQuorum and one backup: features/sharded-map/protocol/view-changer.ts.
 *
 * Members 0 to 2 keep keys, and a lower number outranks a higher one. Voters 3 and 4 keep none, and do not have the map
 * open. After any step, a partition can give the majority to any three of the five, or to all, so each view change can end
 * in any phase, with its messages delivered to only some members. Nothing crashes.
 *
 * A copy is a set of writes, and the number of the view that has last written to it. ownership.pml checks that only one side
 * has a lease, and voters.pml that new voters inherit the records. Not modeled: the promise that makes view numbers unique.
 *
 * Each of these macros removes a safety rule:
 *   NO_RECORD    an owner writes before a majority has recorded its view
 *   NO_READ      an owner serves without a holder from each view in its history
 *   EARLY_DROP   a member drops its copy as soon as it is no longer a holder
 *   NO_ORDER     the copy with the latest write wins, whatever its view
 * With NO_TAKEOVER, it asserts that member 2 never serves a write of an earlier view. That must fail too.
 * TWO_WRITES makes the search smaller.
 */
#define VIEWS 3 /* the first view, and two partitions in a row */
#ifdef TWO_WRITES
#define MAX_WRITES 2
#else
#define MAX_WRITES 4
#endif
#define BIT(i) (1 << (i))
#define HAS(set, i) (((set) & BIT(i)) != 0)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3) + HAS(set, 4))
#define HOLDERS(set) ((set) == 7 -> 3 : (set))
#define MEMBERS (side & 7)
#define OWNER (HAS(side, 0) -> 0 : (HAS(side, 1) -> 1 : 2))
#define COLLECTING 0
#define RECORDING 1
#define RESTORING 2
#define RESTORED 3
#define BLOCKED 4

byte side, view, phase = BLOCKED;
byte done; /* those that have done their part of the phase, or have the pending write */
byte holders[VIEWS + 1];
byte recorded[5]; /* the last view that a voter has recorded */
byte history[3]; /* the views whose holders a member must collect */
byte settled[3];
byte copy[3], stamp[3];
byte awaited; /* the views in the history of which no holder is present */
byte targets, pending, writes;
byte seen; /* the copy that was last acknowledged or read */
byte missed; /* the writes that a reader has found absent after their view had ended */
bit isServed;
hidden byte i, merged, highest, last;

#ifdef NO_RECORD
#define IS_RECORDED true
#else
#define IS_RECORDED (COUNT(done) >= 3)
#endif
#ifdef NO_READ
#define IS_COLLECTED true
#else
#define IS_COLLECTED ((awaited >> stamp[OWNER]) == 0)
#endif
#ifdef NO_ORDER
#define IS_NEWER(a, b) (copy[a] > copy[b])
#else
#define IS_NEWER(a, b) (stamp[a] > stamp[b] || (stamp[a] == stamp[b] && copy[a] > copy[b]))
#endif
#ifdef EARLY_DROP
#define MAY_DROP (phase != BLOCKED)
#else
#define MAY_DROP (phase == RESTORED && settled[OWNER] == view)
#endif

/* The members exchange their histories, and read the last recorded view. */
inline partition(next) {
  side = next; view++; holders[view] = HOLDERS(MEMBERS);
  done = 0; pending = 0; targets = 0; awaited = 0; isServed = 0;
  merged = 0; highest = 0; last = 0;
  for (i : 0 .. 2) { highest = (HAS(side, i) && settled[i] > highest -> settled[i] : highest) }
  for (i : 0 .. 2) { merged = merged | (!HAS(side, i) -> 0 : (settled[i] == highest -> history[i] : history[i] >> highest << highest)) }
  for (i : 0 .. 2) { if :: HAS(side, i) -> history[i] = merged; settled[i] = highest :: else fi }
  for (i : 0 .. 4) { last = (HAS(side, i) && recorded[i] > last -> recorded[i] : last) }
  for (i : 1 .. VIEWS) { awaited = awaited | (HAS(merged, i) && (holders[i] & side) == 0 -> BIT(i) : 0) }
  phase = (last == 0 || (merged >> last) != 0 -> COLLECTING : BLOCKED);
  if /* State that only a later view could observe is left out of the last one. */
  :: view == VIEWS ->
     for (i : 0 .. 4) { recorded[i] = 0 }
     for (i : 0 .. 2) { history[i] = 0; settled[i] = 0; holders[i] = 0; if :: !HAS(side, i) -> copy[i] = 0; stamp[i] = 0 :: else fi }
     if :: phase == COLLECTING -> phase = RECORDING; done = side :: else fi
  :: else
  fi
}

inline takeOver() {
  targets = holders[view];
  for (i : 0 .. 2) {
    targets = targets | (HAS(side, i) && stamp[i] > 0 -> BIT(i) : 0);
    if :: HAS(side, i) && IS_NEWER(i, OWNER) -> copy[OWNER] = copy[i]; stamp[OWNER] = stamp[i] :: else fi
  }
  isServed = IS_COLLECTED; pending = copy[OWNER]; done = BIT(OWNER); phase = RESTORING
}

/* A client sees the owner's copy. */
inline respond() {
  assert((seen & ~pending) == 0 && (missed & pending) == 0); /* no write is lost, and none returns */
#ifdef NO_TAKEOVER
  assert(OWNER != 2 || phase != RESTORING || seen == 0);
#endif
  copy[OWNER] = pending; stamp[OWNER] = view; seen = pending; missed = (BIT(writes) - 1) & ~pending
}

#define SIDE(set) :: d_step { view < VIEWS -> partition(set) }
#define VOTER(j) :: d_step { phase == RECORDING && HAS(side & ~done, j) -> recorded[j] = view; done = done | BIT(j) }
#define MEMBER(j) \
  :: d_step { phase == COLLECTING && HAS(side & ~done, j) -> history[j] = history[j] | BIT(view); done = done | BIT(j) } \
  :: d_step { done != 0 && HAS(targets & ~done, j) -> \
       copy[j] = pending; stamp[j] = (isServed -> view : stamp[OWNER]); done = done | BIT(j) \
     } \
  :: d_step { phase == RESTORED && HAS(side, j) && settled[j] < view -> settled[j] = view; history[j] = awaited | BIT(view) } \
  :: d_step { MAY_DROP && HAS(side & ~holders[view], j) && stamp[j] > 0 -> copy[j] = 0; stamp[j] = 0; targets = targets & ~BIT(j) }

init {
end:
  do
  SIDE(7) SIDE(11) SIDE(13) SIDE(14) SIDE(19) SIDE(21) SIDE(22) SIDE(25) SIDE(26) SIDE(28) SIDE(31)
  MEMBER(0) MEMBER(1) MEMBER(2)
  VOTER(0) VOTER(1) VOTER(2) VOTER(3) VOTER(4)
  :: d_step { phase == COLLECTING && done == MEMBERS -> phase = RECORDING; done = 0 }
  :: d_step { phase == RECORDING && IS_RECORDED -> takeOver() }
  :: d_step { targets != 0 && (targets & ~done) == 0 -> if :: isServed -> respond() :: else fi; phase = RESTORED; done = 0 }
  :: d_step { phase == RESTORED && isServed && done == 0 && writes < MAX_WRITES ->
       pending = copy[OWNER] | BIT(writes); writes++; done = BIT(OWNER)
     }
  od
}
