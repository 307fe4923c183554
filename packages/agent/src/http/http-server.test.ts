import { request as httpRequest } from 'node:http'
import { afterEach, describe, expect, it } from 'vitest'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { jsonLines } from '../cli/json-lines.ts'
import { type Agent, type AgentOptions, createAgent } from '../agent.ts'
import type { EventLine, TopicLine } from './shapes.ts'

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

interface Answer {
  readonly status: number
  readonly body: Readonly<Record<string, unknown>>
}

async function ask(agent: Agent, method: string, path: string, body?: unknown): Promise<Answer> {
  const headers = { 'content-type': 'application/json' }
  const answer = await fetch(`http://${agent.httpAddress}/v1/hearsay/${path}`, {
    method,
    ...(body === undefined ? {} : { headers, body: JSON.stringify(body) }),
  })
  return { status: answer.status, body: (await answer.json()) as Answer['body'] }
}

async function subscribe(agent: Agent, query: string): Promise<AsyncGenerator> {
  const answer = await fetch(`http://${agent.httpAddress}/v1/hearsay/subscribe?${query}`)
  return jsonLines(answer.body ?? [])
}

/** Headers that fetch does not let us set. */
function askWith(agent: Agent, headers: Record<string, string>): Promise<number> {
  const [host, port] = (agent.httpAddress ?? '').split(':')
  return new Promise((resolve, reject) => {
    httpRequest({ host, port, path: '/v1/hearsay/members', headers }, (answer) => {
      answer.resume()
      resolve(answer.statusCode ?? 0)
    })
      .on('error', reject)
      .end()
  })
}

