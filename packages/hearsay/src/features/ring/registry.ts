import { HearsayError, listNames } from 'hearsay-common'
import { forkSignal } from 'hearsay-common/io'
import type { PeerId } from '../../core/env.ts'
import type { Drain } from '../../node/leave.ts'
import type { MountedProtocol, Plugin } from '../../node/plugin.ts'
import { nameOf, watchIncompatible } from '../../plugin-api/context.ts'
import { encodeStructured } from '../../plugin-api/structured-codec.ts'
import { partition } from '../partition/index.ts'
import { quorum } from '../quorum/index.ts'
import { rpc } from '../rpc/index.ts'
import type { BaseRing } from './base-ring.ts'
import type { BaseContext } from './context.ts'
import { DESCRIBE_METHOD } from './describe.ts'
import type { BaseSettings } from './options.ts'
import { RING_PROTOCOL, type RingEvent } from './protocol/protocol.ts'
import { RingLayer } from './protocol/ring-layer.ts'

const NO_STRICT_MAJORITY =
  'this node has no quorum, because strict mode also needs a majority of partition.expected members; see node.findings()'

/** The rings that a node has open. */
export interface RingRegistry {
  readonly mounted: MountedProtocol<RingLayer, RingEvent>
  get(name: string): BaseRing | undefined
  /** Makes this node a member of a ring. @throws {HearsayError} `ERR_CLOSED` or `ERR_BAD_OPTION` */
  open<R extends BaseRing>(name: string, settings: BaseSettings, create: (context: BaseContext) => R): R
}

