import { type Field, FLAG, FLOAT, list, optional, record, TEXT, UINT } from '../../../core/fields.ts'
import type { Ballot, ViewRecord } from '../../../core/ports.ts'
import type { Protocol } from '../../../core/protocol.ts'
import { type Holder, MAX_HOLDERS } from './holders.ts'
import { MAX_MACHINES, type MachineRecord } from './machine-records.ts'
import { type Machine, MAX_VOTERS, type Roster, type Takeover, type Voter } from './roster.ts'
import type { Silence } from './silences.ts'

/** The limit on the number of view records plus the number of their members, so that a ledger fits in one message. */
export const MAX_RECORDED = 32_768

/** The tags of the quorum messages. */
export const QUORUM_TAGS = { request: 0, answer: 1 } as const

/**
 * The roles of a process in the quorum.
 *
 * - `idle`: it has opened nothing that needs one. It answers for its machine.
 * - `client`: it uses keys, but holds none. It never votes.
 * - `witness`: it offers its machine as a voter.
 * - `member`: it also needs a lease, and changes the roster.
 */
export const ROLES = { idle: 0, client: 1, witness: 2, member: 3 } as const
/** How unfit a process is to keep its machine a voter: its disk fails, it hands its keys over, or it has done so. */
export const UNFITNESS = { none: 0, sick: 1, leaving: 2, gone: 3 } as const

/** The sender's description of itself. */
export interface Status {
  /** Increases with each change. */
  readonly version: number
  readonly machine: Machine
  /** An id that the running processes of its data directory share. A copy of the directory has another. */
  readonly group: string
  /** The id of its roster. */
  readonly cluster: number
  /** Identifies the latest takeover in its roster. It is 0 if there has been none. */
  readonly branch: number
  /**
   * For how long its directory had been in use when it heard of a twin: a process with its machine id and another group.
   * It is set exactly while a twin is live, and does not change meanwhile.
   */
  readonly usedSeconds?: number | undefined
  /** Whether it has begun to use its directory's maps. */
  readonly isOpen: boolean
  readonly role: number
  readonly unfitness: number
  /** Whether it is a member only for the `partition` option, so that no map, singleton or ring needs its machine. */
  readonly isLeaseOnly: boolean
  /** Whether a quorum has answered it, or a process of its directory whose place it has taken in a reload. */
  readonly hasHadLease: boolean
  /** Whether it has no disk and no quorum, and copies that may be old. No other cluster yields to it then. */
  readonly isStranded: boolean
  /** Whether it has opened its maps, and has then found that its directory is a copy. It is never cleared. */
  readonly isCopy: boolean
  /** Whether it knows no cluster, and waits for a seed that may hide one. No other member founds a cluster then. */
  readonly awaitsSeeds: boolean
  /** The id of its cluster's record if it can use that, and otherwise 0. It is undefined until it knows which. */
  readonly record?: number | undefined
}

/** A status without its version. */
export type Description = Omit<Status, 'version'>

/** The part of a ledger that must survive a power cut. */
export interface Promises {
  readonly roster: Roster
  /** The highest ballot for the next roster. */
  readonly promised: Ballot
  readonly accepted?: { readonly ballot: Ballot; readonly roster: Roster } | undefined
  readonly views: readonly ViewRecord[]
  readonly machines: readonly MachineRecord[]
}

/** All that a voter remembers. */
export interface LedgerState extends Promises {
  readonly holders: readonly Holder[]
  readonly silences: readonly Silence[]
}

interface Exchange {
  /** Only a renewal's first try and its answer leave it out, and only if the receiver has confirmed this version. */
  readonly status?: Status | undefined
  /** The number of the sender's or the receiver's round. It is 0 if the two only exchange their statuses. */
  readonly round: number
  /** The digest of the sender's {@link Promises}. */
  readonly digest: number
  readonly state?: LedgerState | undefined
}

/** Asks a process to merge and store a lease request, a whole ledger, or both. */
export interface Request extends Exchange {
  readonly tag: typeof QUORUM_TAGS.request
  readonly lease?: Holder | undefined
}

/** How far an answer counts for its machine. */
export interface Vote {
  /** Whether the machine cannot return without the request. */
  readonly isDurable: boolean
  /** The other processes that must answer too, because they cannot read the request in the data directory. */
  readonly siblings: readonly number[]
}

/** Has the sender's ledger, unless the request had only a digest, and that is the sender's too. */
export interface Answer extends Exchange {
  readonly tag: typeof QUORUM_TAGS.answer
  /** The version of the receiver's status that the sender knows. */
  readonly seen: number
  readonly vote?: Vote | undefined
}

