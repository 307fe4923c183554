import { escapeForTerminal, listNames } from 'hearsay-common'
import type { Context } from '../../plugin-api/context.ts'
import type { QuorumRecord } from './api.ts'
import type { Problem } from './describe.ts'
import type { RecordVoter } from './protocol/record-voter.ts'
import type { RecordClient } from './record-client.ts'

const EFFECT = 'so the loss of one more machine may stop the maps and singletons'
const OWN_RECORD = 'give each cluster a record with its own name'

/** Tells the operator what this node knows of the record. */
export class RecordReport {
  readonly #context: Context
  readonly #client: RecordClient
  readonly #voter: RecordVoter
  /** The problem of the last warning. It is undefined again once the record works. */
  #warned: string | undefined

  constructor(context: Context, client: RecordClient, voter: RecordVoter) {
    this.#context = context
    this.#client = client
    this.#voter = voter
  }

  get status(): QuorumRecord {
    const ageMs = Math.round(this.#context.host.now() - this.#voter.watch.seenAt)
    return {
      name: this.#client.name,
      lastContactMs: Number.isFinite(ageMs) ? ageMs : undefined,
      problem: this.#problem,
    }
  }

  get findings(): Problem[] {
    const problem = this.#problem
    if (problem === undefined) return []
    const isFailing = this.#voter.watch.contact === 'failing'
    const advice = isFailing
      ? 'remove that cause, and the node uses the record again by itself'
      : `${OWN_RECORD}; if that cluster no longer exists, delete the record, or this one takes it an hour after its last use`
    return [{ code: 'ERR_NO_WITNESS', message: `this node cannot use ${this.#name}, ${EFFECT}: ${problem}`, advice }]
  }

  /** Why the record keeps this node from founding a cluster, if it does. */
  get veto(): Problem | undefined {
    const voters = this.#voter.servingElsewhere.map(({ name, host }) => `${name} (${host})`)
    if (voters.length === 0) return undefined
    return {
      code: 'ERR_NO_QUORUM',
      message: `this node founds no cluster, because ${this.#name} shows that these have served moments ago: ${listNames(voters)}`,
      advice: `if they are dead, wait 30 seconds; if they run, repair the network; if they are another installation, ${OWN_RECORD}`,
    }
  }

  /** Warns of a new problem. Call it after each change. */
  onChange(): void {
    const [finding] = this.findings
    const isNew = finding?.message !== this.#warned
    this.#warned = finding?.message
    if (finding === undefined || !isNew) return
    this.#context.warn({ code: finding.code, message: `${finding.message}; ${finding.advice}`, subject: 'the quorum' })
  }

  get #name(): string {
    return `the witness record ${escapeForTerminal(this.#client.name)}`
  }

  /** After a crash of all members, their stamp is fresh for a minute. That is no problem, unless it is renewed. */
  get #problem(): string | undefined {
    const { contact, standing, isKin, hasSeenRenewal, hasThisCluster } = this.#voter.watch
    if (contact === 'failing') return escapeForTerminal(this.#client.failure)
    const isTaken = standing === 'busy' && (!isKin || hasSeenRenewal)
    const knowsItsCluster = this.#voter.usableId !== undefined
    if (!isTaken || !knowsItsCluster || this.#voter.servingElsewhere.length > 0) return undefined
    return hasThisCluster
      ? 'other machines use it, of whose data directories this may be a copy'
      : 'another cluster uses it'
  }
}
