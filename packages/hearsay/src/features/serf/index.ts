import {
  badOption,
  checkEncodable,
  checkOptions,
  checkString,
  copyPayload,
  HearsayError,
  utf8Length,
} from 'hearsay-common'
import { coordinateCodec } from '../../codec/index.ts'
import { MAX_WITNESSED_TIME } from '../../core/lamport-clock.ts'
import { type CoordinateRejectedEvent, Coordinates } from '../../membership/coordinates/coordinates.ts'
import { SERF_TAGS, type UserEvent } from '../../membership/serf/messages.ts'
import { MAX_NAME_BYTES } from '../../membership/swim/limits.ts'
import type { Plugin, PluginContext } from '../../node/plugin.ts'
import { EventBacklog } from './event-backlog.ts'
import { EventSender } from './event-sender.ts'
import { NameConflicts } from './name-conflicts.ts'
import { queryEngine } from './query-engine.ts'
import type { RemoveOptions, SendOptions, SendResult, SerfApi, SerfPluginEvent, SerfStats } from './serf-api.ts'

export type * from './query-api.ts'
export type * from './serf-api.ts'
export { QueryEngine, queryEngine } from './query-engine.ts'
export { validateQueryOptions } from './query-options.ts'
export { RunningQuery } from './running-query.ts'

/**
 * The default plugin for Serf's user events, queries, member removal, network coordinates and name conflict resolution.
 * The `serf` option of `createNode()` configures it.
 *
 * @example
 * function setup(context: PluginContext): void {
 *   const events = context.use(serf())
 *   context.hook('leave', () => void events.sendEvent('stopping'))
 * }
 */
export function serf(): Plugin<SerfApi, SerfPluginEvent, SerfStats> {
  return { name: 'serf', setup }
}

function setup(context: PluginContext<SerfPluginEvent, SerfStats>): SerfApi {
  const { node, membership } = context
  const queries = context.use(queryEngine())
  const log = context.use(deliveryLog())
  const coordinates = mountCoordinates(context)
  const pendingRemovals = new Set<() => void>()
  const sender = new EventSender(context)
  const backlog = new EventBacklog(context)
  new NameConflicts(context, queries).listen()
  queries.onQuery((query) => context.emit({ type: 'query', query }))
  membership.serf.on('user-event', ({ name, payload, ltime, coalesce }) => {
    const event = { name, payload: copyPayload(payload), ltime, coalesce } // the layer finds duplicates by payload
    log.record(ltime, () => backlog.add(() => context.emit({ type: 'event', event })))
  })
  context.stats(() => ({ coordinateResets: coordinates?.resets ?? 0 }))
  context.hook('close', () => {
    for (const finish of pendingRemovals) finish()
  })
  return {
    sendEvent: (name, payload = '', options = {}) => sendEvent(context, sender, name, payload, options),
    query(name, payload = '', options = {}) {
      assertSerf(context, 'queries')
      return queries.send(name, payload, options)
    },
    remove: (name, options = {}) => remove(context, pendingRemovals, name, options),
    coordinate(name = node.name) {
      const coordinate = coordinates?.of(checkString('a member name', name))
      return coordinate && { ...coordinate, vec: [...coordinate.vec] }
    },
    rtt: (a, b = node.name) => coordinates?.rttMs(checkString('a member name', a), checkString('a member name', b)),
  }
}

function mountCoordinates(context: PluginContext): Coordinates | undefined {
  const { settings } = context
  if (settings.dialect !== 'serf' || !settings.serf.coordinates) return undefined // plain memberlist acks carry no coordinate
  const { membership } = context
  const mounted = context.mountLocal<Coordinates, CoordinateRejectedEvent>(
    (env) => new Coordinates(env, membership.swim.layer, coordinateCodec),
    { listensTo: [membership.swim, membership.serf] },
  )
  mounted.on('coordinate-rejected', () => context.countDrop('ERR_BAD_COORDINATE'))
  return mounted.layer
}

function sendEvent(
  context: PluginContext,
  sender: EventSender,
  name: string,
  data: string | Uint8Array,
  options: SendOptions,
): SendResult {
  assertSerf(context, 'user events')
  checkEncodable('an event name', name)
  checkOptions(options, { coalesce: 'boolean' })
  const { membership, settings } = context
  const { layer } = membership.serf
  const payload = copyPayload(data)
  const size = utf8Length(name) + payload.length
  const largest: UserEvent = { tag: SERF_TAGS.userEvent, ltime: MAX_WITNESSED_TIME, name, payload, coalesce: false }
  const limit = Math.min(settings.serf.userEventLimit, layer.maxMessageBytes - (layer.sizeOf(largest) - size))
  if (size > limit) {
    const advice = 'send a reference to the data instead'
    throw new HearsayError('ERR_TOO_LARGE', `event "${name}" is ${size} bytes, the limit is ${limit}: ${advice}`)
  }
  const ltime = sender.send(name, payload, options.coalesce ?? false)
  return { ltime, recipients: membership.swim.layer.liveCount - 1 }
}

/** @param pending - Holds a callback for each removal in progress. The node calls these callbacks on close. */
async function remove(
  context: PluginContext,
  pending: Set<() => void>,
  name: string,
  options: RemoveOptions,
): Promise<void> {
  assertSerf(context, 'member removal')
  checkOptions(options, { prune: 'boolean', force: 'boolean' })
  const { prune = false, force = false } = options
  const { node, membership } = context
  const member = node.member(checkString('a member name', name))
  if (name === '' || utf8Length(name) > MAX_NAME_BYTES) throw badOption(`no member can have the name "${name}"`)
  if (member === undefined && !force && !prune) throw new HearsayError('ERR_NO_SUCH_MEMBER', `unknown member "${name}"`)
  if (member?.self === true) throw badOption(`cannot remove "${name}", which is this node: leave the cluster instead`)
  if (!force && member !== undefined && member.status !== 'left' && member.status !== 'failed') {
    const advice = 'make it leave, or use force if it hangs'
    throw new HearsayError('ERR_REFUSED', `"${name}" is ${member.status}: ${advice}`)
  }
  if (member === undefined && membership.swim.layer.liveCount <= 1) await node.ready() // for the cluster's Lamport time
  await new Promise<void>((resolve) => {
    const finish = (): void => {
      pending.delete(finish)
      resolve()
    }
    pending.add(finish)
    context.run(() => membership.serf.layer.remove(name, prune, finish))
  })
  if (node.isClosed)
    throw new HearsayError('ERR_CLOSED', `node ${node.name} was closed before the removal was gossiped`)
}

function assertSerf(context: PluginContext, feature: string): void {
  context.assertOpen()
  if (context.settings.dialect === 'serf') return
  throw new HearsayError('ERR_UNSUPPORTED', `cannot use ${feature} in a plain memberlist cluster: use the serf dialect`)
}

/** Records each user event before delivery, so that the node does not deliver it again after a crash. */
export interface DeliveryLog {
  /** Calls `deliver` once the event's Lamport time has been recorded. Events are delivered in the order of the calls. */
  record: (ltime: number, deliver: () => void) => void
}

/** An internal plugin that lets the `snapshot` plugin record the `serf` plugin's events. */
export function deliveryLog(): Plugin<DeliveryLog> {
  return { name: 'delivery-log', isInternal: true, setup: () => ({ record: (_ltime, deliver) => deliver() }) }
}
