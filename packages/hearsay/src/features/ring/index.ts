import {
  badOption,
  ByteReader,
  checkNoOptions,
  escapeForTerminal,
  HearsayError,
  type WarningCode,
} from 'hearsay-common'
import { forkSignal } from 'hearsay-common/io'
import type { Drain } from '../../node/leave.ts'
import type { Plugin } from '../../node/plugin.ts'
import { graceOf } from '../../node/startup/protocol/startup.ts'
import { log, nameOf, watchIncompatible } from '../../plugin-api/context.ts'
import { alreadyOpen, checkOpening, openedWith, reuse } from '../../plugin-api/handle.ts'
import { encodeStructured } from '../../plugin-api/structured-codec.ts'
import type { Finding } from '../../transport/ports.ts'
import { partition } from '../partition/index.ts'
import { type RequestContext, rpc, WHILE_LEAVING } from '../rpc/index.ts'
import type { RingApi, RingOptions, RingStats } from './api.ts'
import { AWAITED_ADVICE } from './backups.ts'
import { DESCRIBE_METHOD } from './describe.ts'
import { HookRunner } from './handoff.ts'
import { OpenRing } from './open-ring.ts'
import { RING_RULES, ringSettings, SERVICE, type Service } from './options.ts'
import { RING_PROTOCOL } from './protocol/protocol.ts'
import { RingLayer } from './protocol/ring-layer.ts'
import { METHODS, REPLIES, reply } from './wire.ts'

export type * from './api.ts'
export { type Backups, tooLarge } from './backups.ts'
export { DEFAULT_TIMEOUT_MS, emptyRing, NO_MAJORITY, NOT_JOINED, REQUESTS } from './client.ts'
export type { RingDescription } from './describe.ts'
export { OpenRing } from './open-ring.ts'
export { type Archive, HANDLERS, RING_RULES, type SavedShards, SERVICE, type Service } from './options.ts'
export { SHARD_COUNT, shardOf } from './protocol/placement.ts'
export { TOMBSTONE_MS } from './protocol/replication/replication.ts'
export {
  type Dot,
  Entry,
  MAX_COPIED_BYTES,
  MAX_RESULT_BYTES,
  MAX_SHARD_BYTES,
  MAX_TIME_US,
  RESULT_MS,
  ShardCopy,
  sizeOf,
  type Stamp,
} from './protocol/replication/shard-copy.ts'
export type { Shard } from './protocol/replication/shard-table.ts'
export { checkKey, writerFor } from './wire.ts'

const OVERDUE_ADVICE = 'check the link to that member and its warnings, or stop it'

/**
 * Adds `node.ring()`, which divides keys among members. A ring routes each request to the key's owner, and moves the
 * key's state when the owner changes. Keys are placed by rendezvous hashing (Thaler and Ravishankar, 1998). The ring
 * serves the same purpose as Uber's Ringpop.
 *
 * @example
 * const node = await createNode({ plugins: [ring()] })
 * const jobs = node.ring('jobs')
 * await jobs.ready()
 * console.log(jobs.owner('job-17').name)
 */
