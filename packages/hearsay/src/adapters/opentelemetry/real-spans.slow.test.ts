import { hasSubscribers, subscribe, unsubscribe } from 'node:diagnostics_channel'
import { SpanStatusCode } from '@opentelemetry/api'
import * as tracing from '@opentelemetry/sdk-trace'
import { describe, expect, it, onTestFinished } from 'vitest'
import { ring, shardedMap } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { openTelemetry } from './index.ts'

async function traced(
  processor: Partial<tracing.SpanProcessor> = {},
  nameTemplate?: (name: string) => string | undefined,
) {
  const exporter = new tracing.InMemorySpanExporter()
  const spanProcessors = [Object.assign(new tracing.SimpleSpanProcessor({ exporter }), processor)]
  const tracerProvider = new tracing.TracerProvider({ spanProcessors })
  const plugins = [
    ring(),
    shardedMap(),
    openTelemetry({ tracerProvider, ...(nameTemplate && { nameTemplate }) }),
  ] as const
  const net = virtualNetwork()
  const node = await net.createNode({ name: 'a', plugins })
  return { net, node, spans: () => exporter.getFinishedSpans() }
}

describe('the spans of a node', () => {
  it('follow the conventions for messaging, and last as long as an asynchronous listener', async () => {
    const { net, node, spans } = await traced()
    node.topic('orders').on('message', async () => net.sleep(1000))
    const { id } = await net.settle(node.topic('orders').publish('four'))
    expect(spans().map(({ name }) => name)).toEqual(['publish orders'])
    await net.advance(2000)
    const shared = { 'messaging.system': 'hearsay', 'messaging.destination.name': 'orders', 'messaging.message.id': id }
    expect(spans().map(({ attributes }) => attributes)).toMatchObject([
      { ...shared, 'messaging.operation.type': 'send', 'messaging.message.body.size': 4 },
      { ...shared, 'messaging.operation.type': 'process' },
    ])
    await net.settle(node.close())
  })

  it('have few names, however many topics, methods and rings there are', async () => {
    const { net, node, spans } = await traced()
    const use = async (name: string): Promise<void> => {
      await using topic = node.topic(name).on('message', () => {})
      await using handler = node.handle(name, () => '')
      await using rooms = node.ring(name, { handle: () => 1 })
      await Promise.all([topic.publish('hello'), node.request('a', handler.name), rooms.request('key', 1)])
    }
    const names = (): string[] => [...new Set(spans().map(({ name }) => name))].sort()
    for (const name of ['s3.user:42', 's3.user:af3e-77']) await net.settle(use(name))
    expect(names()).toEqual(['process s3.user:{id}', 'publish s3.user:{id}', 'ring/s3.user:{id}', 's3.user:{id}'])
    expect(spans().find(({ name }) => name.startsWith('publish'))?.attributes).toMatchObject({
      'messaging.destination.name': 's3.user:42',
      'messaging.destination.template': 's3.user:{id}',
    })
    for (let i = 1; i <= 70; i++) await net.settle(use('x'.repeat(i)))
    expect(names()).toHaveLength(4 * 65)
    expect(names()).toEqual(expect.arrayContaining(['publish', 'process', 'hearsay', 'ring/_OTHER']))
    await net.settle(node.close())
  })

  it('take their names from a template', async () => {
    const { net, node, spans } = await traced({}, (name) => (name.startsWith('user:') ? 'user:{name}' : undefined))
    for (const name of ['user:asha', 'orders']) await net.settle(node.topic(name).publish('hello'))
    expect(spans().map(({ name }) => name)).toEqual(['publish user:{name}', 'publish orders'])
    await net.settle(node.close())
  })

  it('record the code of an error on both sides, and leave out the calls of hearsay itself', async () => {
    const { net, node, spans } = await traced()
    node.handle('pay', () => Promise.reject(Object.assign(new Error('no funds'), { code: 'ERR_FUNDS' })))
    await net.settle(Promise.allSettled([node.request('a', 'pay'), node.request('a', 'hearsay.topics.describe')]))
    const span = { name: 'pay', attributes: { 'error.type': 'ERR_FUNDS' }, status: { code: SpanStatusCode.ERROR } }
    expect(spans()).toMatchObject([span, span])
    await net.settle(node.close())
  })

  it('leave out the key of a ring, also if a handler passes its error on', async () => {
    const { net, node, spans } = await traced()
    const limits = node.ring('limits', { handle: () => net.sleep(5000) })
    node.handle('outer', async () => limits.request('SECRET', 1, { timeoutMs: 1000 }))
    await net.settle(Promise.allSettled([node.request('a', 'outer'), net.sleep(6000)]))
    expect(spans()).toHaveLength(4)
    expect(JSON.stringify(spans().map(({ status, attributes }) => [status, attributes]))).not.toContain('SECRET')
    await net.settle(node.close())
  })

  it('leave out the messages of errors, which can quote a payload', async () => {
    const { net, node, spans } = await traced()
    node.handle('parse', (text) => JSON.parse(text) as string, { codec: 'text' })
    const calls = [node.request('a', 'parse', 'SECRET', { codec: 'text' })]
    await net.settle(Promise.allSettled([...calls, net.sleep(1000)]))
    await net.settle(node.close())
    expect(spans().filter(({ status }) => status.code === SpanStatusCode.ERROR)).toHaveLength(2)
    expect(JSON.stringify(spans().map(({ status, attributes, events }) => [status, attributes, events]))).not.toContain(
      'SECRET',
    )
  })

  it("leave out a sharded map's keys, as do the channels for other tracers", async () => {
    const { net, node, spans } = await traced()
    const keys: string[] = []
    const onStart = (operation: unknown): void => void keys.push((operation as { key: string }).key)
    for (const channel of ['tracing:hearsay:ring-request:start', 'tracing:hearsay:ring-handle:start']) {
      subscribe(channel, onStart)
      onTestFinished(() => void unsubscribe(channel, onStart))
    }
    const map = node.shardedMap('sessions')
    await net.settle(map.set('SECRET', 'SECRET'))
    await expect(net.settle(map.increment('SECRET'))).rejects.not.toThrow('SECRET')
    await net.settle(node.close())
    expect(JSON.stringify(spans().map(({ name, status, attributes }) => [name, status, attributes]))).not.toContain(
      'SECRET',
    )
    expect(new Set(keys)).toEqual(new Set(['']))
  })

  it('end although the node has closed, which then has no subscriber left', async () => {
    const { net, node, spans } = await traced()
    node.handle('slow', async () => net.sleep(1000))
    const pending = node.request('a', 'slow').catch(() => {})
    await net.settle(Promise.all([node.close(), pending, net.sleep(2000)]))
    expect([spans().length, hasSubscribers('tracing:hearsay:request:start')]).toEqual([2, false])
  })

  it.each(['onStart', 'onEnd'])('only cause a warning if %s() of a processor throws', async (method) => {
    const { net, node } = await traced({ [method]: () => JSON.parse('{') as unknown })
    const codes: string[] = []
    node.on('warning', ({ code }) => codes.push(code))
    node.handle('echo', (text) => text, { codec: 'text' })
    expect(await net.settle(node.request('a', 'echo', 'hello', { codec: 'text' }))).toBe('hello')
    expect(codes).toEqual(['ERR_CALLBACK'])
    await net.settle(node.close())
  })
})
