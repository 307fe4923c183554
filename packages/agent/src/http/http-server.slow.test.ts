import { request as httpRequest } from 'node:http'
import { afterEach, describe, expect, it } from 'vitest'
import { fetchApi } from '../../../../test/support/fetch-api.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { jsonLines } from '../json-lines.ts'
import { type Agent, type AgentOptions, createAgent } from '../agent.ts'
import type { EventLine, TopicLine } from './responses.ts'

const running: Agent[] = []

async function start(options: AgentOptions = {}): Promise<Agent> {
  const agent = await createAgent({
    name: 'a',
    bind: '127.0.0.1:0',
    http: '127.0.0.1:0',
    serf: { leavePropagateMs: 20 },
    ...options,
  })
  running.push(agent)
  return agent
}

afterEach(async () => {
  await Promise.all(running.splice(0).map((agent) => agent.close()))
})

interface JsonResponse {
  readonly status: number
  readonly body: Readonly<Record<string, unknown>>
}

async function call(agent: Agent, method: string, path: string, body?: unknown): Promise<JsonResponse> {
  const headers = { 'content-type': 'application/json' }
  const response = await fetchApi(agent, path, {
    method,
    ...(body === undefined ? {} : { headers, body: JSON.stringify(body) }),
  })
  return { status: response.status, body: (await response.json()) as JsonResponse['body'] }
}

async function subscribe(agent: Agent, query: string): Promise<AsyncGenerator> {
  const response = await fetchApi(agent, `subscribe?${query}`)
  return jsonLines(response.body ?? [])
}

/** Sends a request with headers that `fetch` forbids, and returns the status. */
function statusWithHeaders(agent: Agent, headers: Record<string, string>): Promise<number> {
  const [host, port] = (agent.httpAddress ?? '').split(':')
  return new Promise((resolve, reject) => {
    httpRequest(
      { host, port, path: '/v1/hearsay/members', headers: { ...headers, authorization: `Bearer ${agent.token}` } },
      (response) => {
        response.resume()
        resolve(response.statusCode ?? 0)
      },
    )
      .on('error', reject)
      .end()
  })
}

