import { badOption, ByteReader, checkNoOptions, HearsayError } from 'hearsay-common'
import type { Plugin } from '../../node/plugin.ts'
import { checkOpening, openedWith, reuse } from '../../plugin-api/handle.ts'
import { type RequestContext, rpc, WHILE_LEAVING } from '../rpc/index.ts'
import type { RingApi, RingOptions, RingStats } from './api.ts'
import { OpenRing } from './open-ring.ts'
import { RING_RULES, ringSettings } from './options.ts'
import { ringRegistry } from './registry.ts'
import { METHODS, REPLIES, reply } from './wire.ts'

export type * from './api.ts'
export { BaseRing } from './base-ring.ts'
export { DEFAULT_TIMEOUT_MS, emptyRing, NOT_JOINED, REQUESTS } from './client.ts'
export type { BaseContext } from './context.ts'
export { describeRings, type RingDescription } from './describe.ts'
export { OpenRing } from './open-ring.ts'
export { baseSettings, HANDLERS, RING_RULES } from './options.ts'
export { ringRegistry } from './registry.ts'
export { checkKey, MAP_PREFIX, writerFor } from './wire.ts'

const NO_BACKUPS =
  'a ring has no option "backups": keep state that must survive a crash in node.shardedMap(), which has backups, or in a database'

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
      const calls = context.use(rpc())
      const registry = context.use(ringRegistry)
      const { mounted } = registry
      /** The rings that were closed while work could still write to their state. */
      const closed = new Map<string, OpenRing>()
      const ringOf = (name: string): OpenRing | undefined => {
        const open = registry.get(name)
        return open instanceof OpenRing ? open : undefined
      }
      const serve = (
        method: string,
        ifClosed: Uint8Array,
        action: (open: OpenRing, reader: ByteReader, request: RequestContext) => Uint8Array | Promise<Uint8Array>,
        options: object = {},
      ): unknown => {
        const handle = (payload: Uint8Array, request: RequestContext): Uint8Array | Promise<Uint8Array> => {
          const reader = new ByteReader(payload)
          const open = ringOf(reader.text('a ring name'))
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
      mounted.on('load', ({ ring: name, member, load }) => ringOf(name)?.balancer?.onLoad(member, load))

      return {
        ring(name: string, options: Pick<RingOptions, 'signal'> = {}) {
          if (Reflect.get(Object(options), 'backups') !== undefined) throw badOption(NO_BACKUPS, 'backups')
          checkOpening<RingOptions>(context, { kind: 'ring', name }, options, RING_RULES)
          const settings = ringSettings(context.node, name, options)
          const existing = ringOf(name)
          if (existing !== undefined) return reuse('ring', existing, options) as never
          if (closed.get(name)?.mayWrite === true) {
            const problem =
              'a handler, hold or hook from before it was closed is still running, and could overwrite its state'
            throw new HearsayError(
              'ERR_BUSY',
              `cannot open ring "${name}" again, because ${problem}: end that work first`,
            )
          }
          closed.delete(name)
          const sendLoad = (member: string, load: number): void =>
            context.run(() => mounted.layer.sendLoad(name, member, load))
          const open: OpenRing = registry.open(name, settings, (base) => {
            const leave = (): void => {
              if (open.mayWrite) closed.set(name, open)
              base.leave()
            }
            return new OpenRing(context, { ...base, settings, sendLoad, leave }, options.signal)
          })
          return openedWith(open, options) as never
        },
      } satisfies Omit<RingApi, 'quorum'> as unknown as RingApi
    },
  }
}
