import { PRESENCES } from '../../../packages/hearsay/src/features/quorum/protocol/machine-records.ts'
import {
  type Answer,
  type LedgerState,
  QUORUM_TAGS,
  type QuorumMessage,
  type Request,
} from '../../../packages/hearsay/src/features/quorum/protocol/messages.ts'
import type { QuorumLayer } from '../../../packages/hearsay/src/features/quorum/protocol/quorum-layer.ts'
import { type Roster, tieBreakerOf } from '../../../packages/hearsay/src/features/quorum/protocol/roster.ts'
import type { ScriptedProcess } from './scripted-process.ts'

/** A process's state, as a value for each subject. */
type States = ReadonlyMap<string, string>

const INITIAL_STATES: States = new Map([
  ['grounds', 'unknown'],
  ['proposer', 'idle'],
  ['roster', 'none'],
  ['claim', 'wanted'],
  ['lease', 'none'],
])

/** Puts the messages and states of the quorum protocol into the words of its README. */
export class Narrator {
  readonly #processes: readonly ScriptedProcess[]
  /** The states that were last reported. */
  readonly #reported = new Map<ScriptedProcess, States>()
  /** The numbers of the forced rosters, which are too long to read, in the order of their appearance. */
  readonly #floors: number[] = []

  constructor(processes: readonly ScriptedProcess[]) {
    this.#processes = processes
  }

  /** Describes what has changed in a process since the last call. Returns undefined if nothing has. */
  changesOf(process: ScriptedProcess): string | undefined {
    const before = this.#reported.get(process) ?? new Map<string, string>()
    const states = this.#statesOf(process.layer)
    this.#reported.set(process, states)
    const changed = [...states].filter(([subject, value]) => value !== (before.get(subject) ?? usualValueOf(subject)))
    return changed.length === 0 ? undefined : changed.map((entry) => entry.join(' ')).join('; ')
  }

  /** Takes a process's present state as reported. */
  skipChangesOf(process: ScriptedProcess): void {
    this.#reported.set(process, this.#statesOf(process.layer))
  }

  /** Describes a process's roster and lease, and each machine that it knows. */
  stateOf({ name, layer }: ScriptedProcess): string[] {
    const states = this.#statesOf(layer)
    const own = ['process', 'lease', 'roster', 'grounds'].map((subject) => `${subject} ${states.get(subject)}`)
    const machines = layer.ledger.machines.sorted.map(({ id }) => this.#describeMachine(layer, id))
    const lacks = states.get('grounds') === 'none' ? [`lacks ${layer.regrowth.lackingMachines} to regrow`] : []
    return [`${name}: ${[...own, ...lacks].join('; ')}`, `${' '.repeat(name.length)}  machines: ${machines.join('; ')}`]
  }

  /** Describes a message. Returns undefined for a greeting that carries nothing but a status. */
  describe(message: QuorumMessage): string | undefined {
    const isRequest = message.tag === QUORUM_TAGS.request
    if (message.round !== 0) return `round ${message.round}: ${isRequest ? this.#ask(message) : answer(message)}`
    if (!isRequest) return undefined
    if (message.lease?.hasExited === true) return 'farewell'
    return message.state && `announces roster ${this.#numberOf(message.state.roster)}`
  }

  #ask({ lease, state }: Request): string {
    const leaseParts = lease === undefined ? [] : [lease.lengthMs === 0 ? 'no lease' : 'lease']
    return [...leaseParts, state === undefined ? 'digest' : this.#describeLedger(state)].join(', ')
  }

  #describeLedger({ promised, accepted }: LedgerState): string {
    if (accepted !== undefined) return `ledger, accept roster ${this.#describeRoster(accepted.roster)}`
    return promised.number > 0 ? `ledger, promise ballot ${promised.number}` : 'ledger'
  }

  #statesOf(layer: QuorumLayer): States {
    const { lease, ledger, proposer, grounds, attendance } = layer
    if (layer.phase === 'detached')
      return new Map([
        ['process', layer.phase],
        ['claim', layer.requester.claim.state],
      ])
    const hasNoOpinion =
      ['idle', 'greeting', 'yielding'].includes(layer.phase) || (ledger.roster.id === 0 && proposer.phase === 'idle')
    const { present } = attendance
    const authority = grounds.authorityOf(present, undefined, proposer.phase !== 'idle')
    const awaitsCensus = lease.state !== 'none' && !lease.knowsAllHolders
    const states = new Map([
      ['process', layer.phase],
      ['grounds', hasNoOpinion ? 'unknown' : (authority ?? 'none')],
      ['proposer', proposer.phase],
      ['roster', ledger.roster.id === 0 ? 'none' : this.#describeRoster(ledger.roster)],
      ['claim', layer.requester.claim.state],
      ['lease', awaitsCensus ? `${lease.state}, without a census` : lease.state],
    ])
    for (const { id, presence } of ledger.machines.sorted) {
      const exit = ledger.holders.exitOf(id)
      if (exit !== undefined && !present.has(id) && layer.phase === 'active')
        states.set(`${this.#nameOf(id)} has exited`, exit)
      states.set(`${this.#nameOf(id)} is`, presenceOf(presence))
    }
    return states
  }

  #describeMachine({ ledger, attendance }: QuorumLayer, id: number): string {
    const record = ledger.machines.get(id)
    const silentMs = ledger.silences.of(id)
    const exit = ledger.holders.exitOf(id)
    const parts = [`${this.#nameOf(id)} ${presenceOf(record?.presence)}`]
    if (attendance.restarted.has(id)) parts.push('restarted')
    if (exit !== undefined) parts.push(`exited ${exit}`)
    if (silentMs !== undefined) parts.push(`silent for ${Math.floor(silentMs / 1000)} s`)
    if (record !== undefined && attendance.hasVanished(record)) parts.push('vanished')
    return parts.join(', ')
  }

  #describeRoster(roster: Roster): string {
    const tieBreaker = tieBreakerOf(roster)
    const voters = roster.voters.map((voter) => (voter === tieBreaker ? `${voter.name}*` : voter.name))
    const verdict = roster.lostBelow === roster.number ? ', which gives up the copies' : ', which keeps the copies'
    const isForced = roster.number === roster.floor
    return `${this.#numberOf(roster)} [${voters.join(' ')}]${isForced ? verdict : ''}`
  }

  #numberOf({ number, floor }: Roster): string {
    if (number < floor || floor === 0) return String(number)
    if (!this.#floors.includes(floor)) this.#floors.push(floor)
    return `F${this.#floors.indexOf(floor) + 1}${number > floor ? `+${number - floor}` : ''}`
  }

  #nameOf(id: number): string {
    return this.#processes.find(({ machine }) => machine.id === id)?.name ?? String(id)
  }
}

/** Returns the value that a subject has at first, and that is therefore no news. */
function usualValueOf(subject: string): string | undefined {
  return subject.endsWith(' is') ? 'active' : INITIAL_STATES.get(subject)
}

function answer({ vote }: Answer): string {
  return vote === undefined ? 'answers without a vote' : 'votes'
}

function presenceOf(presence: number | undefined): string {
  return Object.entries(PRESENCES).find(([, value]) => value === presence)?.[0] ?? 'unrecorded'
}
