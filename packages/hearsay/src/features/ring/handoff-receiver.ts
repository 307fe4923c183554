import { type ByteReader, errorMessage, HearsayError } from 'hearsay-common'
import type { RingContext } from './context.ts'
import type { HandoffSender } from './handoff-sender.ts'
import { BATCH_WAIT_MS, type KeyState, MAX_BATCH_KEYS, OUTCOMES, settledWithin } from './handoff.ts'
import type { KeyStates } from './key-states.ts'
import { shardOf } from '../../core/placement.ts'

/** Installs the state of each key that a previous owner hands over. Acknowledges a state only after installing it. */
export class HandoffReceiver {
  readonly #ring: RingContext
  readonly #sender: HandoffSender
  readonly #states: KeyStates | undefined
  readonly #onReceived: (key: string) => void
  /**
   * The most recent unfinished state installation for each key. The key's next installation waits for it, so that the
   * key's hooks never overlap.
   */
  readonly #installing = new Map<string, Promise<number>>()

  constructor(
    ring: RingContext,
    sender: HandoffSender,
    states: KeyStates | undefined,
    onReceived: (key: string) => void,
  ) {
    this.#states = states
    this.#onReceived = onReceived
    this.#ring = ring
    this.#sender = sender
  }

  /** Returns one of `OUTCOMES` per key. */
  async receive(reader: ByteReader, from: string): Promise<Uint8Array> {
    const length = reader.integer('the number of keys', 1, MAX_BATCH_KEYS)
    const readOptional = (label: string): number | undefined => {
      const number = reader.integer(label)
      return number === 0 ? undefined : number - 1
    }
    const states = Array.from({ length }, () => ({
      key: reader.text('a key'),
      bytes: reader.bytes('a state'),
      ageMs: readOptional('an age'),
    }))
    const outcomes = new Uint8Array(length).fill(OUTCOMES.pending)
    const installs = states.map(async (state, i) => {
      const install = this.#install(state, from, this.#installing.get(state.key))
      this.#installing.set(state.key, install)
      outcomes[i] = await install
      if (this.#installing.get(state.key) === install) this.#installing.delete(state.key)
    })
    await (length === 1 ? installs[0] : settledWithin(this.#ring.host, BATCH_WAIT_MS, installs))
    return outcomes.slice()
  }

  async #install(state: KeyState, from: string, previous: Promise<unknown> | undefined): Promise<number> {
    const { hooks, holds, ownership, counters, warn } = this.#ring
    const { key } = state
    if (previous !== undefined) await previous
    if (!ownership.isOwner(shardOf(key)) || this.#sender.isSending(key)) return OUTCOMES.refused
    if (hooks.isWriting(key)) return OUTCOMES.failed // a hook that has timed out could overwrite this state
    const states = this.#states
    // Abort any running work on the key, because that work has read the old state, and could overwrite the new one.
    if (holds.has(key))
      holds.evict(key, new HearsayError('ERR_MEMBER_LOST', `${from} has also served key "${key}" during this work`))
    const hold = holds.add(key, false) // eviction would leave the state behind
    const timeout = new AbortController()
    try {
      const install = (): unknown => {
        if (states === undefined) throw new Error('this member opened the ring without the option "state"')
        this.#onReceived(key)
        return states.install(state, from, timeout)
      }
      await hooks.write(key, install, hold.release)
      counters.keysReceived++
      return OUTCOMES.installed
    } catch (error) {
      timeout.abort(error)
      warn('ERR_HANDOFF_FAILED', `cannot install the state of key "${key}" from ${from}: ${errorMessage(error)}`)
      return OUTCOMES.failed
    }
  }
}