describe('the HTTP API', () => {
  it('serves members, info, stats and health', async () => {
    const agent = await start({ tags: { role: 'web' } })
    const members = await call(agent, 'GET', 'members')
    expect(members.body).toMatchObject({ schema: 1, members: [{ name: 'a', status: 'alive', tags: { role: 'web' } }] })
    const info = await call(agent, 'GET', 'info')
    expect(info.body).toMatchObject({ name: 'a', profile: 'lan', encrypted: false, label: null, pid: process.pid })
    expect((await call(agent, 'GET', 'stats')).body).toMatchObject({ schema: 1, liveMembers: 1, dropped: {} })
    expect(info.body['stats']).toMatchObject({ streamsAccepted: 0, streamsRejected: 0 })
    expect((await call(agent, 'GET', 'health/live')).status).toBe(200)
    expect((await call(agent, 'GET', 'health/ready')).body).toEqual({ schema: 1, ready: true })
  })

  it.each(['constructor', 'prototype'])('keeps a tag named %s', async (name) => {
    const agent = await start()
    await call(agent, 'PUT', 'tags', { tags: { [name]: 'put' } })
    expect(Object.entries(agent.node.tags)).toEqual([[name, 'put']])
    await call(agent, 'PATCH', 'tags', { set: { [name]: 'patched' } })
    expect(Object.entries(agent.node.tags)).toEqual([[name, 'patched']])
    const query = await call(agent, 'POST', 'query', { name: 'v', tags: { [name]: 'other' }, timeoutMs: 50 })
    expect(query.body).toMatchObject({ type: 'summary', asked: [] })
  })

  it('is not ready until a seed has responded', async () => {
    const agent = await start({ join: '127.0.0.1:1' })
    const reason = 'the agent has not joined its cluster yet'
    expect(await call(agent, 'GET', 'health/ready')).toEqual({ status: 503, body: { schema: 1, ready: false, reason } })
  })

  it('is not ready until it has its vote', async () => {
    const agent = await start({ partition: { expected: 2, settleMs: 600_000 } })
    await agent.node.catalog.ready()
    expect((await call(agent, 'GET', 'health/ready')).body).toMatchObject({ reason: 'the agent has no vote yet' })
    agent.node.partition?.forgetMissing()
    await waitUntil('it is ready', async () => (await call(agent, 'GET', 'health/ready')).status === 200)
  })

  it('is not ready while DNS cannot answer from the catalog', async () => {
    const agent = await start()
    await agent.node.ready()
    Object.defineProperty(agent.node.catalog, 'isReady', { value: false })
    const reason = 'the catalog has not been received yet'
    expect(await call(agent, 'GET', 'health/ready')).toEqual({ status: 503, body: { schema: 1, ready: false, reason } })
  })

  it('joins, sets tags, sends events and leaves', async () => {
    const a = await start()
    const b = await start({ name: 'b' })
    const joined = await call(b, 'POST', 'join', { addresses: [a.node.address, '127.0.0.1:1'] })
    expect(joined.body).toMatchObject({ joined: [a.node.address], failed: [{ address: '127.0.0.1:1' }] })
    const received = new Promise((resolve) => a.node.once('event', resolve))
    const sent = await call(b, 'POST', 'event', { name: 'deploy', payload: 'v1' })
    expect(sent.body).toMatchObject({ ltime: 1, recipients: 1 })
    expect(await received).toMatchObject({ name: 'deploy' })
    expect((await call(b, 'PUT', 'tags', { tags: { x: '1' } })).body).toEqual({ schema: 1, tags: { x: '1' } })
    expect((await call(b, 'POST', 'leave', {})).body).toEqual({ schema: 1, left: true, unconfirmed: [] })
    await b.closed
    await waitUntil('a sees b left', () => a.node.member('b')?.status === 'left')
  })

  it('changes individual tags, and removes departed members', async () => {
    const a = await start({ tags: { role: 'web', zone: 'x' } })
    const b = await start({ name: 'b', join: a.node.address })
    await waitUntil('a sees b', () => a.node.member('b')?.status === 'alive')
    const changed = { schema: 1, tags: { role: 'db' } }
    expect((await call(a, 'PATCH', 'tags', { set: { role: 'db' }, delete: ['zone', 'none'] })).body).toEqual(changed)
    expect((await call(a, 'GET', 'tags')).body).toEqual(changed)
    const codes = await Promise.all(
      ['unknown', 'b', 'a'].map(async (name) => {
        const { status, body } = await call(a, 'POST', 'remove', { name })
        return [status, (body['error'] as { code: string }).code]
      }),
    )
    expect(codes).toEqual([
      [404, 'ERR_NO_SUCH_MEMBER'],
      [409, 'ERR_REFUSED'],
      [400, 'ERR_BAD_OPTION'],
    ])
    await b.leave()
    await waitUntil('b has left', () => a.node.member('b')?.status === 'left')
    expect((await call(a, 'POST', 'remove', { name: 'b', prune: true })).body).toEqual({ schema: 1, removed: true })
    expect(a.node.member('b')).toBeUndefined()
  })

  it('streams events as newline-delimited JSON, with payloads as base64 and text', async () => {
    const agent = await start()
    const abort = new AbortController()
    const response = await fetchApi(agent, 'events?types=event', { signal: abort.signal })
    agent.node.sendEvent('text', 'grüß')
    agent.node.sendEvent('bytes', Uint8Array.of(255, 0))
    let text = ''
    for await (const chunk of response.body ?? []) {
      text += Buffer.from(chunk as Uint8Array).toString()
      if (text.split('\n').length > 2) break
    }
    abort.abort()
    const lines = text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { event: unknown })
    expect(lines.map((line) => line.event)).toEqual([
      { name: 'text', ltime: 1, coalesce: false, payload: 'Z3LDvMOf', text: 'grüß' },
      { name: 'bytes', ltime: 2, coalesce: false, payload: '/wA=', text: null },
    ])
  })

  it('streams queries, and accepts responses to them', async () => {
    const agent = await start()
    const events = await fetchApi(agent, 'events?types=query')
    const query = agent.node.query('version', 'v?')
    const { value } = await jsonLines(events.body ?? []).next()
    const { id } = (value as Extract<EventLine, { type: 'query' }>).query
    expect(value).toMatchObject({ type: 'query', query: { name: 'version', from: 'a', text: 'v?' } })
    expect(await call(agent, 'POST', 'respond', { id: '1-1' })).toMatchObject({ status: 404 })
    const response = { id, payload: '1.4.2' }
    expect(await call(agent, 'POST', 'respond', response)).toEqual({
      status: 200,
      body: { schema: 1, responded: true },
    })
    expect(await call(agent, 'POST', 'respond', response)).toMatchObject({
      status: 409,
      body: { error: { code: 'ERR_QUERY_ENDED' } },
    })
    expect((await query.summary).responded).toEqual(['a'])
    await agent.close()
  })

  it('publishes to a topic, and streams it as newline-delimited JSON', async () => {
    const agent = await start()
    const stream = await subscribe(agent, 'topic=orders&order=none')
    const first = await call(agent, 'POST', 'publish', { topic: 'orders', payload: 'one' })
    expect(first).toMatchObject({ status: 200, body: { schema: 1, sequence: 1, sentTo: 0 } })
    await call(agent, 'POST', 'publish', { topic: 'other', payload: 'not for us' })
    await call(agent, 'POST', 'publish', { topic: 'orders', payloadBase64: '/wA=' })
    const lines = [await stream.next(), await stream.next()].map(({ value }) => value as TopicLine)
    const message = { from: 'a', hops: 0 }
    expect(lines).toMatchObject([
      { type: 'message', message: { ...message, id: first.body['id'], sequence: 1, payload: 'b25l', text: 'one' } },
      { type: 'message', message: { ...message, sequence: 2, payload: '/wA=', text: null } },
    ])
    await agent.close()
  })

  it('reports to a slow subscriber how many messages it missed', async () => {
    const agent = await start()
    const stream = await subscribe(agent, 'topic=flood&limit=10')
    const topic = agent.node.topic('flood')
    const published = 1000 // more than the socket buffers hold
    for (let i = 0; i < published; i++) void topic.publish(new Uint8Array(20_000))
    let seen = 0
    let missed = 0
    while (seen + missed < published) {
      const line = (await stream.next()).value as TopicLine
      if (line.type === 'message') seen++
      else missed += line.gap.missed ?? Number.NaN
    }
    expect(seen + missed).toBe(published)
    expect(missed).toBeGreaterThan(0)
    await agent.close()
  })

  it('loses no messages for a blocking subscriber, however slow', async () => {
    const agent = await start()
    const stream = await subscribe(agent, 'topic=flood&limit=10&overflow=block')
    const topic = agent.node.topic('flood')
    const published = 100
    for (let i = 0; i < published; i++) void topic.publish(new Uint8Array(20_000))
    expect(agent.node.stats().broadcasts?.blockedPublishes).toBeGreaterThan(published - 20)
    for (let i = 1; i <= published; i++) {
      expect((await stream.next()).value).toMatchObject({ type: 'message', message: { sequence: i } })
    }
    await agent.close()
  })

  it('responds to invalid requests with a status, a code and a message', async () => {
    const agent = await start()
    const cases: [string, string, unknown, number, RegExp][] = [
      ['POST', 'join', {}, 400, /addresses/],
      ['POST', 'join', { addresses: [] }, 400, /addresses/],
      ['POST', 'join', { addresses: ['a b'] }, 400, /invalid address "a b"/],
      ['POST', 'event', { name: 'x', payload: 'y', extra: 1 }, 400, /extra/],
      ['POST', 'event', { name: '' }, 400, /name/],
      ['POST', 'event', { name: 'x', payloadBase64: '?' }, 400, /^payloadBase64: must be valid base64$/],
      ['POST', 'event', { name: 'x', payload: 'a', payloadBase64: 'YQ==' }, 400, /not both/],
      ['POST', 'join', { addresses: Array.from({ length: 257 }, () => '10.0.0.1') }, 400, /addresses: /],
      ['POST', 'join', { addresses: ['x'.repeat(513)] }, 400, /addresses\.0: /],
      ['PUT', 'tags', undefined, 400, /tags/],
      ['POST', 'event', { name: 'x'.repeat(600) }, 413, /is 600 bytes, the limit is 512/],
      ['PUT', 'tags', { tags: { a: 'x'.repeat(600) } }, 413, /the limit is 512/],
      ['PUT', 'tags', { tags: { a: 1 } }, 400, /tags\.a/],
      ['GET', 'events?types=jion', undefined, 400, /"jion" is not one of/],
      ['POST', 'publish', { payload: 'x' }, 400, /^topic: missing; this field is required$/],
      ['POST', 'publish', { topic: 't', paylod: 'x' }, 400, /^paylod: unknown field; did you mean "payload"\?/],
      ['POST', 'publish', { topc: 't' }, 400, /^topc: unknown field; did you mean "topic"\?/],
      ['POST', 'publish', { topic: 't', payload: {} }, 400, /^payload: must be a string; .*JSON.stringify/],
      ['POST', 'publish', { topic: 1 }, 400, /^topic: must be a string, but is 1$/],
      ['POST', 'publish', 5, 400, /^the body: must be a JSON object, but is 5$/],
      ['POST', 'join', { addresses: 'a' }, 400, /^addresses: must be an array, but is "a"$/],
      ['GET', 'subscribe?topic=t&limit=many', undefined, 400, /^limit: must be a number$/],
      ['GET', 'keys?reveal=1', undefined, 400, /^reveal: must be one of "true", "false", but is "1"$/],
      ['POST', 'publish', { topic: '', payload: 'x' }, 400, /is 0 bytes/],
      ['POST', 'publish', { topic: 'x'.repeat(129) }, 400, /is 129 bytes, but must be 1 to 128/],
      ['POST', 'publish', { topic: 't', payload: 'x'.repeat(2 ** 24 + 1) }, 413, /exceeds the limit of 16777216/],
      ['GET', 'subscribe', undefined, 400, /topic/],
      ['GET', 'subscribe?topic=t&order=best', undefined, 400, /^order: /],
      ['GET', 'subscribe?topic=t&limit=0', undefined, 400, /^limit: /],
      ['GET', 'subscribe?topic=t&overflow=maybe', undefined, 400, /^overflow: /],
      ['POST', 'publish', { topic: 't', delivery: 'never' }, 400, /^delivery: /],
      ['GET', 'trace?id=x', undefined, 400, /invalid message id "x"/],
      ['GET', 'trace?id=0123456789ab-1&timeoutMs=1e9', undefined, 400, /^timeoutMs: /],
      ['GET', `subscribe?topic=${'x'.repeat(129)}`, undefined, 400, /is 129 bytes/],
      ['GET', 'store?key=x', undefined, 404, /key "x" not found in store "default"/],
      ['GET', 'store', undefined, 400, /^key: /],
      ['PUT', 'store', { key: '', payload: 'x' }, 400, /1 to 512 bytes/],
      ['PUT', 'store', { key: 'x', payload: 'x', ttlMs: 0 }, 400, /ttlMs is 0, but must be positive/],
      ['PUT', 'store', { key: 'x', payloadBase64: 'eA==', payload: 'x' }, 400, /not both/],
      ['PUT', 'store', { key: 'x', payloadBase64: 'eA=a' }, 400, /^payloadBase64: must be valid base64$/],
      ['PUT', 'store', { key: 'x', payload: 'x'.repeat(1_048_577) }, 413, /at most 1048576 are allowed/],
      ['GET', 'store/watch?since=-1', undefined, 400, /^since: /],
      ['GET', `store/entries?store=${'x'.repeat(129)}`, undefined, 400, /is 129 bytes/],
      ['POST', 'store/compare', { with: 'b' }, 404, /no other member is named "b"/],
      ['GET', '%zz', undefined, 400, /not a valid url/],
      ['GET', 'x'.repeat(20_000), undefined, 431, /Header overflow/],
      ['PUT', 'tags', { tags: { ['__proto__']: 'x' } }, 400, /reserved key "__proto__"/],
      ['POST', 'query', { name: 'x', relay: 300 }, 400, /relay is 300/],
      ['POST', 'query', { name: 'x', payload: 'y'.repeat(1024) }, 413, /the limit is 1024/],
      ['GET', 'nothing', undefined, 404, /no route for/],
      ['DELETE', 'members', undefined, 404, /no route for/],
    ]
    for (const [method, path, body, status, message] of cases) {
      const response = await call(agent, method, path, body)
      expect([path, response.status]).toEqual([path, status])
      const error = response.body['error'] as { message: string }
      expect(error.message).toMatch(message)
      expect(error.message).not.toMatch(/Invalid \w+: Expected/)
    }
  })

  it('rejects truncated, oversized and non-JSON bodies', async () => {
    const agent = await start()
    const post = (body: string, type = 'application/json'): Promise<number> =>
      fetchApi(agent, 'event', { method: 'POST', body, headers: { 'content-type': type } }).then(
        (response) => response.status,
      )
    expect(await post('{"name"')).toBe(400)
    expect(await post(JSON.stringify({ name: 'x'.repeat(200_000) }))).toBe(413)
    expect(await post('name=x', 'text/plain')).toBe(415)
    expect(await post('name=x', 'application/x-www-form-urlencoded')).toBe(415)
    expect((await call(agent, 'GET', 'members')).status).toBe(200)
  })

  it('rejects requests from web pages', async () => {
    const agent = await start()
    expect(await statusWithHeaders(agent, { host: 'rebound.example' })).toBe(403)
    expect(await statusWithHeaders(agent, { origin: 'https://page.example' })).toBe(403)
    expect(await statusWithHeaders(agent, { 'sec-fetch-site': 'cross-site' })).toBe(403)
    expect(await statusWithHeaders(agent, { 'sec-fetch-site': 'same-origin' })).toBe(200)
    expect(await statusWithHeaders(agent, { host: agent.httpAddress ?? '' })).toBe(200)
    expect(await statusWithHeaders(agent, { host: 'localhost:1' })).toBe(200)
    expect(await statusWithHeaders(agent, { host: '[::1]:1' })).toBe(200)
  })

  it('fails to start on a non-loopback address, a port in use, or a hostname', async () => {
    const agent = await start()
    await expect(start({ name: 'b', http: '0.0.0.0:0' })).rejects.toMatchObject({ code: 'ERR_INSECURE_BIND' })
    const http = agent.httpAddress ?? ''
    await expect(start({ name: 'b', http })).rejects.toMatchObject({ code: 'ERR_PORT_IN_USE' })
    await expect(start({ name: 'b', http: 'example.org:1' })).rejects.toMatchObject({ code: 'ERR_BAD_ADDRESS' })
  })

  it('can be disabled', async () => {
    const agent = await start({ http: false })
    expect(agent.httpAddress).toBeUndefined()
    expect(agent.info().http).toBe('off')
  })

  it('stops when the signal aborts', async () => {
    const abort = new AbortController()
    const agent = await start({ signal: abort.signal })
    abort.abort()
    await agent.closed
    await expect(call(agent, 'GET', 'members')).rejects.toThrow()
  })
})
