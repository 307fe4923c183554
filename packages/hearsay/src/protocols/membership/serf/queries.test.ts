import { describe, expect, it } from 'vitest'
import { encodeUtf8 } from '../../../base/utf8.ts'
import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import { Stack } from '../../../core/stack.ts'
import { SERF_TAGS, SWIM_TAGS } from '../../../core/tags.ts'
import { swimOptions } from '../swim/options.ts'
import { Swim } from '../swim/swim.ts'
import { SERF_VERSIONS } from '../swim/versions.ts'
import type { QueryAnswerEvent, QueryEvent } from './events.ts'
import type { Query, QueryResponse, Relay } from './messages.ts'
import { SERF_DEFAULTS } from './options.ts'
import { defaultQueryMs, type Question } from './queries.ts'
import type { TagMatcher } from './query-filter.ts'
import { Serf } from './serf.ts'

const NOTHING = new Uint8Array(0)
const ASKER = 5 as PeerId
const QUESTION: Question = {
  name: 'up',
  payload: NOTHING,
  filters: [],
  relayFactor: 0,
  timeoutMs: 1000,
  wantsAcks: true,
}

interface Node {
  readonly env: RecordingEnv
  readonly stack: Stack
  readonly serf: Serf
}

/** A node that knows members m1, m2… at peers 1, 2… */
function node(members = 0): Node {
  const env = new RecordingEnv({ seed: 1, self: 100 })
  const stack = new Stack(env)
  const swim = stack.add(SWIM_TAGS, (e) => new Swim(e, swimOptions('lan', { pushPullIntervalMs: 0 }), { node: 'self' }))
  const matches: TagMatcher = (wanted) => wanted.every(({ tag, expression }) => `${tag}=${expression}` === 'role=^web')
  const serf = stack.add(SERF_TAGS, (e) => new Serf(e, swim, SERF_DEFAULTS, matches))
  stack.start()
  for (let i = 1; i <= members; i++) {
    const body = { incarnation: 1, node: `m${i}`, peer: i as PeerId, meta: NOTHING, versions: SERF_VERSIONS }
    stack.onMessage(i as PeerId, { tag: SWIM_TAGS.alive, ...body })
  }
  env.takeSent()
  env.takeEvents()
  return { env, stack, serf }
}

function query(fields: Partial<Query> = {}): Query {
  const from = { source: ASKER, sourceNode: 'm5' }
  const rest = { filters: [], flags: 0, relayFactor: 0, timeoutMs: 1000, name: 'up', payload: NOTHING }
  return { tag: SERF_TAGS.query, ltime: 9, id: 77, ...from, ...rest, ...fields }
}

function receive({ stack }: Node, message: Message): void {
  stack.onMessage(1 as PeerId, message)
}

function heard({ env }: Node): Query[] {
  return env.takeEvents().flatMap((event) => (event.type === 'query' ? [(event as QueryEvent).query] : []))
}

function answers({ env }: Node): string[] {
  return env.takeEvents().flatMap((event) => {
    if (event.type === 'query-end') return ['end']
    const { from, isAck } = event as QueryAnswerEvent
    return event.type === 'query-answer' ? [`${isAck ? 'ack' : 'response'} ${from}`] : []
  })
}

/** What was sent by itself, not packed with other gossip: to whom, and what. */
function direct({ env }: Node): [to: number, message: Message][] {
  return env.takeSent().map(({ to, message }) => [to, message])
}

/** Whether gossip carries a query. */
function isPassedOn(n: Node, wanted: Query): boolean {
  n.env.advance(n.stack, 1000)
  return JSON.stringify(n.env.takeSent().map(({ message }) => message)).includes(`"id":${wanted.id}`)
}

