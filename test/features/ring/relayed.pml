/*
 * A relayed write: features/sharded-map/protocol/README.md.
 *
 * One key has an owner and a backup. Several callers write it, and the owner relays some of those writes. Anybody reads it from
 * either holder. The owner may stop serving at any time, and one of the two may crash. The newest copy that is left then takes over.
 * It asserts that no read, and no takeover, gives a version below one that a caller has been answered or a reader has seen.
 * Not modeled: who takes over, which backups.pml and views.pml check. A holder that has crashed gets and sends nothing more.
 *
 * Each of these macros plants a fault:
 *   OLD_READ      the owner reads its committed copy although a relayed write is pending
 *   UNDO          an owner that stops serving drops its relayed writes
 *   EARLY_ANSWER  the owner answers a relayed write itself, at once
 */
#define WRITES 4
#define MAX(x, y) (x > y -> x : y)

chan changes = [WRITES] of { byte, bit }; /* the version, and whether the write is relayed */
chan acks = [WRITES] of { byte };
chan commits = [WRITES] of { byte };
chan answers = [2 * WRITES] of { byte };

byte latest, committed; /* on the owner, with and without its pending writes */
byte lastRelayed;       /* it is pending while it is above `committed` */
byte copy, acknowledged, changedIn, knownCommitted; /* on the backup */
byte seen;
bit isServing = 1, hasOwner = 1, hasBackup = 1;

inline see(found) {
  assert(found >= seen);
  seen = found
}

active proctype world() {
  byte version;
  bit isRelayed;
  do
  :: atomic { isServing && latest < WRITES ->
       latest++;
       if
       :: changes!latest, 0
       :: changes!latest, 1;
          lastRelayed = latest;
#ifdef EARLY_ANSWER
          answers!latest
#endif
       fi }
  :: atomic { hasBackup && nempty(changes) ->
       changes?copy, isRelayed;
       if
       :: isRelayed -> answers!copy
       :: else -> changedIn = copy
       fi;
       isRelayed = 0 }
  :: atomic { hasBackup && acknowledged < copy -> acknowledged = copy; acks!copy }
  :: atomic { isServing && nempty(acks) -> acks?committed; commits!committed; answers!committed }
  :: atomic { hasBackup && nempty(commits) -> commits?knownCommitted }
  :: atomic { nempty(answers) -> answers?version; seen = MAX(seen, version); version = 0 }
#ifdef OLD_READ
  :: atomic { isServing -> see(committed) }
#else
  :: atomic { isServing && lastRelayed <= committed -> see(committed) }
#endif
  :: atomic { hasBackup && changedIn <= knownCommitted -> see(copy) }
  :: atomic { isServing ->
       isServing = 0;
#ifndef UNDO
       committed = (lastRelayed > committed -> latest : committed)
#endif
     }
  :: atomic { hasOwner && hasBackup -> hasOwner = 0; isServing = 0 }
  :: atomic { hasOwner && hasBackup -> hasBackup = 0 }
  :: atomic { !isServing ->
       /* The backup's link ends before it offers its copy, but its answers may still be on their way. */
       do
       :: nempty(answers) -> answers?version; seen = MAX(seen, version)
       :: empty(answers) -> break
       od;
       version = MAX((hasOwner -> committed : 0), (hasBackup -> copy : 0));
       see(version);
       break }
  od
}
