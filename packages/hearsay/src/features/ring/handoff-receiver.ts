import { type ByteReader, errorMessage, sameBytes } from 'hearsay-common'
import type { RingContext } from './context.ts'
import type { HandoffSender } from './handoff-sender.ts'
import { BATCH_WAIT_MS, isThenable, type KeyState, MAX_BATCH_KEYS, OUTCOMES, settledWithin } from './handoff.ts'
import type { Holds } from './holds.ts'
import { shardOf } from './protocol/placement.ts'
import { decode, encode } from './wire.ts'

/** Installs the state of each key that a previous owner hands over. Acknowledges a state only after installing it. */
export class HandoffReceiver {
  readonly #ring: RingContext
  readonly #holds: Holds
  readonly #sender: HandoffSender
  /**
   * The most recent unfinished state installation for each key. The key's next installation waits for it, so that the
   * key's hooks never overlap.
   */
  readonly #installing = new Map<string, Promise<number>>()

  constructor(ring: RingContext, holds: Holds, sender: HandoffSender) {
    this.#ring = ring
    this.#holds = holds
    this.#sender = sender
  }

  /** Returns one of `OUTCOMES` per key. */
  async receive(reader: ByteReader, from: string): Promise<Uint8Array> {
    const length = reader.integer('the number of keys', 1, MAX_BATCH_KEYS)
    const states = Array.from({ length }, () => ({ key: reader.text('a key'), bytes: reader.bytes('a state') }))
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
    const { hooks, ownership, counters, warn } = this.#ring
    const { key } = state
    if (previous !== undefined) await previous
    if (!ownership.isOwner(shardOf(key)) || this.#sender.isSending(key)) return OUTCOMES.refused
    if (hooks.isWriting(key)) return OUTCOMES.failed // a hook that has timed out could overwrite this state
    const hold = this.#holds.add(key, false) // eviction would leave the state behind
    const timeout = new AbortController()
    try {
      await hooks.write(key, () => this.#write(state, from, timeout), hold.release)
      counters.keysReceived++
      return OUTCOMES.installed
    } catch (error) {
      timeout.abort(error)
      warn('ERR_HANDOFF_FAILED', `cannot install the state of key "${key}" from ${from}: ${errorMessage(error)}`)
      return OUTCOMES.failed
    }
  }

  /** Installs a key's state. If the hooks are synchronous, `get` and `set` run in the same tick. */
  #write({ key, bytes }: KeyState, from: string, timeout: AbortController): unknown {
    const { settings, ownership, counters, warn } = this.#ring
    const { state, merge } = settings
    if (state === undefined) throw new Error('this member opened the ring without the option "state"')
    const received = decode(settings, bytes, 'state')
    const set = (value: unknown): unknown =>
      state.set(key, value, {
        get signal() {
          return timeout.signal // created on first use
        },
      })
    const write = (local: unknown): unknown => {
      if (local === undefined) return set(received)
      if (sameBytes(encode(settings, local, 'state'), bytes)) return undefined
      counters.conflicts++
      if (merge !== undefined) return set(merge(local, received, key))
      const keepsLocal = ownership.serves(shardOf(key))
      const discarded = keepsLocal ? `the one from ${from}` : 'the local one'
      const advice = 'set the option "merge" to keep both'
      warn('ERR_HANDOFF_CONFLICT', `key "${key}" has two states, and ${discarded} was discarded: ${advice}`)
      return keepsLocal ? undefined : set(received)
    }
    const local = state.get(key)
    return isThenable(local) ? local.then(write) : write(local)
  }
}
