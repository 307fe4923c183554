import { randomInt, Rng, WireError } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { LayerEvent } from '../../../packages/hearsay/src/core/event.ts'
import type { Message } from '../../../packages/hearsay/src/core/message.ts'
import type { Protocol } from '../../../packages/hearsay/src/core/protocol.ts'
import { RecordingEnv } from '../../../packages/hearsay/src/core/recording-env.ts'
import { Stack } from '../../../packages/hearsay/src/core/stack.ts'
import { SERF_TAGS } from '../../../packages/hearsay/src/membership/serf/messages.ts'
import { SERF_DEFAULTS } from '../../../packages/hearsay/src/membership/serf/options.ts'
import { Serf } from '../../../packages/hearsay/src/membership/serf/serf.ts'
import { MEMBER_STATES, SWIM_TAGS } from '../../../packages/hearsay/src/membership/swim/messages.ts'
import { swimOptions } from '../../../packages/hearsay/src/membership/swim/options.ts'
import { Swim } from '../../../packages/hearsay/src/membership/swim/swim.ts'
import { SERF_VERSIONS } from '../../../packages/hearsay/src/membership/swim/versions.ts'
import type { DeliveryQueue } from '../../../packages/hearsay/src/transport/class-scheduler.ts'
import { ReceiveBudget } from '../../../packages/hearsay/src/transport/memory-budgets.ts'
import { ReceiveQueues } from '../../../packages/hearsay/src/transport/receive-queues.ts'
import { ResumableSocket } from '../../../packages/hearsay/src/transport/resumable-socket.ts'
import type { DeliveryLoop } from '../../../packages/hearsay/src/transport/scheduler.ts'
import { TUNNEL_TAGS, writeResumption } from '../../../packages/hearsay/src/transport/tunnel-protocol.ts'
import { IGNORE } from '../../support/network-tap.ts'

const SEEDS = 50
const STEPS = 300

class Dice {
  readonly #rng: Rng

  constructor(seed: number) {
    this.#rng = new Rng(seed)
  }