export function ring(...none: []): Plugin<RingApi, never, { readonly rings: readonly RingStats[] }> {
  checkNoOptions('ring', none, 'node.ring()')
  return {
    name: 'ring',
    setup(context) {
      const { node, host } = context
      const calls = context.use(rpc())
      const call = calls.request.bind(calls)
      const quorum = context.use(partition()).partition
      const maxPauseMs = (): number => context.membership.swim.layer.fatalPauseMs
      const rings = new Map<string, OpenRing>()
      const mounted = context.mount(RING_PROTOCOL, (env, peers) =>
        Object.assign(new RingLayer(env, peers, node.name, maxPauseMs, quorum?.setReachable.bind(quorum)), {
          checkInvariants: () => rings.forEach((open) => open.checkInvariants()),
        }),
      )
      const run = <T>(action: () => T): T => context.run(action)
      const isNodeBusy = (): boolean => {
        for (const open of rings.values()) if (open.isBusy) return true
        return false
      }
      const describeVersions = (): string | undefined => {
        const names = escapeForTerminal(mounted.peers.incompatible.slice(0, 5).join(', '))
        return names === ''
          ? undefined
          : `members of another version may serve its keys; upgrade or stop them: ${names}`
      }
      const checkExit = (name: string, instance: number, onExited: () => void): void => {
        const member = node.member(name)
        const peer = context.membership.peerOf(name)
        const isReplaced = member !== undefined && Number.parseInt(member.instance ?? '', 16) !== instance
        // Behind a partition, this node may know only a predecessor of the instance.
        if (isReplaced && member.status !== 'alive' && !mounted.layer.hasSeenGo(instance)) return
        if (isReplaced || context.membership.serf.layer.hasLeft(name)) host.defer(onExited)
        else if (peer !== undefined && context.membership.isSameHost(context.membership.self, peer))
          run(() => context.membership.swim.layer.checkExit({ node: name, peer }, () => host.defer(onExited)))
      }
      /** The node closes only when its files are complete, even after the leave's timeout. */
      const saves = new Set<Promise<unknown>>()
      let isLeaving = false
      /**
       * Whether work on a key was still running when this node closed. If so, peers must not take over this node's keys
       * until they consider this node crashed.
       */
      let isAbandoned = false

      const serve = (
        method: string,
        ifClosed: Uint8Array,
        action: (open: OpenRing, reader: ByteReader, request: RequestContext) => Uint8Array | Promise<Uint8Array>,
        options: object = {},
      ): unknown => {
        const handle = (payload: Uint8Array, request: RequestContext): Uint8Array | Promise<Uint8Array> => {
          const reader = new ByteReader(payload)
          const open = rings.get(reader.text('a ring name'))
          return open === undefined ? ifClosed : action(open, reader, request)
        }
        return calls.handle(method, handle, options)
      }
      for (const method of [METHODS.request, METHODS.nested])
        serve(method, reply(REPLIES.moved), (open, reader, request) =>
          open.server.handle(reader, request, method === METHODS.nested),
        )
      serve(METHODS.deleteState, reply(REPLIES.moved), (open, reader, request) =>
        open.server.onDeleteState(reader, request),
      )
      const nothing = new Uint8Array(0)
      serve(METHODS.served, nothing, ({ standIns }, reader, { from }) => standIns?.answer(reader, from) ?? nothing, {
        [WHILE_LEAVING]: true,
      })
      serve(METHODS.borrow, Uint8Array.of(0), (open, reader) => open.server.onBorrow(reader))
      serve(METHODS.handoff, new Uint8Array(0), (open, reader, { from }) => open.receiver.receive(reader, from))
      serve(METHODS.claim, Uint8Array.of(0), async (open, reader, request) =>
        Uint8Array.of(Number(await open.onClaim(reader, request))),
      )
      calls.handle(DESCRIBE_METHOD, () =>
        encodeStructured(
          [...rings.values()].map((open) => ({ ...open.stats(), claims: open.context.ownership.self.claims })),
        ),
      )

      mounted.on('progress', ({ ring: name }) => rings.get(name)?.onProgress())
      mounted.on('flush-due', ({ ring: name }) => rings.get(name)?.flush())
      mounted.on('send-due', ({ ring: name }) => rings.get(name)?.backups?.onSendDue())
      mounted.on('replicated', ({ ring: name }) => rings.get(name)?.backups?.onProgress())
      mounted.on('restored', ({ ring: name }) => rings.get(name)?.backups?.onRestored())
      mounted.on('awaiting', ({ ring: name }) => rings.get(name)?.backups?.onAwaiting())
      mounted.on('failed', (event) => rings.get(event.ring)?.backups?.onFailed(event.name, event.instance))
      mounted.on('loss', ({ ring: name, members }) => rings.get(name)?.onLoss(members))
      mounted.on('load', ({ ring: name, member, load }) => rings.get(name)?.balancer?.onLoad(member, load))
      mounted.on('rejected', () => context.countDrop('ERR_OUT_OF_RANGE'))
      mounted.on('overdue', ({ ring: name }) => {
        const open = rings.get(name)
        if (open?.context.ownership.hasJoined !== true || open.context.ownership.self.weight === 0) return
        open.context.counters.handoffTimeouts++
        open.context.warn('ERR_HANDOFF_TIMEOUT', `${describeOverdue(open)}: ${OVERDUE_ADVICE}`)
      })
      mounted.on('timeout', ({ ring: name, peer }) => {
        const open = rings.get(name)?.context
        if (open === undefined || open.ownership.self.weight === 0) return
        const problem = `${nameOf(context, peer)} left the ring, and may have handed keys to a member that has not appeared`
        open.counters.handoffTimeouts++
        open.warn('ERR_HANDOFF_TIMEOUT', `${problem} within ${open.settings.handoffTimeoutMs} ms`)
      })
      context.diagnose(() =>
        [...rings.values()]
          .filter(
            ({ context: { ownership } }) => ownership.hasJoined && ownership.awaited.some(({ isOverdue }) => isOverdue),
          )
          .map((open) => ({
            code: 'ERR_HANDOFF_TIMEOUT',
            message: `${open.context.settings.subject}: ${describeOverdue(open)}`,
            advice: OVERDUE_ADVICE,
          })),
      )
      const lease = quorum?.watchLease(() => rings.forEach((open) => open.onLease()))
      context.diagnose(() =>
        [...rings.values()].flatMap((open) => [...describeUnleased(open), ...describeBackups(open)]),
      )
      const updateLease = (): void => {
        if (!isAbandoned) quorum?.setLeaseWanted([...rings.values()].some((open) => open.needsLease))
      }
      const updateWeights = (): void => rings.forEach((open) => open.updateWeight())
      quorum?.watchVote(updateWeights)
      context.membership.swim.on('member-updated', ({ member }) => member.node === node.name && updateWeights())
      watchIncompatible(context, mounted.peers, updateWeights)
      context.onEvent(({ type }) => (type as string) === 'partition' && updateWeights())

      // The handoff starts in `leave`, while hooks can still write to stores, and may continue in `drain`.
      context.hook('leave', ({ signal }) => {
        isLeaving = true
        const handovers = [...rings.values()].map((open) => open.handOver({ signal: forkSignal(signal) }))
        return handovers.length === 0 ? undefined : Promise.all(handovers).then(() => undefined)
      })
      context.hook(
        'drain',
        async (drain) => void (await Promise.all([...rings.values()].map((open) => finish(open, drain)))),
      )
      context.hook('closing', () => {
        isAbandoned = isNodeBusy()
        for (const open of rings.values()) open.stop()
      })
      context.hook('close', async () => void (await Promise.all(saves)))
      context.stats(() => ({ rings: [...rings.values()].map((open) => open.stats()) }))

      return {
        ring(name: string, options: Pick<RingOptions, 'signal'> & { readonly [SERVICE]?: Service } = {}) {
          checkOpening<RingOptions>(context, { kind: 'ring', name }, options, RING_RULES)
          if (isLeaving) throw new HearsayError('ERR_CLOSED', 'cannot open a ring, because the node is leaving')
          const settings = ringSettings(node, name, options, options[SERVICE])
          const existing = rings.get(name)
          if (existing !== undefined && (settings.service ?? existing.context.settings.service))
            throw alreadyOpen('ring', name)
          if (existing !== undefined) return reuse('ring', existing, options) as never
          if (settings.requireQuorum && quorum === undefined)
            throw badOption('requireQuorum needs the node option "partition", such as { expected: 3 }')
          const ownership = run(() =>
            mounted.layer.open(name, 0, settings.handoffTimeoutMs, settings.requireQuorum ? lease : undefined),
          )
          const counters = {
            requests: 0,
            failed: 0,
            served: 0,
            keysSent: 0,
            keysReceived: 0,
            handoffTimeouts: 0,
            conflicts: 0,
            losses: 0,
          }
          const { subject } = settings
          const warn = (code: WarningCode, message: string): void =>
            context.warn({ code, message: `${subject}: ${message}`, subject })
          const hasQuorum = (): boolean => !settings.requireQuorum || quorum?.view.quorumStatus === 'majority'
          const describeIncompatible = (): string | undefined =>
            describeVersions() ?? (ownership.isRefused ? open.describeMismatch() : undefined)
          const register = settings.requireQuorum ? quorum?.views : undefined
          const open: OpenRing = new OpenRing(
            context,
            {
              node,
              settings,
              host,
              ownership,
              counters,
              hooks: new HookRunner(host, settings.handoffTimeoutMs, () => open.onHandoffProgress()),
              replicate: (owner) => mounted.layer.replicate(ownership, { ...owner, register }),
              call,
              graceMs: graceOf(context.settings.swim),
              isNodeBusy,
              hasQuorum,
              describeIncompatible,
              run,
              checkExit,
              warn,
              log: (fields, message) => log(context, { ring: name, ...fields }, message),
            },
            {
              isEligible: () =>
                hasQuorum() &&
                describeIncompatible() === undefined &&
                Object.entries(settings.tags).every(([tag, value]) => node.tags[tag] === value),
              hasVote: () => !settings.requireQuorum || quorum?.hasVote === true,
              sendLoad: (member, load) => run(() => mounted.layer.sendLoad(name, member, load)),
              nameOf: (peer) => nameOf(context, peer),
              updateLease,
              track: (saving) => void saves.add(saving),
              onClose() {
                rings.delete(name)
                if (!isAbandoned) run(() => mounted.layer.close(name))
                updateLease()
              },
            },
            options.signal,
          )
          rings.set(name, open)
          open.updateWeight()
          run(() => ownership.replication?.onProgress())
          void context.joined.then(() => rings.get(name) === open && run(() => ownership.onJoined()))
          return openedWith(open, options) as never
        },
      }
    },
  }
}

