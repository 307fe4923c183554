import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { RecordingEnv } from '../../../hearsay/src/core/recording-env.ts'
import type { Body, Envelope } from './envelope.ts'
import { readEnvelope } from './envelope.ts'
import type { JsonObject } from './json.ts'
import { MaelstromServer } from './maelstrom-server.ts'
import type { WorkloadName } from './workloads/index.ts'

interface Served {
  readonly server: MaelstromServer
  readonly warnings: string[]
  /** Feeds in a line and returns the messages written in response. */
  readonly feed: (line: string) => Envelope[]
  /** Sends a client request and returns the body of the first response. */
  readonly ask: (body: JsonObject) => Body | undefined
}

function serve(workload: WorkloadName): Served {
  const written: string[] = []
  const warnings: string[] = []
  const server = new MaelstromServer(workload, {
    environment: (self) => new RecordingEnv({ self }),
    write: (line) => written.push(line),
    warn: (text) => warnings.push(text),
  })
  const feed = (line: string): Envelope[] => {
    server.onLine(line)
    return written.splice(0).map((text) => readEnvelope(text) as Envelope)
  }
  return { server, warnings, feed, ask: (body) => feed(JSON.stringify({ src: 'c1', dest: 'n1', body }))[0]?.body }
}

const INIT = { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n2', 'n1'] }

function initialized(workload: WorkloadName): Served {
  const served = serve(workload)
  expect(served.ask(INIT)?.type).toBe('init_ok')
  return served
}

describe('MaelstromServer', () => {
  it('requires exactly one valid init request', () => {
    const { ask } = serve('echo')
    expect(ask({ type: 'echo', msg_id: 1, echo: 1 })).toMatchObject({ type: 'error', code: 11, in_reply_to: 1 })
    expect(ask({ ...INIT, node_id: 'n3' })).toMatchObject({ code: 12, text: 'node_id is not in node_ids' })
    expect(ask({ ...INIT, node_ids: ['n1', 'n1'] })).toMatchObject({ code: 12, text: 'node_ids contains a duplicate' })
    expect(ask({ ...INIT, node_ids: 'n1' })).toMatchObject({ code: 12 })
    expect(ask(INIT)).toEqual({ type: 'init_ok', in_reply_to: 1 })
    expect(ask(INIT)).toMatchObject({ type: 'error', code: 22 })
  })

  it('logs every malformed line, and replies with an error where possible', () => {
    const { feed, warnings } = initialized('echo')
    expect(feed('{')).toEqual([])
    expect(feed('[]')).toEqual([])
    expect(feed('{"src":"c1","body":{"type":"echo","msg_id":"x"}}')).toEqual([])
    const [answer] = feed('{"src":"c1","dest":"n1","body":{"msg_id":5}}')
    expect(answer).toMatchObject({ src: 'n1', dest: 'c1', body: { type: 'error', code: 12, in_reply_to: 5 } })
    expect(warnings).toHaveLength(4)
    expect(warnings[0]).toBe('ignored a malformed line: invalid JSON')
  })

  it('executes a request without a msg_id, and sends no reply', () => {
    const { ask } = initialized('broadcast')
    expect(ask({ type: 'broadcast', message: 7 })).toBeUndefined()
    expect(ask({ type: 'read', msg_id: 2 })?.['messages']).toEqual([7])
  })

  it('ignores replies, malformed gossip and gossip from unknown nodes', () => {
    const { feed, warnings } = initialized('broadcast')
    expect(feed('{"src":"n2","dest":"n1","body":{"type":"x_ok","in_reply_to":3,"msg_id":4}}')).toEqual([])
    expect(warnings).toEqual([])
    expect(feed('{"src":"n2","dest":"n1","body":{"type":"gossip","message":{"tag":44}}}')).toEqual([])
    expect(feed('{"src":"n9","dest":"n1","body":{"type":"gossip","message":{"tag":113}}}')).toEqual([])
    expect(warnings).toEqual(['ignored invalid gossip from n2', 'ignored invalid gossip from n9'])
  })

  it('never throws, whatever the input', () => {
    const field = fc.oneof(fc.jsonValue(), fc.constantFrom('gossip', 'broadcast', 'read', 'init', 'n1', 'n2'))
    const body = fc.dictionary(fc.constantFrom('type', 'msg_id', 'message', 'in_reply_to', 'txn', '__proto__'), field)
    const line = fc.oneof(
      fc.string(),
      fc.record({ src: field, dest: field, body }).map((value) => JSON.stringify(value)),
    )
    const { feed } = initialized('txn-rw-register')
    fc.assert(
      fc.property(line, (text) => {
        for (const { body: reply } of feed(text)) expect(reply.in_reply_to).toBeTypeOf('number')
      }),
      { numRuns: 500 },
    )
  })
})

describe('the workloads', () => {
  it('name the invalid field', () => {
    expect(initialized('g-counter').ask({ type: 'add', msg_id: 2, delta: -1 })).toMatchObject({ code: 12 })
    expect(initialized('pn-counter').ask({ type: 'add', msg_id: 2, delta: 0.5 })).toMatchObject({ code: 12 })
    const text = initialized('g-set').ask({ type: 'add', msg_id: 2 })?.['text']
    expect(text).toContain('element: ')
    const unknown = initialized('g-set').ask({ type: 'remove', msg_id: 2 })
    expect(unknown).toMatchObject({ code: 10, text: 'this workload does not support requests of type "remove"' })
  })

  it('reject a total that is not a safe integer', () => {
    const { ask } = initialized('pn-counter')
    expect(ask({ type: 'add', msg_id: 2, delta: Number.MAX_SAFE_INTEGER })?.type).toBe('add_ok')
    expect(ask({ type: 'add', msg_id: 3, delta: 1 })).toMatchObject({ code: 22 })
    expect(ask({ type: 'read', msg_id: 4 })?.['value']).toBe(Number.MAX_SAFE_INTEGER)
  })

  it('generate unique ids, even across restarts of a node', () => {
    const ids = new Set<unknown>()
    for (let instance = 0; instance < 3; instance++) {
      const written: Envelope[] = []
      const server = new MaelstromServer('unique-ids', {
        environment: (self) => new RecordingEnv({ self, seed: instance }),
        write: (line) => written.push(readEnvelope(line) as Envelope),
        warn: () => {},
      })
      for (const body of [INIT, ...Array.from({ length: 5 }, () => ({ type: 'generate', msg_id: 2 }))]) {
        server.onLine(JSON.stringify({ src: 'c1', dest: 'n1', body }))
      }
      for (const { body } of written.slice(1)) ids.add(body['id'])
    }
    expect(ids.size).toBe(15)
  })
})
