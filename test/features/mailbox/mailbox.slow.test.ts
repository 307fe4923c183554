import { type Mailbox, mailbox, type MailboxOptions } from 'hearsay-extras'
import type { VirtualNetworkOptions } from 'hearsay/testing'
import { describe, expect, it } from 'vitest'
import { dataNetwork, type DataNode } from '../../support/data-node.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

interface Server {
  readonly node: DataNode<readonly [ReturnType<typeof mailbox>]>
  readonly mail: Mailbox
}

/** Starts three servers with durable mailboxes. */
async function createCluster(
  options: MailboxOptions = {},
  network: VirtualNetworkOptions = {},
  offsets: number[] = [],
) {
  const net = dataNetwork({ seed: 1, ...network })
  const open = async (node: Server['node']): Promise<Server> => ({
    node,
    mail: await net.settle(node.mailbox('chat', { durable: '/mail', ...options })),
  })
  const others = (node?: object): string[] => net.nodes.filter((one) => one !== node).map(({ address }) => address)
  const add = async (clockOffsetMs = 0): Promise<Server> =>
    open(await net.createNode({ join: others(), clockOffsetMs, plugins: [mailbox()] }))
  const restart = async ({ node }: Server): Promise<Server> => open(await net.restart(node, { join: others(node) }))
  const a = await add(offsets[0])
  const b = await add(offsets[1])
  const c = await add(offsets[2])
  await net.advance(3000)
  /** Returns everything that an iterator yields within `ms`. */
  const collect = async <T>(iterator: AsyncIterableIterator<T>, ms = 2500): Promise<T[]> => {
    const items: T[] = []
    const done = (async () => {
      for await (const item of iterator) items.push(item)
    })()
    await net.advance(ms)
    await iterator.return?.()
    await done
    return items
  }
  const inbox = async ({ mail }: Server, ms?: number): Promise<string[]> =>
    (await collect(mail.receive('bob'), ms)).map(({ text }) => text)
  const isolate = ({ node }: Server): (() => void) =>
    net.partition(
      [node],
      net.nodes.filter((one) => one !== node),
    )
  const synced = (...servers: Server[]): Promise<number> =>
    net.until(() => new Set(servers.map(({ node }) => node.stores()[0]?.digest)).size === 1, 120_000, 100)
  return { net, a, b, c, add, restart, collect, inbox, isolate, synced }
}

