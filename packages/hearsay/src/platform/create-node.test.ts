import { createSocket } from 'node:dgram'
import { getEventListeners } from 'node:events'
import { connect, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeWarning } from 'hearsay-common'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { freePort } from '../../../../test/support/free-ports.ts'
import { statuses } from '../../../../test/support/statuses.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import type { HearsayNode, NodeEvent } from '../assembly/plan-node.ts'
import { createNode } from './create-node.ts'
import type { NodeOptions } from './options.ts'

const open: HearsayNode[] = []
const FAST = { probeIntervalMs: 100, probeTimeoutMs: 50, gossipIntervalMs: 20, suspicionMult: 3 }
const KEY = Buffer.alloc(32, 1).toString('base64')
const OTHER_KEY = Buffer.alloc(32, 2).toString('base64')

async function startNode(name: string, options: NodeOptions = {}): Promise<HearsayNode> {
  const node = await createNode({ name, bind: '127.0.0.1:0', swim: FAST, serf: { leavePropagateMs: 50 }, ...options })
  open.push(node)
  return node
}

function warnings(node: HearsayNode): NodeWarning[] {
  const seen: NodeWarning[] = []
  node.on('warning', (warning) => seen.push(warning))
  return seen
}

afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.close()))
})

describe('nodes on real sockets', () => {
  it('join, share tags, deliver events once and observe a leave', async () => {
    const a = await startNode('a', { tags: { role: 'web' } })
    const b = await startNode('b', { join: a.address })
    const c = await startNode('c', { join: [b.address] })
    await Promise.all([b.ready(), c.ready()])
    await waitUntil('all nodes list three members', () => [a, b, c].every((node) => node.members().length === 3))
    expect(c.member('a')?.tags).toEqual({ role: 'web' })
    const received: string[] = []
    for (const node of [a, b, c]) node.on('event', (event) => received.push(`${node.name}:${event.name}`))
    expect(b.sendEvent('deploy', 'v1')).toEqual({ ltime: 1, recipients: 2 })
    await waitUntil('all nodes receive the event', () => received.length >= 3)
    a.setTags({ role: 'db' })
    await waitUntil('tags arrive', () => c.member('a')?.tags['role'] === 'db')
    await c.leave()
    await waitUntil('c has left', () => statuses(a)['c'] === 'left')
    expect(received.sort()).toEqual(['a:deploy', 'b:deploy', 'c:deploy'])
  })

  it('detect a failure and accept a restart under the same name with a lower incarnation', async () => {
    const a = await startNode('a')
    const b = await startNode('b', { join: a.address, bind: `127.0.0.1:${await freePort()}` })
    await b.ready()
    b.setTags({ revision: '1' })
    b.setTags({ revision: '2' })
    await waitUntil('tags arrive', () => a.member('b')?.tags['revision'] === '2')
    await b.close()
    await waitUntil('b is marked failed', () => statuses(a)['b'] === 'failed')
    const restarted = await startNode('b', { join: a.address, bind: b.address })
    await restarted.ready()
    await waitUntil('b is back', () => statuses(a)['b'] === 'alive')
    expect(restarted.incarnation).toBeGreaterThan(1)
  })

  it('accept a name from a new address once its previous holder has failed', async () => {
    const a = await startNode('a')
    const b = await startNode('b', { join: a.address })
    await b.ready()
    await b.close()
    const moved = await startNode('b', { join: a.address })
    expect(moved.address).not.toBe(b.address)
    await waitUntil(
      'the new b is alive',
      () => a.member('b')?.address === moved.address && statuses(a)['b'] === 'alive',
      {
        timeoutMs: 90_000,
      },
    )
  })

  it('encrypt traffic and drop packets with the wrong key or label', async () => {
    const a = await startNode('a', { key: KEY, label: 'prod' })
    const b = await startNode('b', { key: [OTHER_KEY, KEY], label: 'prod' })
    const foreign = await startNode('c', { key: KEY, label: 'test' })
    const seen = { a: warnings(a), b: warnings(b) }
    const result = await b.join(a.address)
    expect(result.joined).toEqual([]) // b's primary key is not known to a
    expect(result.failed[0]?.reason).toMatch(/refused: No installed keys|has a different key/)
    expect((await foreign.join(a.address)).joined).toEqual([])
    expect(seen.a.map((warning) => warning.code)).toEqual(
      expect.arrayContaining(['ERR_WRONG_KEY', 'ERR_FOREIGN_LABEL']),
    )
    const d = await startNode('d', { key: [KEY, OTHER_KEY], label: 'prod', join: a.address })
    await d.ready()
    expect(statuses(a)).toEqual({ a: 'alive', d: 'alive' })
  })

  it('emit a process warning if they cannot join and the application does not handle warnings', async () => {
    const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => emitWarning.mockRestore())
    const seed = await startNode('seed', { key: KEY })
    const options = { key: OTHER_KEY, join: seed.address }
    const logger = { debug() {}, info() {}, warn() {}, error() {} }
    const failToJoin = async (node: HearsayNode): Promise<void> => {
      for await (const event of node.events()) if ('warning' in event && event.warning.code === 'ERR_NO_SEED') return
    }
    await Promise.all([
      startNode('unobserved', options).then(failToJoin),
      startNode('logging', { ...options, logger }).then(failToJoin),
      startNode('listening', options).then((node) => failToJoin(node.on('warning', () => {}))),
    ])
    expect(emitWarning.mock.calls).toEqual([
      [expect.stringMatching(/^node unobserved: .*different key/), { type: 'HearsayWarning', code: 'ERR_NO_SEED' }],
    ])
  })

  it('work over IPv6', async () => {
    const a = await startNode('a', { bind: '[::1]:0' })
    const b = await startNode('b', { bind: '[::1]:0', join: a.address })
    await b.ready()
    await waitUntil('both nodes list two members', () => a.members().length === 2)
    expect(a.member('b')?.host).toBe('::1')
  })

  it('disable Serf features in the memberlist dialect', async () => {
    const a = await startNode('a', { dialect: 'memberlist' })
    const b = await startNode('b', { dialect: 'memberlist', join: a.address })
    await b.ready()
    expect(() => a.sendEvent('x')).toThrow(expect.objectContaining({ code: 'ERR_UNSUPPORTED' }))
    expect(a.member('b')?.versions).toEqual([1, 5, 2, 0, 0, 0])
    await b.leave()
    await waitUntil('b has left', () => statuses(a)['b'] === 'left')
  })

  it('advertise the versions of memberlist and Serf, whichever features are enabled', async () => {
    for (const [dialect, application] of Object.entries({ serf: [2, 5, 5], memberlist: [0, 0, 0] })) {
      const options = { dialect, broadcasts: false } as NodeOptions
      const a = await startNode('a', { ...options, accrual: {} })
      const b = await startNode('b', { ...options, join: a.address })
      await waitUntil('both nodes list two members', () => a.members().length === 2 && b.members().length === 2)
      expect(b.member('a')?.versions).toEqual([1, 5, 2, ...application])
      expect(a.member('b')?.versions).toEqual([1, 5, 2, ...application])
      expect(a.protocols().find(({ name }) => name === 'heartbeat')?.missing).toEqual(['b'])
    }
    const whole = await startNode('whole', { accrual: {} })
    expect(whole.member('whole')?.versions).toEqual([1, 5, 2, 2, 5, 5])
  })
})

