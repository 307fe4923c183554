/*
 * The copies of one shard of a sharded map, on its owner and one backup: features/sharded-map/protocol/replication.ts.
 *
 * A lower number outranks a higher one. Member 1 shares a host with member 0, so member 2 is the preferred backup, and the
 * next owner has no copy. One member at a time crashes or pauses. The next may do so as soon as all members are ready, as in
 * a deploy that kills each process, or while a successor joins if the other two had restored the copies.
 * Only that member is declared failed, and the others learn of it one by one.
 *
 * A copy is a set of writes, and the set with the latest write is the newest. A takeover's requests are separate steps, and
 * so are a write's arrival at each holder and its response.
 * ownership.pml checks that an owner stops before the next one starts, unless it has been
 * declared failed. Not modeled: partitions, in which both sides serve. The check `sharded-map` covers those, and
 * views.pml those with requireQuorum.
 *
 * Each of these macros plants a fault:
 *   EARLY_RESPONSE  the owner responds before its backups have the write
 *   OWN_COPY        a new owner imposes its own copy, and not the newest one
 *   OLDER_COPY      a holder lets an older copy replace its own
 *   NO_FENCE        a backup accepts writes from an owner that it has declared failed
 *   ANY_VIEW        a member answers a takeover before it knows of the same failures
 *   EARLY_DROP      a member drops a copy as soon as it is no longer a holder
 *   EARLY_READY     a member is ready before the owner has restored the copies
 * With NO_TAKEOVER, it asserts that member 1 never serves a write of member 0. That must fail too.
 * TWO_FAULTS makes the search smaller.
 */
#define NOBODY 3
#define ALL 7
#define MAX_WRITES 2
#ifdef TWO_FAULTS
#define MAX_FAULTS 2
#else
#define MAX_FAULTS 4
#endif
#define BIT(i) (1 << (i))
#define HAS(set, i) (((set) & BIT(i)) != 0)
#define OWNER(set) (HAS(set, 0) -> 0 : (HAS(set, 1) -> 1 : 2))
#define BACKUP(set) (((set) == ALL -> BIT(2) : (set) & ~BIT(OWNER(set))))
#define IS_HOLDER(i) (OWNER(view[i]) == i || HAS(BACKUP(view[i]), i))
#define COVERS(set, part) (((part) & ~(set)) == 0)
#define RUNS(i) (crashed != i)
#define COLLECTING 0
#define SERVING 1

byte view[3]; /* the members that a member lists, with itself */
byte copy[3]; /* the writes in its copy */
byte state[3];
byte asked[3]; /* those that have answered its takeover */
byte holders[3]; /* those to which it sends each write */
byte synced[3]; /* those of them that have its copy */
byte fenced[3]; /* those that have declared it failed since they answered it */
byte changed[3]; /* those whose view has changed since they answered it */
byte write[3]; /* its copy with its unfinished write, or 0 */
byte before[3]; /* the writes that were acknowledged when that write began */
byte written[3]; /* those that have that write */
byte ready;
byte crashed = NOBODY;
byte suspect = NOBODY; /* the member that has crashed or paused */
bit hasPaused; /* a running member was declared failed, and not all are ready again */
bit hasReturned; /* that member has been listed again since. Until then, only its own reads may be old. */
bit isRestored; /* two members have settled since the last crash */
byte writes, faults, acknowledged;

#define IS_SYNCED(i) (state[i] == SERVING && (holders[i] & ~synced[i]) == 0)
#define IS_SETTLED(i) (view[OWNER(view[i])] == view[i] && RUNS(OWNER(view[i])) && IS_SYNCED(OWNER(view[i])) && \
  fenced[OWNER(view[i])] == 0 && !HAS(changed[OWNER(view[i])], i))

#ifdef ANY_VIEW
#define AGREES(i, j) HAS(view[j], i)
#else
#define AGREES(i, j) (view[j] == view[i])
#endif
#if defined(OWN_COPY) || defined(OLDER_COPY)
#define IS_AHEAD(j, i) false
#else
#define IS_AHEAD(j, i) (copy[j] > copy[i])
#endif
#ifdef NO_FENCE
#define REFUSES(i, j) false
#else
#define REFUSES(i, j) HAS(fenced[i], j)
#endif
#ifdef EARLY_RESPONSE
#define IS_WRITTEN(i) true
#else
#define IS_WRITTEN(i) ((holders[i] & ~written[i]) == 0)
#endif
#ifdef EARLY_DROP
#define MAY_DROP(i) true
#else
#define MAY_DROP(i) IS_SETTLED(i)
#endif
#ifdef EARLY_READY
#define IS_READY(i) true
#else
#define IS_READY(i) IS_SETTLED(i)
#endif

inline restart(i) {
  state[i] = COLLECTING; asked[i] = 0; holders[i] = 0; synced[i] = 0; write[i] = 0; written[i] = 0; before[i] = 0; changed[i] = 0
}

inline setView(i, members) {
  view[i] = members; restart(i);
  changed[0] = changed[0] | (asked[0] & BIT(i)); changed[1] = changed[1] | (asked[1] & BIT(i))
}

