import { describe, expect, it } from 'vitest'
import { createJoinedCluster } from '../../../../../test/support/virtual-cluster.ts'
import { MAX_PAYLOAD_BYTES } from './protocol/messages.ts'
import type { TopicGap, TopicMessage } from './topic-api.ts'
import { dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'
import { virtualNetwork } from '../../testing/index.ts'

function text(message: TopicMessage): string {
  return message.text
}

describe('node.broadcast', () => {
  it('reaches every node once, including the publisher', async () => {
    const net = dataNetwork({ seed: 2, loss: 0.1 })
    const nodes = await createJoinedCluster(net, 12)
    const received: string[] = []
    for (const node of nodes)
      node.on('broadcast', (message) => received.push(`${node.name} ${message.from} ${text(message)}`))
    await net.settle(nodes[3]?.broadcast('hello') as Promise<unknown>)
    await net.advance(3000)
    expect(received.toSorted()).toEqual(nodes.map(({ name }) => `${name} n3 hello`).toSorted())
    expect(await nodes[3]?.broadcast('again')).toMatchObject({ sentTo: 11 })
  })

  it('rejects a payload that is neither text nor bytes, like every other way to send, and keeps working', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as [DataNode, DataNode]
    const invalid = { id: 1 } as unknown as string
    const error = { code: 'ERR_BAD_OPTION', message: expect.stringContaining('JSON.stringify') as string }
    await expect(a.broadcast(invalid)).rejects.toMatchObject(error)
    await expect(a.topic('orders').publish(invalid)).rejects.toMatchObject(error)
    expect(() => a.sendEvent('deploy', invalid)).toThrow('JSON.stringify')
    expect(() => a.query('load', invalid)).toThrow('JSON.stringify')
    const received: string[] = []
    b.on('broadcast', (message) => received.push(text(message)))
    await net.settle(a.broadcast('next'))
    await net.until(() => received.includes('next'), 1000)
  })

  it('appears in the event stream with its id', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as [DataNode, DataNode]
    const events = b.events({ types: ['broadcast'] })
    const { id } = await net.settle(a.broadcast(Uint8Array.of(1, 2)))
    const { value } = await net.settle(events.next())
    expect(value).toMatchObject({
      type: 'broadcast',
      message: { id, from: 'n0', payload: Uint8Array.of(1, 2), hops: 1 },
    })
  })

  it('rejects an oversized payload, a node without broadcasts and a closed node', async () => {
    const net = dataNetwork()
    const node = await net.createNode({ name: 'x' })
    await expect(node.broadcast(new Uint8Array(MAX_PAYLOAD_BYTES + 1))).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
    await expect(node.broadcast(new Uint8Array(MAX_PAYLOAD_BYTES))).resolves.toMatchObject({ sentTo: 0 })
    await node.close()
    await expect(node.broadcast('x')).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    const bystander = await virtualNetwork().createNode({ name: 'y', broadcasts: false })
    await expect(bystander.broadcast('x')).rejects.toMatchObject({ code: 'ERR_UNSUPPORTED' })
    expect(bystander.protocols().map(({ name }) => name)).not.toContain('overlay') // it would take up neighbor slots
    await expect(net.createNode({ broadcasts: { retentionMs: -1 } })).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })

  it('works in the memberlist dialect', async () => {
    const net = dataNetwork()
    const a = await net.createNode({ name: 'a', dialect: 'memberlist', broadcasts: true })
    const b = await net.createNode({ name: 'b', dialect: 'memberlist', broadcasts: true, join: 'a' })
    const received: string[] = []
    b.on('broadcast', (message) => received.push(text(message)))
    await net.settle(a.topic('t').ready())
    await a.broadcast('hello')
    await net.until(() => received.length > 0)
    expect(received).toEqual(['hello'])
  })

  it('skips members that have broadcasts disabled', async () => {
    const net = dataNetwork()
    const nodes = [await net.createNode({ name: 'n0' })]
    for (let i = 1; i < 6; i++) nodes.push(await net.createNode({ name: `n${i}`, join: 'n0', broadcasts: i % 2 === 0 }))
    const received: string[] = []
    for (const node of nodes) node.on('broadcast', () => received.push(node.name))
    await net.settle(nodes[0]?.topic('t').ready({ minPeers: 2 }) as Promise<void>)
    await nodes[0]?.broadcast('x')
    await net.advance(2000)
    expect(received.toSorted()).toEqual(['n0', 'n2', 'n4'])
    expect(nodes.map((node) => node.stats().broadcasts?.peers)).toEqual([2, undefined, 2, undefined, 2, undefined])
  })
})

