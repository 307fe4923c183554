import { checkOptions, listNames, positiveNumbers } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { RuntimeEvent } from '../../core/event.ts'
import { instanceIn } from '../../node/metadata.ts'
import type { Plugin } from '../../node/plugin.ts'
import { watchIncompatible } from '../../plugin-api/context.ts'
import { DrainState } from '../../plugin-api/drain-state.ts'
import { checkOpening, openedWith, reuse } from '../../plugin-api/handle.ts'
import { ring } from '../ring/index.ts'
import type { Cache, CacheApi, CacheOptions, CachePluginOptions, CachePluginStats, CacheGapReason } from './api.ts'
import { searchForMembers } from './member-search.ts'
import { type CacheControl, type CacheOwner, OpenCache, redisBacklog } from './open-cache.ts'
import { CACHE_RULES } from './options.ts'
import { Invalidations } from './protocol/invalidations.ts'
import { INVALIDATION_PROTOCOL } from './protocol/messages.ts'

export type * from './api.ts'

/**
 * A wall-clock jump above this many milliseconds means that the machine was suspended. The monotonic clock cannot
 * reveal a suspend, because it stops while the machine sleeps.
 */
const SUSPEND_MS = 1000
/**
 * How long a leaving node waits for acks of its final message. A short wait is safe, because members that miss the
 * message just clear their caches.
 */
const FINAL_WAIT_MS = 1000
/** About this many members keep an idle connection to each member. One of them is enough to prove its exit. */
const WATCHERS = 16

/**
 * Adds `node.cache()`, which provides local caches that are invalidated across the cluster.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 * @example
 * const node = await createNode({ plugins: [cache()] })
 * const users = node.cache('users')
 * await users.wrap('user:1', async () => ({ name: 'Ada' }), { tags: ['team:7'] })
 * await users.invalidateTag('team:7')
 */
