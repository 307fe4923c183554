/*
 * The record of a lease in the files of one machine: features/quorum/README.md.
 *
 * voters.pml assumes that a machine lists a lease for as long as its holder relies on it. This model checks that for one
 * holder and two processes that share a directory. Each may start, answer, crash and start again.
 * A record that is active covers its request and the earlier ones. One that was active at a start covers every request
 * that had been sent by then.
 *
 * In the scenario POWER_CUT, the holder runs on another machine, and the power may fail. In SOLE_VOTER, the holder is
 * process 0, whose writes may fail, and which stops renewing while it is the only member. The two processes never meet, and
 * see only each other's files and locks.
 * Not modeled: torn files, and a disk that lies about a flush.
 *
 * Each of these macros plants a fault:
 *   EARLY_ANSWER    an answer is sent before the flush
 *   NO_FLUSH        a lease that has ended in a file needs no flush when it is active again
 *   NO_RENEWAL      a start does not renew the active leases
 *   LATEST_FILE     at a start, only the file with the latest request says whether a lease is active
 *   ABSORB_RUNNING  a start leaves out a file that another has absorbed while its process still ran
 *   NO_LOCKS        an answer from memory needs only the processes that are known as members
 *   TRUST_FILES     a start does not renew the lease of a running process that the files do not show as active
 *   STANDING_ENDS   the lease of the only member is stored like any other
 */
#define REQUESTS 3
#define CACHED 1
#define FLUSHED 2
#define ENDLESS 255
#define me _pid
#define MAX(x, y) (x > y -> x : y)

typedef File {
  byte request;
  byte until; /* the last request that the record covers, or 0 if it had ended when it was written */
  byte absorbed /* the copies of the other file that this one includes, and that a start may leave out */
}

File cached[2], flushed[2];
byte request[2], until[2], absorbed[2]; /* in memory */
bit isRunning[2];
bit isClean[2] = 1; /* whether the two copies of a file are equal */
bit hasFlushed[2]; /* an active lease, which no write has ended since */
byte sent, granted, ended;

#define IS_HELD (granted > ended)
#define IS_ACTIVE(i) (until[i] > ended)
#define IS_LOADED(i) ((cached[1 - i].absorbed & CACHED) == 0)
#define WAS_ACTIVE(i) (IS_LOADED(i) && cached[i].until != 0)
#define AFTER_FLUSH(copies) ((copies & CACHED) * (CACHED | FLUSHED))
#define AFTER_CUT(copies) ((copies & FLUSHED) / FLUSHED * (CACHED | FLUSHED))

#if defined(NO_RENEWAL)
#define IS_RENEWED false
#elif defined(LATEST_FILE)
#define IS_RENEWED WAS_ACTIVE((cached[1].request > cached[0].request))
#elif defined(SOLE_VOTER) && !defined(TRUST_FILES)
#define IS_RENEWED (WAS_ACTIVE(0) || WAS_ACTIVE(1) || isRunning[0])
#else
#define IS_RENEWED (WAS_ACTIVE(0) || WAS_ACTIVE(1))
#endif

#ifdef ABSORB_RUNNING
#define MAY_ABSORB true
#else
#define MAY_ABSORB !isRunning[1 - me]
#endif

#ifdef NO_LOCKS
#define IS_ONLY_PROCESS true
#else
#define IS_ONLY_PROCESS !isRunning[1]
#endif

inline read(i) {
  request[me] = MAX(request[me], cached[i].request);
  until[me] = MAX(until[me], cached[i].until)
}

inline readOther() {
  read(1 - me);
  absorbed[me] = (MAY_ABSORB -> CACHED | (isClean[1 - me] -> FLUSHED : 0) : absorbed[me])
}

inline flush(i) {
  flushed[i].request = cached[i].request;
  flushed[i].until = cached[i].until;
  flushed[i].absorbed = cached[i].absorbed;
  isClean[i] = 1;
  absorbed[1 - i] = AFTER_FLUSH(absorbed[1 - i]);
  cached[1 - i].absorbed = AFTER_FLUSH(cached[1 - i].absorbed);
  flushed[1 - i].absorbed = AFTER_FLUSH(flushed[1 - i].absorbed)
}

inline write() {
  cached[me].request = request[me];
  cached[me].until = (IS_ACTIVE(me) -> until[me] : 0);
  cached[me].absorbed = absorbed[me];
  isClean[me] = 0;
  absorbed[1 - me] = absorbed[1 - me] & FLUSHED;
  cached[1 - me].absorbed = cached[1 - me].absorbed & FLUSHED;
  flushed[1 - me].absorbed = flushed[1 - me].absorbed & FLUSHED;
#ifndef EARLY_ANSWER
  if :: IS_ACTIVE(me) && !hasFlushed[me] -> flush(me) :: else fi;
#endif
#ifdef NO_FLUSH
  hasFlushed[me] = hasFlushed[me] || IS_ACTIVE(me)
#else
  hasFlushed[me] = IS_ACTIVE(me)
#endif
}

inline receive() {
  request[me] = sent;
  until[me] = MAX(until[me], sent)
}

/* A process that has exited leaves its file behind. */
inline stop(i) {
  isRunning[i] = 0; hasFlushed[i] = 0; request[i] = 0; until[i] = 0; absorbed[i] = 0
}

inline lose(i) {
  stop(i);
  cached[i].request = flushed[i].request;
  cached[i].until = flushed[i].until;
  flushed[i].absorbed = AFTER_CUT(flushed[i].absorbed);
  cached[i].absorbed = flushed[i].absorbed;
  isClean[i] = 1
}

#ifdef SOLE_VOTER
#define MAY_GRANT (me == 0 && isRunning[0] && sent > ended && granted != ENDLESS)
#define MAY_STOP (me == 1)
#else
#define MAY_GRANT (isRunning[me] && sent > ended)
#define MAY_STOP true
#endif

active [2] proctype process() {
end:
  do
  :: d_step {
       !isRunning[me] ->
       read(me);
       readOther();
       until[me] = (IS_RENEWED -> MAX(until[me], sent) : until[me]);
       isRunning[me] = 1
     }
  :: d_step { me == 0 && sent < REQUESTS -> sent++ }
  :: d_step { me == 0 && ended < sent -> ended++ }
  :: d_step { MAY_GRANT -> receive(); write(); readOther(); granted = sent }
  :: d_step { isRunning[me] -> write(); readOther(); assert(!IS_HELD || IS_ACTIVE(me)) } /* answer a census */
  :: d_step { flush(me) } /* for another reason, or by the kernel */
  :: d_step { isRunning[me] && MAY_STOP -> stop(me) }
#ifdef SOLE_VOTER
  :: d_step { MAY_GRANT && IS_ONLY_PROCESS -> receive(); granted = sent } /* from memory */
  :: d_step { /* stop renewing */
       MAY_GRANT && IS_HELD && IS_ACTIVE(0) ->
#ifndef STANDING_ENDS
       until[0] = ENDLESS;
#endif
       write();
       granted = ENDLESS
     }
#else
  :: d_step { me == 0 -> lose(0); lose(1) } /* the power fails */
#endif
  od
}