describe('the node API', () => {
  it('does not throw when there are no peers', async () => {
    const a = await startNode('a')
    expect(a.sendEvent('alone')).toEqual({ ltime: 1, recipients: 0 })
    expect((await a.join('127.0.0.1:1')).failed).toHaveLength(1)
    expect((await a.join('no-such-host.invalid:1')).failed[0]?.reason).toMatch(/cannot be resolved/)
    await a.leave()
  })

  it('waits indefinitely for a join with an infinite timeout', async () => {
    const silent = createServer()
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve))
    const { port } = silent.address() as { port: number }
    const a = await startNode('a')
    const joining = a.join(`127.0.0.1:${port}`, { timeoutMs: Number.POSITIVE_INFINITY })
    expect(await Promise.race([joining, sleep(100)])).toBeUndefined()
    await a.close()
    expect((await joining).failed[0]?.reason).toBe('the node was closed')
    silent.close()
  })

  it('returns frozen members that keep their identity until they change', async () => {
    const a = await startNode('a')
    const [first] = a.members()
    expect(Object.isFrozen(first)).toBe(true)
    expect(a.members()[0]).toBe(first)
    a.setTags({ x: '1' })
    expect(a.members()[0]).not.toBe(first)
  })

  it('shows its own updated tags in the member list', async () => {
    const a = await startNode('a')
    a.setTags({ x: '1' })
    expect(a.member('a')?.tags).toEqual({ x: '1' })
    expect(a.members()[0]?.tags).toEqual({ x: '1' })
  })

  it('iterates over events until aborted, and leaves on dispose', async () => {
    const a = await startNode('a')
    const abort = new AbortController()
    const seen: NodeEvent['type'][] = []
    const reading = (async () => {
      for await (const event of a.events({ signal: abort.signal, types: ['join', 'leave'] })) seen.push(event.type)
    })()
    {
      const b = await startNode('b', { join: a.address })
      await b.ready()
      await b[Symbol.asyncDispose]()
      expect(b.isClosed).toBe(true)
    }
    await waitUntil('b has left', () => statuses(a)['b'] === 'left')
    abort.abort()
    await reading
    expect(seen).toEqual(['join', 'leave'])
  })

  it('closes when its signal is aborted, and rejects a signal that is already aborted', async () => {
    const abort = new AbortController()
    const a = await startNode('a', { signal: abort.signal })
    abort.abort()
    await waitUntil('closed', () => a.isClosed)
    expect(() => a.sendEvent('x')).toThrow(expect.objectContaining({ code: 'ERR_CLOSED' }))
    await expect(createNode({ signal: abort.signal })).rejects.toMatchObject({ code: 'ERR_ABORTED' })
  })

  it('rejects ready() when it is closed', async () => {
    const a = await startNode('a', { join: '127.0.0.1:1' })
    const waiting = a.ready().catch((error: unknown) => error)
    expect(await Promise.race([waiting, sleep(50)])).toBeUndefined()
    await a.close()
    expect(await waiting).toMatchObject({ code: 'ERR_CLOSED' })
  })

  it('rejects when aborted while binding, and removes its abort listener on close', async () => {
    const abort = new AbortController()
    const creating = createNode({ bind: '127.0.0.1:0', signal: abort.signal })
    abort.abort()
    await expect(creating).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    const { signal } = new AbortController()
    const a = await startNode('a', { signal })
    expect(getEventListeners(signal, 'abort')).toHaveLength(1)
    await a.close()
    expect(getEventListeners(signal, 'abort')).toEqual([])
  })

  it('resolves a host name in advertise', async () => {
    await using node = await createNode({ bind: '127.0.0.1:0', advertise: 'localhost' })
    expect(node.address).toMatch(/^127\.0\.0\.1:[1-9]/)
  })

  it('reports each kind of invalid input with its own error code', async () => {
    const a = await startNode('a')
    const cases: readonly (readonly [NodeOptions, string])[] = [
      [{ bind: a.address }, 'ERR_PORT_IN_USE'],
      [{ bind: '0.0.0.0:0' }, 'ERR_INSECURE_BIND'],
      [{ bind: 'web-1:0' }, 'ERR_BAD_ADDRESS'],
      [{ bind: '203.0.113.7:0', insecure: true }, 'ERR_BAD_ADDRESS'],
      [{ key: 'c2hvcnQ=' }, 'ERR_BAD_KEY'],
      [{ name: '' }, 'ERR_BAD_OPTION'],
      [{ label: 'x'.repeat(256) }, 'ERR_BAD_OPTION'],
      [{ join: 'nonsense:port' }, 'ERR_BAD_ADDRESS'],
      [{ tags: { big: 'x'.repeat(600) } }, 'ERR_TOO_LARGE'],
      [{ advertise: '0.0.0.0:7946' }, 'ERR_NO_ADVERTISE'],
      [{ advertise: `${'x'.repeat(64)}.invalid` }, 'ERR_BAD_ADDRESS'], // too long for a query to be sent
      [{ tags: { count: 1 as unknown as string } }, 'ERR_BAD_OPTION'],
      [{ serf: { eventBuffer: 2.5 } }, 'ERR_BAD_OPTION'],
      [{ serf: { eventBuffer: 1e9 } }, 'ERR_BAD_OPTION'],
      [{ serf: { valueOf: 1 } } as unknown as NodeOptions, 'ERR_BAD_OPTION'],
      [{ swim: { probeIntervalMs: -1 } }, 'ERR_BAD_OPTION'],
      [{ accrual: { threshold: -1 } }, 'ERR_BAD_OPTION'],
      [{ nodeName: 'x' } as NodeOptions, 'ERR_BAD_OPTION'],
    ]
    for (const [options, code] of cases) {
      await expect(createNode({ name: 'x', bind: '127.0.0.1:0', ...options })).rejects.toMatchObject({ code })
    }
    expect(() => a.sendEvent('big', 'x'.repeat(600))).toThrow(expect.objectContaining({ code: 'ERR_TOO_LARGE' }))
    const wide = await startNode('wide', { serf: { userEventLimit: 9216 } })
    expect(() => wide.sendEvent('big', 'x'.repeat(1400))).toThrow(/is 1403 bytes, the limit is 13\d\d:/)
    expect(() => a.setTags({ count: 1 as unknown as string })).toThrow(
      expect.objectContaining({ code: 'ERR_BAD_OPTION' }),
    )
    expect(() => a.setTags({ big: 'x'.repeat(600) })).toThrow(expect.objectContaining({ code: 'ERR_TOO_LARGE' }))
  })

  it('suggests the intended name for an unknown option', async () => {
    await expect(createNode({ seeds: [] } as NodeOptions)).rejects.toThrow('option "seeds"; did you mean "join"?')
    await expect(createNode({ tag: {} } as NodeOptions)).rejects.toThrow('option "tag"; did you mean "tags"?')
  })

  it('survives a listener that throws', async () => {
    const a = await startNode('a')
    const errors: unknown[] = []
    const onError = (error: unknown): void => void errors.push(error)
    const before = process.listeners('uncaughtException')
    process.removeAllListeners('uncaughtException')
    process.once('uncaughtException', onError)
    a.once('event', () => {
      throw new Error('mine')
    })
    a.sendEvent('x')
    await sleep(10)
    for (const listener of before) process.on('uncaughtException', listener)
    expect(errors).toMatchObject([{ message: 'mine' }])
    expect(a.members()).toHaveLength(1)
  })
})