describe('the agent over HTTP', () => {
  it('tells its members, what it is, and how it does', async () => {
    const agent = await start({ tags: { role: 'web' } })
    const members = await ask(agent, 'GET', 'members')
    expect(members.body).toMatchObject({ schema: 1, members: [{ name: 'a', status: 'alive', tags: { role: 'web' } }] })
    const info = await ask(agent, 'GET', 'info')
    expect(info.body).toMatchObject({ name: 'a', profile: 'lan', encrypted: false, label: null, pid: process.pid })
    expect((await ask(agent, 'GET', 'stats')).body).toMatchObject({ schema: 1, liveMembers: 1, dropped: {} })
    expect(info.body['stats']).toMatchObject({ streamsAccepted: 0, streamsRefused: 0 })
    expect((await ask(agent, 'GET', 'health/live')).status).toBe(200)
    expect((await ask(agent, 'GET', 'health/ready')).body).toEqual({ schema: 1, ready: true })
  })

  it('is not ready before a seed has answered', async () => {
    const agent = await start({ join: '127.0.0.1:1' })
    const reason = 'no member that it is to join has answered yet'
    expect(await ask(agent, 'GET', 'health/ready')).toEqual({ status: 503, body: { schema: 1, ready: false, reason } })
  })

  it('joins, sets tags, fires events and leaves', async () => {
    const a = await start()
    const b = await start({ name: 'b' })
    const joined = await ask(b, 'POST', 'join', { addresses: [a.node.address, '127.0.0.1:1'] })
    expect(joined.body).toMatchObject({ joined: [a.node.address], failed: [{ address: '127.0.0.1:1' }] })
    const heard = new Promise((resolve) => a.node.once('event', resolve))
    const fired = await ask(b, 'POST', 'event', { name: 'deploy', payload: 'v1' })
    expect(fired.body).toMatchObject({ ltime: 1, recipients: 1 })
    expect(await heard).toMatchObject({ name: 'deploy' })
    expect((await ask(b, 'PUT', 'tags', { tags: { x: '1' } })).body).toEqual({ schema: 1, tags: { x: '1' } })
    expect((await ask(b, 'POST', 'leave', {})).body).toEqual({ schema: 1, left: true })
    await b.ended
    await waitUntil('a sees b left', () => a.node.member('b')?.status === 'left')
  })

  it('changes single tags, and removes members that have failed', async () => {
    const a = await start({ tags: { role: 'web', zone: 'x' } })
    const b = await start({ name: 'b', join: a.node.address })
    await waitUntil('a sees b', () => a.node.member('b')?.status === 'alive')
    const changed = { schema: 1, tags: { role: 'db' } }
    expect((await ask(a, 'PATCH', 'tags', { set: { role: 'db' }, delete: ['zone', 'none'] })).body).toEqual(changed)
    expect((await ask(a, 'GET', 'tags')).body).toEqual(changed)
    const codes = await Promise.all(
      ['nobody', 'b', 'a'].map(async (name) => {
        const { status, body } = await ask(a, 'POST', 'remove', { name })
        return [status, (body['error'] as { code: string }).code]
      }),
    )
    expect(codes).toEqual([
      [404, 'ERR_NO_SUCH_MEMBER'],
      [409, 'ERR_MEMBER_ALIVE'],
      [400, 'ERR_BAD_OPTION'],
    ])
    await b.leave()
    await waitUntil('b has left', () => a.node.member('b')?.status === 'left')
    expect((await ask(a, 'POST', 'remove', { name: 'b', prune: true })).body).toEqual({ schema: 1, removed: true })
    expect(a.node.member('b')).toBeUndefined()
  })

  it('streams events one JSON object a line, payloads as base64 and as text', async () => {
    const agent = await start()
    const abort = new AbortController()
    const answer = await fetch(`http://${agent.httpAddress}/v1/hearsay/events?types=event`, { signal: abort.signal })
    agent.node.sendEvent('text', 'grüß')
    agent.node.sendEvent('bytes', Uint8Array.of(255, 0))
    let text = ''
    for await (const chunk of answer.body ?? []) {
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

  it('tells of queries, and answers them for programs that ask over HTTP', async () => {
    const agent = await start()
    const told = await fetch(`http://${agent.httpAddress}/v1/hearsay/events?types=query`)
    const query = agent.node.query('version', 'v?')
    const { value } = await jsonLines(told.body ?? []).next()
    const { id } = (value as Extract<EventLine, { type: 'query' }>).query
    expect(value).toMatchObject({ type: 'query', query: { name: 'version', from: 'a', text: 'v?' } })
    expect(await ask(agent, 'POST', 'respond', { id: '1-1' })).toMatchObject({ status: 404 })
    const answer = { id, payload: '1.4.2' }
    expect(await ask(agent, 'POST', 'respond', answer)).toEqual({ status: 200, body: { schema: 1, responded: true } })
    expect(await ask(agent, 'POST', 'respond', answer)).toMatchObject({
      status: 409,
      body: { error: { code: 'ERR_ANSWERED' } },
    })
    expect((await query.summary).responded).toEqual(['a'])
    await agent.close()
  })

  it('publishes on a topic, and streams it one JSON object a line', async () => {
    const agent = await start()
    const stream = await subscribe(agent, 'topic=orders&order=none')
    const first = await ask(agent, 'POST', 'publish', { topic: 'orders', payload: 'one' })
    expect(first).toMatchObject({ status: 200, body: { schema: 1, sequence: 1, sentTo: 0 } })
    await ask(agent, 'POST', 'publish', { topic: 'other', payload: 'not for us' })
    await ask(agent, 'POST', 'publish', { topic: 'orders', payloadBase64: '/wA=' })
    const lines = [await stream.next(), await stream.next()].map(({ value }) => value as TopicLine)
    const message = { from: 'a', hops: 0 }
    expect(lines).toMatchObject([
      { type: 'message', message: { ...message, id: first.body['id'], sequence: 1, payload: 'b25l', text: 'one' } },
      { type: 'message', message: { ...message, sequence: 2, payload: '/wA=', text: null } },
    ])
    await agent.close()
  })

  it('tells a reader that is too slow for a topic how many messages it has missed', async () => {
    const agent = await start()
    const stream = await subscribe(agent, 'topic=flood&limit=10')
    const topic = agent.node.topic('flood')
    const published = 1000 // more than what the system keeps for a connection
    for (let i = 0; i < published; i++) void topic.publish(new Uint8Array(20_000))
    let [seen, missed] = [0, 0]
    while (seen + missed < published) {
      const line = (await stream.next()).value as TopicLine
      if (line.type === 'message') seen++
      else missed += line.gap.missed
    }
    expect(seen + missed).toBe(published)
    expect(missed).toBeGreaterThan(0)
    await agent.close()
  })

  it('lets a reader that blocks lose nothing, however slow it is', async () => {
    const agent = await start()
    const stream = await subscribe(agent, 'topic=flood&limit=10&slow=block')
    const topic = agent.node.topic('flood')
    const published = 100
    for (let i = 0; i < published; i++) void topic.publish(new Uint8Array(20_000))
    expect(agent.node.stats().broadcasts?.blocked).toBeGreaterThan(published - 20)
    for (let i = 1; i <= published; i++) {
      expect((await stream.next()).value).toMatchObject({ type: 'message', message: { sequence: i } })
    }
    await agent.close()
  })

  it('answers what it cannot do with a code, a message and a status', async () => {
    const agent = await start()
    const cases: [string, string, unknown, number, RegExp][] = [
      ['POST', 'join', {}, 400, /addresses/],
      ['POST', 'join', { addresses: [] }, 400, /addresses/],
      ['POST', 'join', { addresses: ['a b'] }, 400, /"a b" is not an address/],
      ['POST', 'event', { name: 'x', payload: 'y', extra: 1 }, 400, /extra/],
      ['POST', 'event', { name: '' }, 400, /name/],
      ['POST', 'event', { name: 'x', payloadBase64: '?' }, 400, /^payloadBase64: it is not base64$/],
      ['POST', 'event', { name: 'x', payload: 'a', payloadBase64: 'YQ==' }, 400, /not both/],
      ['POST', 'join', { addresses: Array.from({ length: 257 }, () => '10.0.0.1') }, 400, /addresses: /],
      ['POST', 'join', { addresses: ['x'.repeat(513)] }, 400, /addresses\.0: /],
      ['PUT', 'tags', undefined, 400, /tags/],
      ['POST', 'event', { name: 'x'.repeat(600) }, 413, /takes 600 bytes, the limit is 512/],
      ['PUT', 'tags', { tags: { a: 'x'.repeat(600) } }, 413, /the limit is 512/],
      ['PUT', 'tags', { tags: { a: 1 } }, 400, /tags\.a/],
      ['GET', 'events?types=jion', undefined, 400, /"jion" is not one of/],
      ['POST', 'publish', { payload: 'x' }, 400, /topic/],
      ['POST', 'publish', { topic: '', payload: 'x' }, 400, /takes 0 bytes/],
      ['POST', 'publish', { topic: 'x'.repeat(129) }, 400, /takes 129 bytes, but must take 1 to 128/],
      ['POST', 'publish', { topic: 't', payload: 'x'.repeat(61_441) }, 413, /over the limit of 61440/],
      ['GET', 'subscribe', undefined, 400, /topic/],
      ['GET', 'subscribe?topic=t&order=best', undefined, 400, /^order: /],
      ['GET', 'subscribe?topic=t&limit=0', undefined, 400, /^limit: /],
      ['GET', 'subscribe?topic=t&slow=maybe', undefined, 400, /^slow: /],
      ['POST', 'publish', { topic: 't', delivery: 'never' }, 400, /^delivery: /],
      ['GET', 'trace?id=x', undefined, 400, /"x" is no message's id/],
      ['GET', 'trace?id=0123456789ab-1&timeoutMs=1e9', undefined, 400, /^timeoutMs: /],
      ['GET', `subscribe?topic=${'x'.repeat(129)}`, undefined, 400, /takes 129 bytes/],
      ['GET', 'store?key=x', undefined, 404, /store "default" has no key "x" here/],
      ['GET', 'store', undefined, 400, /^key: /],
      ['PUT', 'store', { key: '', payload: 'x' }, 400, /1 to 512 bytes/],
      ['PUT', 'store', { key: 'x', payload: 'x', ttlMs: 0 }, 400, /no value is there for 0 ms/],
      ['PUT', 'store', { key: 'x', payloadBase64: 'eA==', payload: 'x' }, 400, /not both/],
      ['PUT', 'store', { key: 'x', payloadBase64: 'eA=a' }, 400, /^payloadBase64: it is not base64$/],
      ['PUT', 'store', { key: 'x', payload: 'x'.repeat(1_048_577) }, 413, /at most 1048576 are allowed/],
      ['GET', 'store/watch?since=-1', undefined, 400, /^since: /],
      ['GET', `store/entries?store=${'x'.repeat(129)}`, undefined, 400, /takes 129 bytes/],
      ['POST', 'store/compare', { with: 'b' }, 400, /no other member is called "b"/],
      ['POST', 'query', { name: 'x', relay: 300 }, 400, /relay is 300/],
      ['POST', 'query', { name: 'x', payload: 'y'.repeat(1024) }, 413, /the limit is 1024/],
      ['GET', 'nothing', undefined, 404, /nothing is served/],
      ['DELETE', 'members', undefined, 404, /nothing is served/],
    ]
    for (const [method, path, body, status, message] of cases) {
      const answer = await ask(agent, method, path, body)
      expect([path, answer.status]).toEqual([path, status])
      expect((answer.body['error'] as { message: string }).message).toMatch(message)
    }
  })

  it('takes no body that is torn, too long or no JSON', async () => {
    const agent = await start()
    const url = `http://${agent.httpAddress}/v1/hearsay/event`
    const post = (body: string, type = 'application/json'): Promise<number> =>
      fetch(url, { method: 'POST', body, headers: { 'content-type': type } }).then((answer) => answer.status)
    expect(await post('{"name"')).toBe(400)
    expect(await post(JSON.stringify({ name: 'x'.repeat(200_000) }))).toBe(413)
    expect(await post('name=x', 'text/plain')).toBe(415)
    expect(await post('name=x', 'application/x-www-form-urlencoded')).toBe(415)
    expect((await ask(agent, 'GET', 'members')).status).toBe(200)
  })

  it('does not speak to web pages', async () => {
    const agent = await start()
    expect(await askWith(agent, { host: 'rebound.example' })).toBe(403)
    expect(await askWith(agent, { origin: 'https://page.example' })).toBe(403)
    expect(await askWith(agent, { 'sec-fetch-site': 'cross-site' })).toBe(403)
    expect(await askWith(agent, { 'sec-fetch-site': 'same-origin' })).toBe(200)
    expect(await askWith(agent, { host: agent.httpAddress ?? '' })).toBe(200)
    expect(await askWith(agent, { host: 'localhost:1' })).toBe(200)
    expect(await askWith(agent, { host: '[::1]:1' })).toBe(200)
  })

  it('does not begin where others could reach it, or where somebody listens', async () => {
    const agent = await start()
    await expect(start({ name: 'b', http: '0.0.0.0:0' })).rejects.toMatchObject({ code: 'ERR_INSECURE_BIND' })
    const http = agent.httpAddress ?? ''
    await expect(start({ name: 'b', http })).rejects.toMatchObject({ code: 'ERR_PORT_IN_USE' })
    await expect(start({ name: 'b', http: 'example.org:1' })).rejects.toMatchObject({ code: 'ERR_BAD_ADDRESS' })
  })

  it('may have no HTTP at all', async () => {
    const agent = await start({ http: false })
    expect(agent.httpAddress).toBeUndefined()
    expect(agent.info().http).toBe('off')
  })

  it('ends when told by a signal', async () => {
    const abort = new AbortController()
    const agent = await start({ signal: abort.signal })
    abort.abort()
    await agent.ended
    await expect(ask(agent, 'GET', 'members')).rejects.toThrow()
  })
})
