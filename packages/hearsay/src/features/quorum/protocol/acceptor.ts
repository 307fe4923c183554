import type { QuorumContext } from './context.ts'
import type { LedgerState, Vote } from './messages.ts'

/** After this time, a process answers without waiting for its disk. After `sickMs`, its machine should stop voting. */
const TIMEOUTS = { answerMs: 500, sickMs: 3000 } as const
/** The most answers that wait for a disk that hangs. */
const MAX_WAITING = 256
/** The vote of a machine that has stored a round. */
export const STORED: Vote = { isDurable: true, siblings: [] }

/** The ledgers of a machine's processes, in its data directory. */
export interface VoteStore {
  /** Whether the other processes of the directory can detect this one's exit. */
  readonly hasLock: boolean
  /**
   * Writes this process's ledger, and then reads those that the other processes have changed.
   * @param onDone - Gets those ledgers. It gets `'removed'` if the directory is gone, and `'failed'` after any other error.
   */
  exchange(
    state: LedgerState,
    mustFlush: boolean,
    onDone: (result: readonly LedgerState[] | 'removed' | 'failed') => void,
  ): void
  /** Only reads the ledgers that the other processes have changed. It does not call back if that fails. */
  read(onRead: (others: readonly LedgerState[]) => void): void
}

interface Waiting {
  readonly since: number
  readonly answer: (vote: Vote) => void
  isAnswered: boolean
  isStored: boolean
}

/** Makes this process's answers count for its whole machine. One write is on its way at a time. See README.md. */
export class Acceptor {
  store: VoteStore | undefined
  readonly #context: QuorumContext
  readonly #merge: (state: LedgerState) => void
  #next: Waiting[] = []
  #writing: Waiting[] | undefined
  /** The state of the last flush: the digest of the promises, and the processes with an active lease. */
  #flushed = { digest: -1, active: new Set<number>() }
  /** Since when no write has succeeded, although one was due. */
  #behindSince = Number.POSITIVE_INFINITY
  #hasFailed = false

  /** @param merge - Merges the ledger of another process of this machine. */
  constructor(context: QuorumContext, merge: (state: LedgerState) => void) {
    this.#context = context
    this.#merge = merge
  }

  /** Starts to use a store, to which this process has written nothing yet. */
  open(store: VoteStore | undefined): void {
    this.store = store
    this.#next = []
    this.#writing = undefined
    this.#flushed = { digest: -1, active: new Set() }
    this.#behindSince = Number.POSITIVE_INFINITY
    this.#hasFailed = false
  }

  get isSick(): boolean {
    if (this.#hasFailed && this.#flushed.digest === -1) return true
    return this.#context.env.now() - this.#behindSince >= TIMEOUTS.sickMs
  }

  /** Whether the ledger has promises that would not survive a power cut, and no write is on its way. */
  get isBehind(): boolean {
    const isIdle = this.store !== undefined && this.#writing === undefined && !this.#hasFailed
    return isIdle && this.#flushed.digest !== this.#context.ledger.digest
  }

  /** When {@link onTick} has work to do. */
  get dueAt(): number {
    const first = [...(this.#writing ?? []), ...this.#next].find(({ isAnswered }) => !isAnswered)
    return (first?.since ?? Number.POSITIVE_INFINITY) + TIMEOUTS.answerMs
  }

  /** Stores the ledger as it is now, and then answers. If the disk is slow, it answers twice: first from memory. */
  afterStored(answer: (vote: Vote) => void): void {
    if (this.store === undefined) return answer(STORED)
    const waiting = { since: this.#context.env.now(), answer, isAnswered: false, isStored: false }
    if (this.#next.push(waiting) > MAX_WAITING) this.#next.shift()
    if (this.#writing === undefined) this.#write(this.store)
    else if (waiting.since - this.#behindSince >= TIMEOUTS.answerMs) this.#answerFromMemory([waiting], false)
  }

  onTick(): void {
    if (this.#context.env.now() >= this.dueAt) this.#answerFromMemory([...(this.#writing ?? []), ...this.#next], false)
  }

  #write(store: VoteStore): void {
    const { env, ledger } = this.#context
    const { state, digest } = ledger
    const active = new Set(state.holders.flatMap(({ instance, remainingMs }) => (remainingMs > 0 ? instance : [])))
    const mustFlush = digest !== this.#flushed.digest || [...active].some((one) => !this.#flushed.active.has(one))
    const batch = (this.#writing = this.#next)
    this.#next = []
    this.#behindSince = Math.min(this.#behindSince, env.now())
    store.exchange(state, mustFlush, (result) => {
      if (store !== this.store) return
      this.#writing = undefined
      this.#hasFailed = typeof result === 'string'
      if (result !== 'failed') this.#behindSince = Number.POSITIVE_INFINITY
      if (typeof result === 'string') this.#answerFromMemory(batch, result === 'removed')
      else {
        // A lease that has ended in an unflushed write needs a flush when it is active again.
        const kept = [...active].filter((one) => mustFlush || this.#flushed.active.has(one))
        this.#flushed = { digest, active: new Set(kept) }
        for (const theirs of result) this.#merge(theirs)
        for (const waiting of batch) waiting.isStored = true
        for (const { answer } of batch) answer(STORED)
      }
      if (this.#writing === undefined && this.#next.length > 0) this.#write(store)
    })
  }

  #answerFromMemory(batch: readonly Waiting[], isDurable: boolean): void {
    const { ledger, peers } = this.#context
    const { id } = this.#context.self().machine
    const siblings = [...new Set([...ledger.holders.on(id), ...peers.on(id)].map(({ instance }) => instance))]
    const open = batch.filter(({ isAnswered }) => isDurable || !isAnswered)
    const { store } = this
    const respond = (others: readonly LedgerState[]): void => {
      if (store !== this.store) return
      for (const theirs of others) this.#merge(theirs)
      for (const { answer, isStored } of open) if (!isStored) answer({ isDurable, siblings })
    }
    for (const waiting of open) waiting.isAnswered = true
    if (isDurable) respond([])
    // A sole voter's later processes know of this one only from its file, and this one knows of exited ones from theirs.
    else if (open.length > 0 && (this.#flushed.digest !== -1 || ledger.roster.voters.length === 2))
      this.store?.read(respond)
  }
}