describe('mailbox', () => {
  it.each([false, true])('delivers on any node until the acknowledgment (strict: %s)', async (strict) => {
    const { net, a, b, c, inbox } = await createCluster({}, { strict })
    await net.settle(Promise.all(['z', 'y', 'x'].map((id) => a.mail.send('bob', id, { id }))))
    await net.settle(a.mail.send('bo', 'for another recipient', { id: 'bz' }))
    expect(await inbox(b)).toEqual(['z', 'y', 'x'])
    await net.settle(c.mail.ack('bob', 'y', { replicas: 3 }))
    expect(await inbox(b)).toEqual(['z', 'x'])
    expect(['z', 'y', 'w'].map((id) => a.mail.status('bob', id))).toEqual(['pending', 'acknowledged', undefined])
    expect(a.mail.size).toBe(3)
  })

  it('cannot lose a message to an early discard, or to an acknowledgment of an id that was not sent', async () => {
    const { net, a, b, inbox } = await createCluster()
    await expect(net.settle(b.mail.ack('bob', '1', { timeoutMs: 1000 }))).rejects.toThrow('nothing was acknowledged')
    await net.settle(a.mail.send('bob', 'hello', { id: '1', replicas: 3 }))
    await expect(net.settle(b.mail.discard('bob', '1'))).rejects.toThrow('has not expired')
    expect(await inbox(b)).toEqual(['hello'])
  })

  it('says what was aborted when an acknowledgment stops waiting for its message', async () => {
    const { net, b } = await createCluster()
    const controller = new AbortController()
    const acknowledged = b.mail.ack('bob', '1', { signal: controller.signal }).catch((error: unknown) => error)
    await net.advance(100)
    controller.abort('shutdown')
    const expected = { code: 'ERR_ABORTED', message: 'the acknowledgment was aborted', cause: 'shutdown' }
    expect(await net.settle(acknowledged)).toMatchObject(expected)
  })

  it('keeps a new message with a forgotten id when another partition discards the old one', async () => {
    const { net, a, b, c, isolate, synced } = await createCluster({ replicas: 1, ttlMs: 5000, dedupeMs: 60_000 })
    await net.settle(a.mail.send('bob', 'old', { id: '1', replicas: 3 }))
    const heal = isolate(c)
    await net.settle(a.mail.ack('bob', '1', { replicas: 2 }))
    await net.advance(70_000)
    expect(await net.settle(a.mail.send('bob', 'new', { id: '1' }))).toMatchObject({ isDuplicate: false })
    await net.settle(c.mail.discard('bob', '1'))
    heal()
    await synced(a, b, c)
    expect([a, b, c].map(({ mail }) => mail.size)).toEqual([1, 1, 1])
  })

  it('yields a message to an open iterator after a fast clock is corrected', async () => {
    const { net, a, b, inbox } = await createCluster({ ttlMs: 20_000 }, {}, [0, 30_000])
    await net.settle(a.mail.send('bob', 'hi', { replicas: 3 }))
    net.setTimeout(() => net.jumpClock(b.node, -30_000), 500)
    expect(await inbox(b)).toEqual(['hi'])
  })

  it('acknowledges a message that reaches the node after the call', async () => {
    const { net, a, c, isolate } = await createCluster()
    const heal = isolate(c)
    await net.settle(a.mail.send('bob', 'hello', { id: '1' }))
    const acknowledged = c.mail.ack('bob', '1', { replicas: 3 })
    await net.advance(500)
    heal()
    await net.settle(acknowledged)
    expect(a.mail.status('bob', '1')).toBe('acknowledged')
  })

  it('yields a new message once, and skips one that was acknowledged while the consumer was busy', async () => {
    const { net, a, b, collect } = await createCluster()
    const messages = b.mail.receive('bob')
    const first = messages.next()
    for (const id of ['1', '2', '3']) await net.settle(a.mail.send('bob', id, { id, replicas: 3 }))
    expect((await first).value).toMatchObject({ to: 'bob', id: '1', payload: new Uint8Array([49]) })
    expect(await net.settle(a.mail.send('bob', 'other', { id: '1' }))).toEqual({ id: '1', isDuplicate: true })
    await net.settle(a.mail.ack('bob', '2', { replicas: 3 }))
    expect((await collect(messages)).map(({ id }) => id)).toEqual(['3'])
  })

  it('does not accept a message, or its retry, without the replicas', async () => {
    const { net, a, b, inbox, isolate } = await createCluster()
    const heal = isolate(a)
    const send = (timeoutMs: number) => net.settle(a.mail.send('bob', 'hi', { id: '1', timeoutMs }))
    await expect(send(500)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
    await expect(send(500)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
    heal()
    await send(30_000)
    net.cutPower(a.node)
    expect(await inbox(b, 10_000)).toEqual(['hi'])
  })

  it('merges retries on both sides of a partition', async () => {
    const { net, a, b, c, inbox, isolate, synced } = await createCluster()
    const heal = isolate(a)
    for (const { mail } of [a, b]) await net.settle(mail.send('bob', 'hi', { id: '1', replicas: 1 }))
    heal()
    await synced(a, b, c)
    expect(await inbox(c)).toEqual(['hi'])
  })

  it('never brings back an acknowledged message that is retried later on an isolated node', async () => {
    const { net, a, b, c, collect, inbox, isolate, synced } = await createCluster()
    const heal = isolate(a)
    await net.settle(b.mail.send('bob', 'hi', { id: '1' }))
    await net.settle(c.mail.ack('bob', '1'))
    expect((await net.settle(b.mail.send('bob', 'hi', { id: '1' }))).isDuplicate).toBe(true)
    await net.settle(a.mail.send('bob', 'hi', { id: '1', replicas: 1 }))
    heal()
    await synced(a, b, c)
    expect(await inbox(a)).toEqual([])
    await net.fastForward(9 * DAY_MS)
    expect(await collect(a.mail.expired())).toEqual([])
    expect([a.mail.status('bob', '1'), a.node.stores()[0]?.size]).toEqual([undefined, 0])
  })

  it('reports an expired message until it is discarded, even if all nodes were down at its expiry', async () => {
    const { net, a, b, c, restart, collect, inbox } = await createCluster({ ttlMs: HOUR_MS })
    await net.settle(a.mail.send('bob', 'hi', { id: '1' }))
    expect(await collect(b.mail.expired())).toEqual([])
    for (const { node } of [a, b, c]) net.cutPower(node)
    await net.fastForward(100 * DAY_MS)
    const x = await restart(a)
    const y = await restart(b)
    expect(await inbox(y, 10_000)).toEqual([])
    for (const { mail } of [x, y])
      expect(await collect(mail.expired())).toMatchObject([{ to: 'bob', id: '1', text: 'hi', reason: 'ttl' }])
    expect(y.node.findings().map(({ code }) => code)).toContain('ERR_MAILBOX_EXPIRED')
    await net.settle(x.mail.discard('bob', '1'))
    expect((await net.settle(y.mail.send('bob', 'hi', { id: '1' }))).isDuplicate).toBe(true)
    expect([await collect(y.mail.expired()), y.mail.status('bob', '1'), y.mail.size]).toEqual([[], 'expired', 0])
    expect(y.node.findings().map(({ code }) => code)).not.toContain('ERR_MAILBOX_EXPIRED')
  })

  it('lets an acknowledgment prevail over a concurrent or later discard', async () => {
    const { net, a, b, c, isolate, synced } = await createCluster({ replicas: 1 })
    await net.settle(a.mail.send('bob', 'hi', { id: '1', replicas: 3, ttlMs: 100 }))
    const heal = isolate(a)
    await net.settle(a.mail.ack('bob', '1'))
    await net.advance(100)
    await net.settle(b.mail.discard('bob', '1'))
    heal()
    await synced(a, b, c)
    await net.settle(c.mail.discard('bob', '1'))
    expect(c.mail.status('bob', '1')).toBe('acknowledged')
  })

  it.each([0, 20, 100])(
    'does not deliver acknowledged messages from a node that was away for %i days',
    async (days) => {
      const { net, a, b, restart, collect, inbox } = await createCluster()
      await net.settle(a.mail.send('bob', 'old', { id: '1', replicas: 3 }))
      await net.advance(70_000)
      net.cutPower(a.node)
      await net.settle(b.mail.ack('bob', '1'))
      for (const ms of [0, days * DAY_MS]) await net.fastForward(ms).then(() => net.advance(70_000))
      await net.settle(b.mail.send('bob', 'new'))
      const back = await restart(a)
      expect(await inbox(back, 10_000)).toEqual(['new'])
      const reports = await collect(back.mail.expired())
      expect(reports).toMatchObject(days > 31 ? [{ id: '1', reason: 'quarantine' }] : [])
      await net.settle(back.mail.discard('bob', '1'))
      expect([await collect(back.mail.expired()), back.node.stores()[0]?.quarantined]).toEqual([[], 0])
    },
  )

  it.each(['leave', 'power cut'])('keeps messages and ids in memory while each node is replaced (%s)', async (how) => {
    const { net, a, b, c, add, inbox } = await createCluster({ durable: undefined })
    for (const id of ['1', '2']) await net.settle(a.mail.send('bob', id, { id }))
    await net.settle(a.mail.ack('bob', '1'))
    let last = a
    for (const { node } of [a, b, c]) {
      last = await add()
      await net.settle(last.mail.ready())
      if (how === 'leave') expect((await net.settle(node.leave())).unconfirmed).toEqual([])
      else net.cutPower(node)
    }
    expect((await net.settle(last.mail.send('bob', '1', { id: '1' }))).isDuplicate).toBe(true)
    expect(await inbox(last, 15_000)).toEqual(['2']) // its sync may first try the peers that have lost power
  })

  it('keeps the order of messages that are sent through nodes with different clocks', async () => {
    const { net, a, b, c, inbox } = await createCluster({ replicas: 3 }, {}, [HOUR_MS, 0, -HOUR_MS])
    for (const [i, { mail }] of [a, b, c].entries()) await net.settle(mail.send('bob', `${i}`))
    expect(await inbox(b)).toEqual(['0', '1', '2'])
  })

  it.each([400, -400])('loses nothing if one clock is wrong by %i days', async (days) => {
    const { net, a, b, c, collect, inbox } = await createCluster({}, {}, [days * DAY_MS])
    await net.settle(a.mail.send('bob', 'a'))
    await net.settle(b.mail.send('bob', 'b'))
    await net.advance(70_000)
    for (const server of [a, b, c]) {
      const reported = (await collect(server.mail.expired())).map(({ text }) => text)
      expect([...reported, ...(await inbox(server))].sort()).toEqual(['a', 'b'])
    }
  })

  it('refuses messages over the limits, and still accepts retries and acknowledgments', async () => {
    const { net, a } = await createCluster({ maxMessages: 2, maxMessageBytes: 4, ttlMs: 9000, store: { maxKeys: 3 } })
    const send = (to: string, id: string, payload = '', ttlMs?: number): Promise<string> =>
      a.mail.send(to, payload, { id, ttlMs }).then(
        () => 'ok',
        ({ code }: { code: string }) => code,
      )
    const calls = [
      send('bob', '0', 'large'),
      send('bob', '0', '', 9001),
      ...['1', '2', '3', '1'].map((id) => send('bob', id)),
    ]
    expect(await net.settle(Promise.all([...calls, send('eve', '1'), send('eve', '2')]))).toEqual([
      ...['ERR_TOO_LARGE', 'ERR_BAD_OPTION', 'ok', 'ok', 'ERR_STORE_FULL', 'ok', 'ok', 'ERR_STORE_FULL'],
    ])
    await net.settle(a.mail.ack('bob', '1'))
    expect(a.mail.size).toBe(2)
  })

  it('carries the largest message with the longest names', async () => {
    const { net, a, b } = await createCluster({ maxMessageBytes: 1_048_576 })
    const name = 'é'.repeat(64)
    await net.settle(a.mail.send(name, new Uint8Array(1_048_576), { id: name }))
    expect((await net.settle(b.mail.receive(name).next())).value.payload).toHaveLength(1_048_576)
  })

  it('skips a record that is not a message, with a warning', async () => {
    const { net, a, b, inbox } = await createCluster()
    const codes: string[] = []
    b.node.on('warning', ({ code }) => codes.push(code))
    await net.settle(a.mail.send('bob', 'hi'))
    const other = await net.createNode({ join: a.node.address })
    await (await other.store('mailbox:chat')).set('key', 'garbage')
    expect(await inbox(b, 10_000)).toEqual(['hi'])
    expect(codes).toContain('ERR_UNDECODABLE')
  })

  it('ends iterators on abort and on close, also before it is ready', async () => {
    const { net, a, b } = await createCluster()
    const lonely = await net.createNode({ join: '10.9.9.9:7946', plugins: [mailbox()] })
    const unready = await lonely.mailbox('chat')
    const controller = new AbortController()
    const aborted = [a.mail, unready].map((mail) => mail.receive('bob', { signal: controller.signal }))
    const waiting = [...aborted, a.mail.receive('bob'), b.mail.expired(), unready.expired()].map((one) => one.next())
    await net.advance(100)
    controller.abort()
    await net.settle(Promise.all(waiting.slice(0, 2)))
    await net.settle(Promise.all([a.mail.close(), b.node.close(), lonely.close()]))
    expect((await Promise.all([...waiting, a.mail.receive('bob').next()])).every(({ done }) => done)).toBe(true)
    await expect(a.mail.send('bob', 'hi')).rejects.toMatchObject({ code: 'ERR_CLOSED' })
  })
})

it.for([
  [undefined, 'pending'],
  [false, undefined],
] as const)('with durable: %s, a message in a data directory is %s after a power cut', async ([durable, status]) => {
  const net = dataNetwork({ seed: 1 })
  const node = await net.createNode({ dataDir: '/data', plugins: [mailbox()] })
  const mail = await net.settle(node.mailbox('chat', { durable, replicas: 1 }))
  await net.settle(mail.send('bob', 'hello', { id: 'first' }))
  net.cutPower(node)
  const reopened = await net.settle((await net.restart(node)).mailbox('chat', { durable, replicas: 1 }))
  expect(reopened.status('bob', 'first')).toBe(status)
})