describe('malformed input', () => {
  it('is dropped, counted and reported once a minute per peer and code', async () => {
    const a = await startNode('a')
    const seen = warnings(a)
    const port = a.member('a')?.port ?? 0
    const udp = createSocket('udp4')
    for (let i = 0; i < 50; i++) udp.send(Uint8Array.from([99, i]), port, '127.0.0.1')
    for (const bytes of [
      [0x0c, 0, 0, 0, 0],
      [7, 1, 0, 0],
      [9, 0x80],
      [0xf4, 3, 97],
    ]) {
      udp.send(Uint8Array.from(bytes), port, '127.0.0.1')
    }
    const tcp = connect(port, '127.0.0.1')
    tcp.on('error', () => {})
    tcp.end(Uint8Array.from([0x14, 0x80]))
    await waitUntil('all input is counted', () => Object.values(a.stats().dropped).reduce((x, y) => x + y, 0) >= 55)
    const keys = seen.map((warning) => warning.code)
    expect(new Set(keys).size).toBe(keys.length)
    expect(seen.every((warning) => warning.peer === '127.0.0.1')).toBe(true)
    udp.close()
  })

  it('in one part of a packet is counted, and the other parts are processed', async () => {
    const a = await startNode('a')
    const seen = warnings(a)
    const udp = createSocket('udp4')
    const suspect = [3, 0x83, 0xa4, ...Buffer.from('From'), 0xa1, 120, 0xab, ...Buffer.from('Incarnation'), 9]
    const good = [...suspect, 0xa4, ...Buffer.from('Node'), 0xa1, 97]
    const bad = [99]
    const packet = Uint8Array.from([7, 2, 0, bad.length, 0, good.length, ...bad, ...good])
    udp.send(packet, a.member('a')?.port ?? 0, '127.0.0.1')
    await waitUntil('a has refuted', () => a.stats().refutations === 1)
    expect(a.stats().dropped).toEqual({ ERR_MALFORMED: 1 })
    expect(seen.map(({ code, peer }) => [code, peer])).toEqual([['ERR_MALFORMED', '127.0.0.1']])
    udp.close()
  })
})