describe('a query that comes', () => {
  it('is told once, whatever its time or sender, and passed on', () => {
    const n = node(3)
    const first = query()
    receive(n, first)
    receive(n, query())
    receive(n, query({ id: 78 }))
    expect(heard(n).map(({ id }) => id)).toEqual([77, 78])
    expect(n.serf.clocks.query).toBe(10)
    expect(isPassedOn(n, first)).toBe(true)
  })

  it('is dropped if it is older than the last 512 Lamport times', () => {
    const n = node()
    receive(n, query({ ltime: 1000 }))
    receive(n, query({ ltime: 488 }))
    receive(n, query({ ltime: 489 }))
    expect(heard(n).map(({ ltime }) => ltime)).toEqual([1000, 489])
  })

  it('is passed on though it is for others, unless it is to stay', () => {
    const [n, other] = [node(3), node(3)]
    const foreign = query({ filters: [{ kind: 'nodes', nodes: ['m1'] }] })
    receive(n, foreign)
    receive(other, query({ flags: 2 }))
    expect([heard(n), isPassedOn(n, foreign)]).toEqual([[], true])
    expect([heard(other).length, isPassedOn(other, query())]).toEqual([1, false])
  })

  it('is for who fits every filter, and not for who does not understand one', () => {
    const fits = { kind: 'tag', tag: 'role', expression: '^web' } as const
    const cases: [Query['filters'], number][] = [
      [[], 1],
      [[{ kind: 'nodes', nodes: ['m1', 'self'] }, fits], 1],
      [
        [
          { kind: 'nodes', nodes: ['self'] },
          { ...fits, expression: '(' },
        ],
        0,
      ],
      [[fits, { kind: 'unknown' }], 0],
    ]
    for (const [filters, count] of cases) {
      const n = node()
      receive(n, query({ filters }))
      expect(heard(n)).toHaveLength(count)
    }
  })

  it('is acknowledged at once if that is wanted, and answered when the application does', () => {
    const n = node()
    const asked = query({ flags: 1 })
    receive(n, asked)
    const response = { tag: SERF_TAGS.queryResponse, ltime: 9, id: 77, from: 'self' }
    expect(direct(n)).toEqual([[ASKER, { ...response, flags: 1, payload: NOTHING }]])
    n.serf.queries.respond(asked, n.serf.queries.composeResponse(asked, encodeUtf8('yes')))
    expect(direct(n)).toEqual([[ASKER, { ...response, flags: 0, payload: encodeUtf8('yes') }]])
  })

  it('is answered through as many others as it wants, if there are so many, and never through who asks', () => {
    const relays = (members: number, relayFactor: number): number[] => {
      const n = node(members)
      receive(n, query({ flags: 1, relayFactor }))
      const sent = direct(n).filter(([, message]) => message.tag === SERF_TAGS.relay)
      for (const [, message] of sent) expect(message).toMatchObject({ destination: ASKER, node: 'm5' })
      return sent.map(([to]) => to)
    }
    const helpers = relays(6, 3)
    expect(new Set(helpers).size).toBe(3)
    expect(helpers).not.toContain(ASKER)
    expect(relays(6, 6)).toHaveLength(5)
    expect(relays(5, 6)).toEqual([])
  })
})

describe('an answer to be handed on', () => {
  const response: QueryResponse = {
    tag: SERF_TAGS.queryResponse,
    ltime: 9,
    id: 77,
    from: 'm1',
    flags: 0,
    payload: NOTHING,
    wire: Uint8Array.of(5, 0x80),
  }
  const relay = (destination: number, name: string): Relay => {
    return { tag: SERF_TAGS.relay, destination: destination as PeerId, node: name, response }
  }

  it('goes to the member that is named, as it came', () => {
    const n = node(3)
    receive(n, relay(2, 'm2'))
    expect(direct(n)).toEqual([[2, response]])
  })

  it('goes to nobody who is no member at that address', () => {
    const n = node(3)
    for (const stray of [relay(2, 'm1'), relay(50, 'm50'), relay(50, '')]) receive(n, stray)
    expect(direct(n)).toEqual([])
  })
})

describe('a query of this node', () => {
  function ask(n: Node, question: Partial<Question> = {}): Query {
    const asked = n.serf.queries.compose({ ...QUESTION, ...question })
    n.serf.queries.ask(asked)
    return asked
  }

  function respond(n: Node, { ltime, id }: Pick<Query, 'ltime' | 'id'>, from: string, flags = 0): void {
    receive(n, { tag: SERF_TAGS.queryResponse, ltime, id, from, flags, payload: NOTHING } as Message)
  }

  it('goes to every member of a small cluster at once, and to the node itself', () => {
    const n = node(4)
    const asked = ask(n)
    expect(direct(n).map(([to, message]) => [to, message])).toEqual(
      expect.arrayContaining([1, 2, 3, 4].map((to) => [to, asked])),
    )
    expect(asked).toMatchObject({ ltime: 1, source: 100, sourceNode: 'self', flags: 1 })
    expect(asked.id).toBeLessThan(2 ** 31)
    expect(n.serf.clocks.query).toBe(2)
    expect(answers(n)).toEqual(['ack self'])
  })

  it('counts one ack and one response of each member until its time is over', () => {
    const n = node(3)
    const asked = ask(n, { wantsAcks: false })
    for (const from of ['m1', 'm1', 'm2']) respond(n, asked, from, 1)
    for (const from of ['m1', 'm1']) respond(n, asked, from)
    respond(n, { ...asked, ltime: 99 }, 'm3')
    respond(n, { ...asked, id: asked.id + 1 }, 'm3')
    n.env.advance(n.stack, 1001)
    respond(n, asked, 'm3')
    expect(answers(n)).toEqual(['ack m1', 'ack m2', 'response m1', 'end'])
  })

  it('takes no flood of answers in invented names', () => {
    const n = node(3)
    const asked = ask(n, { wantsAcks: false })
    for (let i = 0; i < 3000; i++) respond(n, asked, `invented-${i}`)
    expect(answers(n)).toHaveLength(4 + 1024)
  })

  it('may be given up', () => {
    const n = node(3)
    const asked = ask(n, { wantsAcks: false })
    n.serf.queries.cancel(asked)
    respond(n, asked, 'm1')
    n.env.advance(n.stack, 2000)
    expect(answers(n)).toEqual([])
  })

  it('waits as long as Serf does unless told otherwise', () => {
    const times = [1, 9, 10, 99, 100].map((n) => defaultQueryMs(200, SERF_DEFAULTS, n))
    expect(times).toEqual([3200, 3200, 6400, 6400, 9600])
  })
})
