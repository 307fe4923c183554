import { randomBytes } from 'node:crypto'
import { Rng } from 'hearsay-common'
import type { Env, Message, PeerId, TimerId } from 'hearsay/core'
import type { TimerDriver } from 'hearsay/unstable/node'
import { writePeerMessage } from '../../maelstrom/index.ts'

/** The `Env` of a node that runs under Maelstrom. Messages travel over standard input and output. */
export class StdioEnv implements Env {
  readonly self: PeerId
  readonly packetBudget: number = Number.MAX_SAFE_INTEGER
  readonly #driver: TimerDriver
  readonly #sendLine: (to: PeerId, message: Message) => void
  readonly #rng = new Rng(randomBytes(6).readUIntBE(0, 6))

  constructor(self: PeerId, driver: TimerDriver, sendLine: (to: PeerId, message: Message) => void) {
    this.self = self
    this.#driver = driver
    this.#sendLine = sendLine
  }

  now(): number {
    return this.#driver.now()
  }

  random(): number {
    return this.#rng.next()
  }

  sizeOf(message: Message): number {
    return writePeerMessage(message).length
  }

  send(to: PeerId, message: Message): void {
    this.#sendLine(to, message)
  }

  setTimer(delayMs: number, kind: number, key: number): TimerId {
    return this.#driver.setTimer(delayMs, kind, key)
  }

  clearTimer(timer: TimerId): void {
    this.#driver.clearTimer(timer)
  }

  emit(): void {} // there is no layer above
}
