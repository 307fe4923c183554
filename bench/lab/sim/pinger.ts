import { randomInt } from 'hearsay-common'
import type { Env, PeerId, TimerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Layer } from '../../../packages/hearsay/src/core/layer.ts'
import type { Message } from '../../../packages/hearsay/src/core/message.ts'

const PING: Message = { tag: 1 }
const ACK: Message = { tag: 2 }
const PERIOD_MS = 1000
const TIMEOUT_MS = 500

/** A minimal failure detector: pings a random node once per second, sets a timeout and acknowledges pings. */
export class Pinger implements Layer {
  readonly #env: Env
  readonly #nodes: number
  readonly #random: () => number
  #timeout: TimerId = 0

  constructor(env: Env, nodes: number) {
    this.#env = env
    this.#nodes = nodes
    this.#random = () => env.random()
  }

  start(): void {
    this.#env.setTimer(randomInt(this.#random, PERIOD_MS), 0, 0)
  }

  onMessage(from: PeerId, message: Message): void {
    if (message.tag === PING.tag) this.#env.send(from, ACK, 'datagram')
    else this.#env.clearTimer(this.#timeout)
  }

  onTimer(kind: number): void {
    if (kind === 1) return
    this.#env.send(randomInt(this.#random, this.#nodes) as PeerId, PING, 'datagram')
    this.#timeout = this.#env.setTimer(TIMEOUT_MS, 1, 0)
    this.#env.setTimer(PERIOD_MS, 0, 0)
  }

  onEvent(): void {}
}