  below(limit: number): number {
    return randomInt(() => this.#rng.next(), limit)
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T
  }
}

/** Runs random sequences of a subject's actions, and checks the subject after each action. */
function explore(create: (dice: Dice) => { actions: readonly (() => unknown)[]; check: () => void }): void {
  for (let seed = 0; seed < SEEDS; seed++) {
    const dice = new Dice(seed)
    const { actions, check } = create(dice)
    const run = (): void => {
      for (let step = 0; step < STEPS; step++) {
        dice.pick(actions)()
        check()
      }
    }
    expect(run, `seed ${seed}`).not.toThrow()
  }
}

describe('no input from a peer violates an invariant', () => {
  it('of SWIM or Serf', () => {
    explore((dice) => {
      // an alive message with long metadata does not fit in a packet
      const env = new RecordingEnv({ sizeOf: (message) => 50 + 700 * ((message as { meta?: [] }).meta?.length ?? 0) })
      const stack = new Stack(env)
      const identity = {
        node: 'n0',
        wallClock: () => env.now(),
        isHearsay: dice.pick([undefined, () => true, (meta: Uint8Array) => meta.length < 2]),
        admission: dice.pick([undefined, { secureRandom: () => dice.below(2 ** 30) }]),
      }
      const swim = stack.add(SWIM_TAGS, (own) => new Swim(own, swimOptions(), identity))
      const serf = stack.add(SERF_TAGS, (own) => new Serf(own, swim, SERF_DEFAULTS))
      stack.start()
      const peer = (): PeerId => dice.below(7) as PeerId
      const receive = (message: object): void => stack.onMessage(peer(), message as Message)
      const record = () => {
        const index = dice.below(7)
        const node = dice.below(50) === 0 ? '' : `n${index}`
        const incarnation = Math.max(0, (swim.find(node)?.incarnation ?? 1) + dice.below(3) - 1)
        const meta = new Uint8Array(dice.pick([0, 0, 0, 1, 2]))
        return { node, incarnation, meta, peer: dice.below(5) === 0 ? peer() : index, versions: SERF_VERSIONS }
      }
      const accusation = () => {
        const { node, incarnation } = record()
        return { node, incarnation, from: `n${peer()}`, refused: dice.below(2) === 0 }
      }
      const recent = () => env.sent.at(-1 - dice.below(8))
      const answer = (tag: number): void =>
        receive({ sequence: 0, ...recent()?.message, tag, payload: new Uint8Array(0) })
      const intent = () => ({ node: `n${peer()}`, ltime: Math.max(0, serf.clocks.member + dice.below(4) - 2) })
      const members = () => Array.from({ length: 3 }, () => ({ ...record(), state: dice.pick(MEMBER_STATES) }))
      const actions = [
        () => receive({ tag: SWIM_TAGS.alive, ...record() }),
        () => receive({ tag: SWIM_TAGS.alive, ...record() }),
        () => receive({ tag: dice.pick([SWIM_TAGS.suspect, SWIM_TAGS.dead]), ...accusation() }),
        () => receive({ tag: dice.pick([SWIM_TAGS.pushPull, SWIM_TAGS.pushPullReply]), members: members() }),
        () =>
          receive({ tag: dice.pick([SERF_TAGS.joinIntent, SERF_TAGS.leaveIntent]), ...intent(), prune: peer() < 3 }),
        () => answer(dice.pick([SWIM_TAGS.ack, SWIM_TAGS.nack, SWIM_TAGS.nack, SWIM_TAGS.streamAck])),
        () => env.sent.length > 8 && stack.onEvent({ type: 'undeliverable', ...recent(), refused: true } as LayerEvent),
        () => env.advance(stack, dice.pick([10, 100, 300, 1000, 5000])),
        () => dice.below(100) === 0 && dice.pick([() => serf.leave(), () => swim.doubtMembers()])(),
      ]
      return { actions, check: () => stack.checkInvariants() }
    })
  })

  it('of a resumable socket', () => {
    explore((dice) => {
      const deferred: (() => void)[] = []
      const host = { now: () => 0, defer: (action: () => void) => void deferred.push(action) }
      const router = { host, isClosed: false, send() {}, watch() {}, onFailure: () => true, remove() {} }
      const tcp = { write: () => true, end() {}, destroy() {}, pause() {}, resume() {} }
      let isClosed = false
      let written = 0
      let read = 0
      let epoch = 0
      const onData = ({ length }: Uint8Array): void => void (read += length)
      const listener = { ...IGNORE, onData, onClose: () => (isClosed = true), onAckDue() {}, onRoute() {} }
      const socket = new ResumableSocket(router, listener, false)
      socket.token = 1
      socket.useTcp(() => tcp)
      const route = [1, 2, 3] as PeerId[]
      const bytes = (): Uint8Array => new Uint8Array(dice.pick([0, 1, 100, 16_000]))
      const near = (offset: number): number => Math.max(0, offset + dice.pick([-20_000, -50, -1, 0, 0, 1, 2 ** 40]))
      const position = () => ({ token: 1, epoch: (epoch += dice.below(3)), offset: near(read), ack: near(written) })
      const flags = () => ({ isFirst: false, isLast: dice.below(50) === 0 })
      const write = (chunk: Uint8Array): void => {
        written += chunk.length
        socket.write(chunk)
      }
      const resume = (): void => {
        const header = { ...position(), offset: Math.max(0, read - dice.below(200)) }
        const next = socket.moveToTcp(tcp, header.epoch)
        for (const chunk of [writeResumption(header, socket.secret), bytes()]) next?.onData(chunk)
      }
      const actions = [
        () => write(bytes()),
        () => write(bytes()),
        () => socket.onSegment({ tag: TUNNEL_TAGS.segment, route, ...position(), ...flags(), bytes: bytes() }),
        () => socket.onAck(dice.pick([0, 1, 50])),
        () => socket.moveTo(route),
        () => (dice.below(2) === 0 ? socket.pause() : socket.resume()),
        () => deferred.shift()?.(),
        () => dice.below(40) === 0 && socket.end(),
        resume,
      ]
      return {
        actions: actions.map((action) => () => isClosed || action()),
        check: () => isClosed || socket.checkInvariants(),
      }
    })
  })

  it('of the receive queues', () => {
    explore((dice) => {
      const ready: DeliveryQueue[] = []
      const add = (queue: DeliveryQueue) => void ready.push(queue)
      const loop = {
        add,
        idleSender: () => dice.pick([undefined, {}]),
        begin: () => 0,
        end() {},
      } as unknown as DeliveryLoop
      const deliver = () => dice.pick([undefined, [undefined].values() as never])
      const idle = { onSkipped() {}, onCreditDue() {}, onMemoryGranted() {} }
      const recipient = { ...idle, peer: 1 as PeerId, mayDeliver: () => true, deliver }
      const protocols = new Map([[1, { name: 'small', maxMessageBytes: 4 } as Protocol]])
      const queues = new ReceiveQueues(recipient, protocols, loop, new ReceiveBudget())
      const connections = [{ partials: new Map() }, { partials: new Map() }]
      const receive = (): void => {
        const { partials } = dice.pick(connections)
        const data = Uint8Array.from({ length: dice.below(8) }, () => dice.pick([0, 1, 1, 2, 3, 6, 0x81]))
        try {
          queues.add(dice.pick([0, 5000, 5004]), data, partials)
        } catch (error) {
          if (!(error instanceof WireError)) throw error
          queues.abandon(partials)
        }
      }
      const actions = [
        receive,
        receive,
        () => ready.shift()?.deliverNext(),
        () => queues.prune(),
        () => queues.discard(),
      ]
      return { actions, check: () => queues.checkInvariants(false, connections) }
    })
  })
})