function describeOverdue(open: OpenRing): string {
  return `${open.describeWait()} after ${open.context.settings.handoffTimeoutMs} ms, so the keys that this node has gained still wait`
}

function describeUnleased({ name, context }: OpenRing): Finding[] {
  const names = escapeForTerminal(context.ownership.unleased.slice(0, 5).join(', '))
  const message = `ring "${name}" has requireQuorum, but not on ${names}, so a partition can give a key two owners`
  return names === '' ? [] : [{ code: 'ERR_BAD_OPTION', message, advice: 'set requireQuorum on every member' }]
}

function describeBackups(open: OpenRing): Finding[] {
  const { settings, ownership } = open.context
  const { replication, awaited = [] } = open.backups ?? {}
  const holders = replication?.primary.view?.placement.candidates.length ?? Number.POSITIVE_INFINITY
  const mismatch = open.describeMismatch()
  const { subject, backups: count = 0 } = settings
  const findings: Finding[] = []
  if (mismatch !== undefined)
    findings.push({ code: 'ERR_BAD_OPTION', message: `${subject}: ${mismatch}`, advice: 'stop the later members' })
  if (ownership.self.weight > 0 && holders <= count) {
    const message = `${subject} needs ${count + 1} members for its backups, but has ${holders}, so a crash can lose keys`
    findings.push({ code: 'ERR_NO_BACKUP', message, advice: 'start more members that own keys and have backups' })
  }
  if (awaited.length > 0) {
    const message = `${subject} has keys whose only copies are on failed members: ${escapeForTerminal(awaited.slice(0, 5).join(', '))}`
    findings.push({ code: 'ERR_UNAVAILABLE', message, advice: AWAITED_ADVICE })
  }
  return findings
}

/** Finishes this node's handoff when it leaves, and reports the keys that it could not hand over. */
async function finish(open: OpenRing, { signal, report }: Drain): Promise<void> {
  const limits = { signal: forkSignal(signal) }
  for (const state of await open.conclude(await open.handOver(limits), limits)) report(state)
}
export { Clears, readPrefix } from './protocol/replication/clears.ts'