inline fetch(i, j) {
#ifdef OWN_COPY
  skip
#else
  copy[i] = (copy[j] > copy[i] -> copy[j] : copy[i])
#endif
}

/* The steps of member i that involve member j. */
#define WITH_PEER(i, j) \
  :: d_step { /* declare j failed, and drop the link */ \
       RUNS(i) && suspect == j && HAS(view[i], j) -> \
       setView(i, view[i] & ~BIT(j)); fenced[j] = fenced[j] | BIT(i); ready = ready & ~BIT(j); \
       hasPaused = hasPaused || RUNS(j) \
     } \
  :: d_step { RUNS(i) && RUNS(j) && !HAS(view[i], j) -> \
       setView(i, view[i] | BIT(j)); hasReturned = hasPaused \
     } \
  :: d_step { /* ask j for its copy */ \
       RUNS(i) && RUNS(j) && OWNER(view[i]) == i && state[i] == COLLECTING && HAS(view[i] & ~asked[i], j) && AGREES(i, j) -> \
       asked[i] = asked[i] | BIT(j); fenced[i] = fenced[i] & ~BIT(j); \
       holders[i] = holders[i] | (copy[j] > 0 -> BIT(j) : 0); fetch(i, j) \
     } \
  :: d_step { /* send j the copy, or the write; j refuses it if it has dropped the link, or has a newer copy */ \
       RUNS(i) && RUNS(j) && state[i] == SERVING && HAS(holders[i] & ~(write[i] > 0 -> written[i] : synced[i]), j) -> \
       if \
       :: REFUSES(i, j) || IS_AHEAD(j, i) -> restart(i) \
       :: else -> \
          copy[j] = (write[i] > 0 -> write[i] : copy[i]); \
          synced[i] = synced[i] | BIT(j); written[i] = written[i] | (write[i] > 0 -> BIT(j) : 0) \
       fi \
     } \
  :: d_step { RUNS(i) && RUNS(j) && HAS(changed[i], j) && view[j] == view[i] -> restart(i) } /* j has had another view */ \
  :: d_step { /* a request of j shows that j has dropped the link */ \
       RUNS(i) && RUNS(j) && HAS(fenced[i], j) && HAS(view[j], i) && asked[i] != 0 -> restart(i) \
     }

inline read(i) {
  assert(COVERS(copy[i], acknowledged)); /* no acknowledged write is lost */
#ifdef NO_TAKEOVER
  assert(i != 1 || acknowledged == 0)
#endif
}

#define MEMBER(i, j, k) \
  WITH_PEER(i, j) \
  WITH_PEER(i, k) \
  :: d_step { \
       RUNS(i) && OWNER(view[i]) == i && state[i] == COLLECTING && (view[i] & ~asked[i]) == BIT(i) -> \
       state[i] = SERVING; holders[i] = holders[i] | BACKUP(view[i]) \
     } \
  :: d_step { RUNS(i) && IS_SYNCED(i) && (!hasPaused || (!hasReturned && HAS(view[i], suspect) == 0 && suspect != NOBODY)) -> read(i) } \
  :: d_step { RUNS(i) && IS_SYNCED(i) && write[i] == 0 && writes < MAX_WRITES -> \
       write[i] = copy[i] | BIT(writes); before[i] = acknowledged; writes++ \
     } \
  :: d_step { \
       RUNS(i) && write[i] > 0 && IS_WRITTEN(i) -> \
       assert(COVERS(write[i] & acknowledged, before[i]) && (COVERS(write[i], acknowledged) || COVERS(acknowledged, write[i]))); \
       acknowledged = acknowledged | write[i]; copy[i] = (copy[i] > write[i] -> copy[i] : write[i]); \
       write[i] = 0; written[i] = 0; before[i] = 0 \
     } \
  :: d_step { RUNS(i) && copy[i] > 0 && !IS_HOLDER(i) && MAY_DROP(i) -> copy[i] = 0 } \
  :: d_step { RUNS(i) && view[i] == ALL && !HAS(ready, i) && suspect != i && IS_READY(i) -> ready = ready | BIT(i) } \
  :: d_step { ready == ALL && suspect == NOBODY && hasPaused -> hasPaused = 0; hasReturned = 0 } \
  :: d_step { crashed == i && !HAS(view[j] | view[k], i) && IS_SETTLED(j) && IS_SETTLED(k) -> isRestored = 1 } \
  :: d_step { (ready == ALL || isRestored) && suspect == NOBODY && faults < MAX_FAULTS -> faults++; suspect = i; isRestored = 0 } /* a pause */ \
  :: d_step { suspect == i && RUNS(i) -> crashed = i; copy[i] = 0; ready = ready & ~BIT(i); restart(i) } \
  :: d_step { /* its successor starts */ \
       crashed == i && !HAS(view[j] | view[k], i) -> crashed = NOBODY; suspect = NOBODY; view[i] = ALL; fenced[i] = 0 \
     } \
  :: d_step { suspect == i && RUNS(i) && view[j] == ALL && view[k] == ALL -> suspect = NOBODY }

init {
  d_step { view[0] = ALL; view[1] = ALL; view[2] = ALL };
  do
  MEMBER(0, 1, 2)
  MEMBER(1, 0, 2)
  MEMBER(2, 0, 1)
  od
}