describe('Topic', () => {
  it('delivers in per-publisher order despite packet loss and a partition', async () => {
    const net = dataNetwork({ seed: 4, loss: 0.2 })
    const nodes = await createJoinedCluster(net, 8)
    const received = nodes.map((node) => {
      const texts: string[] = []
      node.topic('orders').on('message', (message) => texts.push(`${message.from} ${text(message)}`))
      return texts
    })
    const topics = nodes.map((node) => node.topic('orders'))
    const heal = net.partition(nodes.slice(0, 4), nodes.slice(4))
    for (let i = 0; i < 20; i++) {
      for (const [n, topic] of topics.entries()) if (n % 3 === 0) await topic.publish(`${i}`)
      await net.advance(50)
    }
    await net.advance(15_000)
    heal()
    const isComplete = (): boolean => received.every((texts) => texts.length === 60)
    await net.until(isComplete, 60_000)
    for (const texts of received) {
      for (const from of ['n0', 'n3', 'n6']) {
        const own = texts.filter((line) => line.startsWith(`${from} `))
        expect(own).toEqual(Array.from({ length: 20 }, (_, i) => `${from} ${i}`))
      }
    }
  })

  it('ends its iterators when the topic closes, the signal aborts or the node closes', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as [DataNode, DataNode]
    const texts: string[] = []
    const topic = b.topic('t')
    const reading = (async () => {
      for await (const message of topic) texts.push(text(message))
    })()
    await a.topic('t').publish('one')
    await a.topic('other').publish('not for us')
    await a.topic('t').publish('two')
    await net.advance(500)
    void topic.close()
    await net.settle(reading)
    expect(texts).toEqual(['one', 'two'])
    const abort = new AbortController()
    const ended = [b.topic('t', { signal: abort.signal }).messages().next(), b.topic('t').messages().next()]
    abort.abort()
    await net.settle(b.close())
    expect(await Promise.all(ended)).toEqual([
      { done: true, value: undefined },
      { done: true, value: undefined },
    ])
    expect(() => b.topic('t')).toThrow('closed')
    expect(() => a.topic('')).toThrow('is 0 bytes')
    expect(() => a.topic('x'.repeat(129))).toThrow('is 129 bytes')
    expect(() => a.topic('t', { order: 'best' as 'none' })).toThrow('none, sender, causal')
    expect(() => a.topic('t', { signal: AbortSignal.abort() })).toThrow('aborted')
  })

  it('delivers a message that was published before the subscriber joined', async () => {
    const net = dataNetwork()
    const a = await net.createNode({ name: 'n0' })
    const b = await net.createNode({ name: 'n1' })
    const received: string[] = []
    b.topic('t').on('message', (message) => received.push(text(message)))
    expect(await a.topic('t').publish('early')).toMatchObject({ sentTo: 0 })
    await net.settle(b.join('n0'))
    await net.settle(b.topic('t').ready())
    await a.topic('t').publish('late')
    await net.advance(1000)
    expect(received).toEqual(['early', 'late'])
  })

  it('rejects a publish after it is closed, without affecting other handles', async () => {
    const node = await dataNetwork().createNode()
    const closed = node.topic('t')
    const open = node.topic('t')
    void closed.close()
    await expect(closed.publish('x')).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    await expect(open.publish('x')).resolves.toMatchObject({ sequence: 1 })
  })

  it('assigns message ids that are unique across topics', async () => {
    const net = dataNetwork()
    const node = await net.createNode({ name: 'x' })
    const ids = [await node.topic('a').publish('1'), await node.topic('b').publish('1'), await node.broadcast('1')]
    expect(new Set(ids.map(({ id }) => id)).size).toBe(3)
  })

  it('does not retain, recover or wait for best-effort messages', async () => {
    const net = dataNetwork()
    const [a, b, c] = (await createJoinedCluster(net, 3)) as [DataNode, DataNode, DataNode]
    const received = [a, b, c].map((node) => {
      const lines: string[] = []
      const topic = node.topic('prices', { order: 'causal' })
      topic.on('message', (message) => lines.push(`${text(message)} ${message.sequence}`))
      topic.on('gap', () => lines.push('gap'))
      return lines
    })
    const prices = a.topic('prices', { delivery: 'best-effort', includeOwn: false })
    prices.on('message', ({ from }) => expect(from).not.toBe('n0'))
    const heal = net.partition([a, b], [c])
    await prices.publish('one')
    await net.advance(20_000)
    heal()
    await net.until(() => [a, b, c].every((node) => node.stats().broadcasts?.peers === 2))
    await net.advance(100) // the publisher learns of the subscription again
    const { id } = await prices.publish('two')
    await net.advance(1000)
    await b.topic('prices', { order: 'causal' }).publish('repaired')
    await net.advance(100_000)
    expect(received).toEqual([
      ['one 1', 'two 2', 'repaired 1'],
      ['one 1', 'two 2', 'repaired 1'],
      ['two 2', 'repaired 1'],
    ])
    expect((await net.settle(b.trace(id))).arrivals).toHaveLength(3)
    expect(a.stats().broadcasts).toMatchObject({ retainedBytes: 0, repaired: 0, lost: 0 })
    expect(() => a.topic('t', { delivery: 'never' as 'repaired' })).toThrow('must be one of repaired, best-effort')
  })

  it('reports gaps to a slow subscriber and omits own messages with includeOwn: false', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as [DataNode, DataNode]
    const gaps: TopicGap[] = []
    const slow = b.topic('t', { limit: 2, includeOwn: false })
    slow.on('gap', (gap) => gaps.push(gap))
    const reader = slow.messages()
    for (let i = 0; i < 5; i++) await a.topic('t').publish(`${i}`)
    await b.topic('t').publish('own')
    await net.advance(500)
    const first = await reader.next()
    const second = await reader.next()
    expect([text(first.value as TopicMessage), text(second.value as TopicMessage)]).toEqual(['3', '4'])
    expect(gaps).toEqual([1, 2, 3].map((sequence) => ({ topic: 't', from: 'n0', sequence, missed: 1, reason: 'slow' })))
  })

  it('does not give up on a cause because the subscriber was paused while it waited', async () => {
    const net = dataNetwork()
    const [a, b, c] = (await createJoinedCluster(net, 3)) as [DataNode, DataNode, DataNode]
    const [questions, answers, reader] = [a, b, c].map((node) => node.topic('chat', { order: 'causal' }))
    const seen: string[] = []
    answers?.on('message', (message) => text(message) === 'question' && void answers.publish('answer'))
    reader?.on('message', (message) => seen.push(text(message))).on('gap', ({ from }) => seen.push(`gap ${from}`))
    await net.settle(Promise.all([questions?.publish('hello'), answers?.publish('hello')]))
    await net.advance(2000)
    net.partition([a], [c])
    await net.settle(questions?.publish('question') as Promise<unknown>)
    await net.advance(20)
    net.pause(c)
    await net.advance(130_000)
    net.heal()
    net.resume(c)
    await net.until(() => seen.includes('answer'))
    expect(seen.slice(0, seen.indexOf('answer'))).toContain('gap n0')
  })

  it('delivers a reply after its cause on every node in causal order', async () => {
    const net = dataNetwork({ seed: 9, latency: { kind: 'uniform', minMs: 1, maxMs: 200 } })
    const nodes = await createJoinedCluster(net, 6)
    const received = nodes.map((node) => {
      const texts: string[] = []
      const topic = node.topic('chat', { order: 'causal' })
      topic.on('message', (message) => {
        texts.push(text(message))
        if (node.name === 'n1' && text(message).startsWith('question')) void topic.publish(`answer ${text(message)}`)
      })
      return texts
    })
    const questions = nodes[0]?.topic('chat', { order: 'causal' })
    for (let i = 0; i < 20; i++) {
      await questions?.publish(`question ${i}`)
      await net.advance(100)
    }
    await net.advance(5000)
    for (const texts of received) {
      expect(texts).toHaveLength(40)
      for (let i = 0; i < 20; i++) {
        expect(texts.indexOf(`question ${i}`)).toBeLessThan(texts.indexOf(`answer question ${i}`))
      }
    }
  })
})