/** A message of the quorum protocol. */
export type QuorumMessage = Request | Answer

/** The events of the quorum layer. */
export interface QuorumEvent {
  /**
   * - `change`: the lease, the roster, the quorum or the result of a write to the register has changed.
   * - `check-locks`: asks which processes of the data directory are running.
   * - `rejected`: a message was dropped, because no process can have sent it.
   */
  readonly type: 'change' | 'check-locks' | 'rejected'
}

const MACHINE_FIELDS = {
  id: UINT,
  name: TEXT,
  host: TEXT,
  address: TEXT,
  storage: UINT,
  createdAt: UINT,
  isWitness: FLAG,
}
/** The codec of a {@link Ballot}. */
export const BALLOT: Field<Ballot> = record<Ballot>({ number: UINT, digest: UINT })
const HOLDER = record<Holder>({
  instance: UINT,
  machine: UINT,
  round: UINT,
  lengthMs: UINT,
  remainingMs: FLOAT,
  hasLock: FLAG,
  hasExited: FLAG,
  isExitInTime: FLAG,
})
/** The codec of a {@link Roster}. */
export const ROSTER: Field<Roster> = record<Roster>({
  id: UINT,
  number: UINT,
  voters: list(record<Voter>({ ...MACHINE_FIELDS, since: UINT }), MAX_VOTERS),
  floor: UINT,
  forcedFrom: UINT,
  takeover: optional(
    record<Takeover>({ below: UINT, survivors: list(UINT, MAX_HOLDERS), groups: list(TEXT, MAX_HOLDERS) }),
  ),
  lostBelow: UINT,
})
const VIEW_MEMBERS = list(record({ name: TEXT, machine: UINT, hasDisk: FLAG, hasExited: FLAG }), MAX_RECORDED)
/** The codec of the maps' last views. */
export const VIEWS: Field<readonly ViewRecord[]> = list(
  record({ ring: TEXT, promised: BALLOT, accepted: BALLOT, members: VIEW_MEMBERS }),
  MAX_RECORDED,
)
const MACHINE_RECORD = record<MachineRecord>({
  id: UINT,
  version: UINT,
  presence: UINT,
  storage: UINT,
  isListed: FLAG,
  witness: TEXT,
})
const PROMISE_FIELDS = {
  roster: ROSTER,
  promised: BALLOT,
  accepted: optional(record({ ballot: BALLOT, roster: ROSTER })),
  views: VIEWS,
  machines: list(MACHINE_RECORD, MAX_MACHINES),
}
/** The codec of {@link Promises}. */
export const PROMISES: Field<Promises> = record<Promises>(PROMISE_FIELDS)
/** The codec of a ledger, on the wire and in the data directory. */
export const LEDGER: Field<LedgerState> = record<LedgerState>({
  ...PROMISE_FIELDS,
  holders: list(HOLDER, MAX_HOLDERS),
  silences: list(record<Silence>({ machine: UINT, silentMs: UINT }), MAX_MACHINES + 2 * MAX_VOTERS),
})
const EXCHANGE_FIELDS = {
  status: optional(
    record<Status>({
      version: UINT,
      machine: record<Machine>(MACHINE_FIELDS),
      group: TEXT,
      cluster: UINT,
      branch: UINT,
      usedSeconds: optional(UINT),
      isOpen: FLAG,
      role: UINT,
      unfitness: UINT,
      isLeaseOnly: FLAG,
      hasHadLease: FLAG,
      isStranded: FLAG,
      isCopy: FLAG,
      awaitsSeeds: FLAG,
      record: optional(UINT),
    }),
  ),
  round: UINT,
  digest: UINT,
  state: optional(LEDGER),
}

/** The protocol by which the voters grant leases, record views and agree on their successors. */
export const QUORUM_PROTOCOL: Protocol<QuorumMessage, QuorumEvent> = {
  name: 'quorum',
  id: 50,
  bypassesQuarantine: true,
  excludesVisitors: true,
  version: 2,
  tags: QUORUM_TAGS,
  codecs: {
    [QUORUM_TAGS.request]: record({ ...EXCHANGE_FIELDS, lease: optional(HOLDER) }),
    [QUORUM_TAGS.answer]: record({
      ...EXCHANGE_FIELDS,
      seen: UINT,
      vote: optional(record<Vote>({ isDurable: FLAG, siblings: list(UINT, MAX_HOLDERS) })),
    }),
  },
  isFirstHand: (message, { instance }) => !('lease' in message) || (message.lease?.instance ?? instance) === instance,
  maxMessageBytes: 4 * 1024 * 1024,
  trafficClass: () => 'control',
}