export function cache(options: CachePluginOptions = {}): Plugin<CacheApi, never, { readonly cache: CachePluginStats }> {
  const { failedTimeoutMs = 300_000 } = checkOptions(options, { failedTimeoutMs: positiveNumbers() })
  return {
    name: 'cache',
    setup(context) {
      const { node, host, membership } = context
      const handles = new Map<string, Cache>()
      const caches = new Map<string, CacheControl>()
      const instance = Number.parseInt(node.instance, 16)
      const clock = (): number => host.elapsed()
      const mounted = context.mount(INVALIDATION_PROTOCOL, (env, peers) => {
        const isReady = (): boolean => state.isReady && peers.incompatible.length === 0
        const isStrict = context.trust !== undefined
        return new Invalidations(env, { instance, peers, clock, failedTimeoutMs, isReady, isStrict })
      })
      const { layer } = mounted
      /** The caches that have invalidations waiting for Redis. */
      const waiting = new Set<{ readonly name: string }>()
      /** The caches in which this node invalidated entries while it was cut off from its cluster. */
      const isolated = new Set<string>()
      let clockOffset = host.wallClock() - clock()

      const onGap = (reason: CacheGapReason): void => {
        for (const open of caches.values()) open.onGap(reason)
      }
      mounted.on('gap', ({ isFirst }) => onGap(isFirst ? 'joined' : 'unconfirmed'))
      mounted.on('invalidated', ({ items }) => {
        for (const [name, open] of caches) open.onInvalidated(items.filter((item) => item.cache === name))
      })
      mounted.on('member-joined', () => isolated.clear())
      mounted.on('overloaded', () => context.countDrop('ERR_OVERLOADED'))
      mounted.on('probe', ({ peer }) => context.run(() => membership.swim.layer.pull(peer, () => false)))
      mounted.on('expired', ({ name }) => {
        const message = `the caches have stopped waiting for ${name}: if it is still running, they miss its invalidations until it returns`
        context.warn({ code: 'ERR_MEMBER_LOST', message, peer: name })
      })
      // A firewall can refuse a connection too, so between hosts only a closed idle connection proves an exit.
      const watchIfChosen = (name: string, peer: PeerId): void => {
        const other = mounted.peers.instanceOf(peer)
        if (node.isClosed || other === undefined || membership.swim.layer.find(name)?.peer !== peer) return
        if ((instance + other) % mounted.peers.neighbors.length < WATCHERS)
          membership.liveness.watch({ name, instance: other, peer })
      }
      // A member list arrives one member at a time. The choice needs its full size, or it would favor the first members.
      mounted.on('member-joined', ({ member }) => host.defer(() => watchIfChosen(member.node, member.peer)))
      mounted.on('member-gone', ({ member }) => {
        if (membership.liveness.hasExited(instanceIn(member.meta) ?? 0)) context.run(() => layer.onRefused(member.peer))
      })
      // Only a layer without a protocol learns why a stream of the membership layer has failed.
      const onEvent = (event: RuntimeEvent): void => {
        if (event.type === 'undeliverable' && event.refused && membership.isSameHost(membership.self, event.to))
          layer.onRefused(event.to)
      }
      context.mountLocal(() => ({ start() {}, onMessage() {}, onTimer() {}, onEvent }))
      context.onEvent((event) => {
        if (event.type === 'leave' || event.type === 'reap')
          context.run(() => layer.onRemoved(event.member.name, event.type === 'reap'))
      })

      const state: DrainState = new DrainState(context, async ({ report }) => {
        await state.until(() => waiting.size === 0)
        for (const open of caches.values()) open.handOver()
        await state.until(() => waiting.size === 0 && !layer.isPending && (state.isReady || isolated.size === 0))
        for (const name of new Set([...layer.unconfirmed, ...isolated, ...[...waiting].map((call) => call.name)])) {
          const message = `not every member has confirmed the invalidations of cache "${name}": call clear() on another member`
          report({ kind: 'cache', name, reason: isolated.has(name) ? 'no-peer' : 'timeout', isOnDisk: false, message })
        }
        for (const [name, open] of caches) if (open.isRedisBehind()) report(redisBacklog(name))
        context.run(() => layer.leave(waiting.size === 0))
        const deadline = host.now() + FINAL_WAIT_MS
        await state.until(() => !layer.isPending || host.now() >= deadline)
      })
      watchIncompatible(context, mounted.peers, () => context.run(() => layer.watermark.declareGap()))
      searchForMembers(context, layer, () => mounted.peers.neighbors.length, failedTimeoutMs)
      context.hook('close', async () => void (await Promise.all([...caches.values()].map((open) => open.close()))))
      context.stats(() => {
        const open = [...caches.values()].map((control) => control.stats())
        return { cache: { ...layer.multicast.counters, failedMembers: layer.failed, caches: open } }
      })
      context.diagnose(() => {
        if (caches.size === 0) return []
        if (layer.failed.length === 0) {
          if (layer.lost.length === 0) return []
          const message = `the caches reload entries after maxStaleMs, because this node has lost contact with these members before it was confirmed, and may be in a partition: ${listNames(layer.lost)}`
          const advice = 'repair the network if it is partitioned; otherwise this ends after failedTimeoutMs'
          return [{ code: 'ERR_CACHE_UNCONFIRMED', message, advice }]
        }
        const message = `the caches reload entries after maxStaleMs, because these members went silent, and may have been partitioned: ${listNames(layer.failed)}`
        const advice = 'repair the network, remove the members with node.remove(), or wait for failedTimeoutMs'
        return [{ code: 'ERR_CACHE_UNCONFIRMED', message, advice }]
      })

      const owner: CacheOwner = {
        context,
        rings: context.use(ring()),
        now() {
          const now = clock()
          const previous = clockOffset
          clockOffset = host.wallClock() - now
          if (clockOffset - previous > SUSPEND_MS) {
            layer.watermark.time = Number.NEGATIVE_INFINITY
            onGap('suspended')
          }
          return now
        },
        watermark: () => layer.watermark.time,
        isCaughtUp: () => layer.watermark.isCaughtUp,
        hasLeft: () => layer.hasLeft,
        async publish(name, items, redisResult) {
          const call = { name }
          waiting.add(call)
          const isInRedis = typeof redisResult === 'boolean' ? redisResult : await redisResult
          waiting.delete(call)
          if (node.isClosed || items.length === 0) return
          if (membership.swim.layer.liveCount === 1 && (!state.isReady || layer.failed.length > 0)) isolated.add(name)
          context.run(() => {
            for (const { scope, target } of items) layer.publish({ cache: name, scope, target, isInRedis })
          })
        },
        find: (name) => caches.get(name),
        onClosed: (name) => [caches, handles].forEach((open) => open.delete(name)),
      }
      return {
        cache<T>(name: string, cacheOptions: CacheOptions<T> = {}): Cache<T> {
          checkOpening(context, { kind: 'cache', name, maxBytes: 90 }, cacheOptions, CACHE_RULES)
          const existing = handles.get(name)
          if (existing !== undefined) return reuse('cache', existing, cacheOptions) as Cache<T>
          const opened = new OpenCache<T>(owner, name, cacheOptions)
          caches.set(name, opened.control)
          handles.set(name, opened as Cache)
          return openedWith(opened, cacheOptions)
        },
      }
    },
  }
}
