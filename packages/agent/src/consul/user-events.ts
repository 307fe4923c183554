import { randomBytes, randomInt } from 'node:crypto'
import type { Logger } from 'hearsay'
import { errorMessage, INDEX_LIMIT, KeyedListeners } from 'hearsay-common'
import { blob, int, MsgpackReader, MsgpackWriter, struct, text } from 'hearsay-common/msgpack'
import { compileExpression, ExpressionBudget } from 'hearsay/unstable/admin'
import type { AgentNode } from '../options.ts'
import { requireSomeRead } from './acl.ts'
import type { BlockingQueries } from './blocking.ts'
import { indexParam, isUuid, requireRest } from './query.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse, type ConsulRoute } from './route.ts'

/** A Consul user event, as encoded in the payload of a Serf event. */
interface WireEvent {
  ID: string
  n: string
  p: Uint8Array
  nf: string
  sf: string
  tf: string
  v: number
}

const WIRE_EVENT = struct<WireEvent>([
  ['ID', text],
  ['n', text],
  ['p', blob, 'omit-empty'],
  ['nf', text, 'omit-empty'],
  ['sf', text, 'omit-empty'],
  ['tf', text, 'omit-empty'],
  ['v', int],
])

const PREFIX = 'consul:event:'
/** The event name that makes Consul agents run a command (`consul exec`). */
const REMOTE_EXEC = '_rexec'
const MAX_EVENTS = 256
const WARNING_INTERVAL_MS = 60_000

/**
 * Implements Consul's user events. The events use Consul's encoding, so they also reach Consul agents in the same
 * gossip pool.
 */
export class UserEvents {
  readonly #node: AgentNode
  readonly #blocking: BlockingQueries
  readonly #events: (WireEvent & { readonly ltime: number })[] = []
  /** The callbacks that wake blocking queries, by event name. Callbacks under the key `''` wake on every event. */
  readonly #watchers = new KeyedListeners<string>()
  readonly #budget = new ExpressionBudget()
  #nextWarningAt = 0

  constructor(node: AgentNode, blocking: BlockingQueries, log: Logger) {
    this.#node = node
    this.#blocking = blocking
    node.on('event', ({ name, payload, ltime }) => {
      try {
        if (name.startsWith(PREFIX)) this.#receive(WIRE_EVENT.read(new MsgpackReader().reset(payload)), ltime)
        else if (!name.startsWith('consul:'))
          this.#receive({ ID: createEventId(), n: name, p: payload, nf: '', sf: '', tf: '', v: 1 }, ltime)
      } catch (error) {
        const level = performance.now() < this.#nextWarningAt ? 'debug' : 'warn'
        if (level === 'warn') this.#nextWarningAt = performance.now() + WARNING_INTERVAL_MS
        log[level]({ event: name, error: errorMessage(error) }, 'ignored a Consul event')
      }
    })
  }

  get routes(): ConsulRoute[] {
    return [
      { methods: ['PUT'], path: '/v1/event/fire/', isForwarded: true, handle: (request) => this.#fire(request) },
      { methods: ['GET'], path: '/v1/event/list', handle: (request) => this.#list(request) },
    ]
  }

  #fire(request: ConsulRequest): ConsulResponse {
    const name = requireRest(request, 'name')
    request.permissions.require('event', name, 'write')
    if (name === REMOTE_EXEC) throw new ConsulError(400, "hearsay does not implement Consul's remote execution")
    const [nf = '', sf = '', tf = ''] = ['node', 'service', 'tag'].map((key) => request.query.get(key) ?? '')
    if (tf !== '' && sf === '') throw new ConsulError(500, 'Cannot provide tag filter without service filter')
    const event = { ID: createEventId(), n: name, p: request.body, nf, sf, tf, v: 1 }
    compileFilters(event, new ExpressionBudget())
    const writer = new MsgpackWriter()
    WIRE_EVENT.write(writer, event)
    this.#node.sendEvent(PREFIX + name, writer.copy(), { coalesce: false })
    return { json: eventJson({ ...event, ltime: 0 }) }
  }

  #receive(event: WireEvent, ltime: number): void {
    if (!isUuid(event.ID)) throw new Error('its id is not a UUID')
    const { node, service, tag } = compileFilters(event, this.#budget.nextMessage(performance.now()))
    const { name, catalog } = this.#node
    const hasService = (): boolean =>
      catalog.view.instancesOn(name).some(({ id, tags }) => service(id) && (event.tf === '' || tags.some(tag)))
    if (event.n === REMOTE_EXEC || !node(name) || (event.sf !== '' && !hasService())) return
    if (this.#events.push({ ...event, p: event.p.slice(), ltime }) > MAX_EVENTS) this.#events.shift()
    for (const key of ['', event.n]) this.#watchers.notify(key)
  }

  async #list(request: ConsulRequest): Promise<ConsulResponse> {
    const { permissions, query } = request
    requireSomeRead(permissions, 'event')
    const name = query.get('name') ?? ''
    const list = () =>
      this.#events.filter(({ n }) => (name === '' || n === name) && permissions.allows('event', n, 'read'))
    const index = (): bigint => indexOfId(list().at(-1)?.ID)
    const seen = indexParam(request)
    await this.#blocking.wait(
      request,
      () => index() !== seen,
      (wake) => this.#watchers.add(name, wake),
    )
    return { json: list().map(eventJson), headers: { 'X-Consul-Index': String(index()) } }
  }
}

function compileFilters(
  { nf, sf, tf }: WireEvent,
  budget: ExpressionBudget,
): Record<'node' | 'service' | 'tag', (text: string) => boolean> {
  const compile = (kind: string, expression: string): ((text: string) => boolean) => {
    try {
      return expression === '' ? () => true : compileExpression(expression, budget)
    } catch (error) {
      throw new ConsulError(500, `Invalid ${kind} filter: ${errorMessage(error)}`)
    }
  }
  return { node: compile('node', nf), service: compile('service', sf), tag: compile('tag', tf) }
}

/**
 * Converts an event's id to an index for blocking queries. Consul clients compute this index themselves, so the formula
 * must match Consul's.
 */
function indexOfId(id: string | undefined): bigint {
  if (id === undefined) return 1n
  const hex = id.replaceAll('-', '')
  return BigInt(`0x${hex.slice(0, 16)}`) ^ BigInt(`0x${hex.slice(16)}`)
}

/** Returns a random id whose {@link indexOfId index} has at most 14 digits. */
function createEventId(): string {
  const id = randomBytes(16)
  id.writeBigUInt64BE(id.readBigUInt64BE(0) ^ BigInt(randomInt(2, INDEX_LIMIT)), 8)
  return id.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

function eventJson({ ID, n, p, nf, sf, tf, v, ltime }: WireEvent & { readonly ltime: number }): object {
  const Payload = p.length === 0 ? null : Buffer.from(p).toString('base64')
  return { ID, Name: n, Payload, NodeFilter: nf, ServiceFilter: sf, TagFilter: tf, Version: v, LTime: ltime }
}