/** An internal plugin that decides the owners of all rings, both those of the application and those of sharded maps. */
export const ringRegistry: Plugin<RingRegistry> = {
  name: 'ring-registry',
  isInternal: true,
  setup(context) {
    const { node, host } = context
    const calls = context.use(rpc())
    const guard = context.use(partition()).partition
    const voting = context.use(quorum).quorum
    const setReachable = (peer: PeerId, isReachable: boolean): void => voting.setReachable(peer, isReachable)
    const isOverruled = (): boolean => guard?.overrulesLease === true
    const maxPauseMs = (): number => context.membership.swim.layer.fatalPauseMs
    const rings = new Map<string, BaseRing>()
    const all = (): BaseRing[] => [...rings.values()]
    const mounted = context.mount(RING_PROTOCOL, (env, peers) =>
      Object.assign(new RingLayer(env, peers, node.name, maxPauseMs, setReachable), {
        checkInvariants: () => rings.forEach((open) => open.checkInvariants()),
      }),
    )
    const run = <T>(action: () => T): T => context.run(action)
    const isNodeBusy = (): boolean => {
      for (const open of rings.values()) if (open.isBusy) return true
      return false
    }
    const describeIncompatible = (): string | undefined => {
      const names = listNames(mounted.peers.incompatible)
      return names === '' ? undefined : `members of another version may serve its keys; upgrade or stop them: ${names}`
    }
    let isLeaving = false
    /**
     * Whether work on a key was still running when this node closed. If so, peers must not take over this node's keys
     * until they consider this node crashed.
     */
    let isAbandoned = false

    calls.handle(DESCRIBE_METHOD, () =>
      encodeStructured(all().map((open) => ({ ...open.stats(), claims: open.context.ownership.self.claims }))),
    )
    mounted.on('progress', ({ ring }) => rings.get(ring)?.onProgress())
    mounted.on('flush-due', ({ ring }) => rings.get(ring)?.flush())
    mounted.on('rejected', () => context.countDrop('ERR_OUT_OF_RANGE'))
    mounted.on('overdue', ({ ring }) => {
      const open = rings.get(ring)
      if (open?.context.ownership.hasJoined !== true || open.context.ownership.self.weight === 0) return
      const { message, advice } = open.describeOverdue()
      open.context.counters.handoffTimeouts++
      open.context.warn('ERR_HANDOFF_TIMEOUT', `${message}: ${advice}`)
    })
    mounted.on('timeout', ({ ring, peer }) => {
      const open = rings.get(ring)?.context
      if (open === undefined || open.ownership.self.weight === 0) return
      const problem = `${nameOf(context, peer)} left the ring, and may have handed keys to a member that has not appeared`
      open.counters.handoffTimeouts++
      open.warn('ERR_HANDOFF_TIMEOUT', `${problem} within ${open.settings.handoffTimeoutMs} ms`)
    })
    const updateLease = (): void => {
      const needs = all().map(({ need }) => need)
      if (!isAbandoned) voting.setNeed(needs.includes('lease') ? 'lease' : needs.includes('quorum') ? 'quorum' : 'none')
    }
    const updateWeights = (): void => rings.forEach((open) => open.updateWeight())
    voting.onChange(() => {
      for (const open of all().filter(({ requiresQuorum }) => requiresQuorum)) {
        open.onLease()
        open.updateWeight()
      }
    })
    context.membership.swim.on('member-updated', ({ member }) => member.node === node.name && updateWeights())
    context.onEvent(({ type }) => (type as string) === 'partition' && context.trust !== undefined && updateWeights())
    watchIncompatible(context, mounted.peers, updateWeights)

    // `node.leave()` runs the `leave` hooks first, and then the `drain` hooks. The handoff starts in the first phase,
    // because stores still accept writes then. The second phase waits for the handoff to finish.
    context.hook('leave', ({ signal }) => {
      isLeaving = true
      const handovers = all().map((open) => open.handOver({ signal: forkSignal(signal) }))
      return handovers.length === 0 ? undefined : Promise.all(handovers).then(() => undefined)
    })
    context.hook('drain', async (drain) => {
      await Promise.all(all().map((open) => finish(open, drain)))
      await voting.depart(drain.signal, isNodeBusy())
    })
    context.hook('closing', () => {
      isAbandoned = isNodeBusy()
      for (const open of rings.values()) open.stop()
      voting.retire(isAbandoned)
    })
    context.diagnose(() => all().flatMap((open) => open.findings()))
    context.stats(() => ({ rings: all().map((open) => open.stats()) }))

    return {
      mounted,
      get: (name) => rings.get(name),
      open(name, settings, create) {
        const { kind, subject, requireQuorum, handoffTimeoutMs } = settings
        if (isLeaving) throw new HearsayError('ERR_CLOSED', `cannot open a ${kind}, because the node is leaving`)
        const ownership = run(() => mounted.layer.open(name, 0, handoffTimeoutMs, requireQuorum ? voting : undefined))
        const open = create({
          node,
          settings,
          host,
          ownership,
          counters: {
            requests: 0,
            failed: 0,
            served: 0,
            keysSent: 0,
            keysReceived: 0,
            handoffTimeouts: 0,
            conflicts: 0,
          },
          call: calls.request.bind(calls),
          isNodeBusy,
          hasQuorum: () => !requireQuorum || (voting.hasQuorum && !isOverruled()),
          hasVote: () => !requireQuorum || voting.hasVote,
          mayHaveStoodIn: (since, goneAt) => !requireQuorum || voting.gaps.mayHaveStoodIn(since, goneAt),
          awaitsQuorum: () => requireQuorum && voting.isWaiting,
          isRefusing: () =>
            requireQuorum && (voting.isRefusing || (isOverruled() && guard?.view.quorumStatus === 'minority')),
          describeNoQuorum: () =>
            voting.hasQuorum && isOverruled()
              ? NO_STRICT_MAJORITY
              : `${voting.problem.message}; ${voting.problem.advice}`,
          describeIncompatible,
          run,
          warn: (code, message) => context.warn({ code, message: `${subject}: ${message}`, subject }),
          updateLease,
          leave() {
            rings.delete(name)
            if (!isAbandoned) run(() => mounted.layer.close(name))
            updateLease()
          },
        })
        rings.set(name, open)
        open.updateWeight()
        void context.joined.then(() => rings.get(name) === open && run(() => ownership.onJoined()))
        return open
      },
    }
  },
}

/** Finishes this node's handoff when it leaves, and reports the keys that it could not hand over. */
async function finish(open: BaseRing, { signal, report }: Drain): Promise<void> {
  const limits = { signal: forkSignal(signal) }
  for (const state of await open.conclude(await open.handOver(limits), limits)) report(state)
}
