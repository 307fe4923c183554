import { createSocket, Socket as UdpSocket } from 'node:dgram'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { decode, encode, type OptAnswer, streamEncode } from 'dns-packet'
import { randomInt, Rng } from 'hearsay-common'
import { socketShare } from 'hearsay-common/node'
import { CatalogTable, type HealthCheck, type NodeDescription } from 'hearsay/unstable/admin'
import type { HealthStatus, Service } from 'hearsay/plugins'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import {
  type DnsQuestion,
  type DnsReply,
  dnsQuery,
  exchange,
  recordLines,
} from '../../../../test/support/dns-client.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type DnsOptions, dnsSettings } from './dns-options.ts'
import { DnsServer } from './dns-server.ts'
import { decodeQuery, encodeResponse } from './message.ts'
import { TYPE } from './records.ts'
import type { RemoteLookup } from './remote-lookup.ts'
import type { Resolution } from './resolver.ts'
import { UdpLimits } from './udp-limits.ts'

function check(status: HealthStatus, id = 'ready'): HealthCheck {
  return { id, name: id, status, output: '', notes: '', type: '' }
}

function node(name: string, address: string, fields: Partial<NodeDescription> = {}): NodeDescription {
  return { name, address, id: '', meta: {}, taggedAddresses: {}, checks: [], ...fields }
}

function service(name: string, fields: Partial<Service> = {}): Service {
  const defaults = { address: '', port: 80, tags: [], meta: {}, taggedAddresses: {}, checks: [] }
  return {
    ...defaults,
    name,
    id: name,
    weights: { passing: 1, warning: 1 },
    enableTagOverride: false,
    replicate: false,
    ...fields,
  }
}

function instances(count: number): Service[] {
  return Array.from({ length: count }, (_, i) => service('many', { id: `m${i}`, address: `10.9.${i >> 8}.${i & 255}` }))
}

function createTable(datacenter = 'dc1'): CatalogTable {
  const table = new CatalogTable(datacenter, Date.now)
  table.set(node('a', '10.0.0.1', { meta: { rack: 'r1', 'k=': 'v`', 'rfc1035-x': 'bare' } }), [
    service('web', { tags: ['Prod', 'v1.2'] }),
    service('web', { id: 'web2', port: 81 }),
    service('down', { checks: [check('critical')] }),
    service('alias', { address: 'web.service.consul' }),
    service('loop', { address: 'loop.service.dc1.consul.' }),
    service('mixed'),
    service('broken', { address: 'not..valid' }),
  ])
  const warning = { checks: [check('warning')], weights: { passing: 500, warning: 300 } }
  table.set(node('B.example.com', '10.0.0.2'), [service('web', { address: '10.1.0.2', ...warning })])
  table.set(node('failed', '10.0.0.3', { checks: [check('critical', 'serfHealth')] }), [service('web')])
  table.set(node('six', 'fd00:0::6'), [service('six')])
  table.set(node('dual', '10.0.0.4', { taggedAddresses: { lan_ipv6: 'fd00::4' } }), [service('dual')])
  table.set(node('rds', 'db.example.com'), [
    service('db'),
    service('db', { id: 'db2', address: 'db.example.com' }),
    service('mixed'),
  ])
  table.set(node('no name', '10.0.0.7'), [service('odd')])
  return table
}

const servers: DnsServer[] = []
const sockets: Socket[] = []

async function start(options: DnsOptions = {}, remote?: RemoteLookup) {
  const catalog = { isReady: true, view: createTable() }
  const server = new DnsServer({ catalog, nodeName: 'a', remote }, dnsSettings({ address: '127.0.0.1:0', ...options }))
  servers.push(server)
  await server.listen()
  const address = server.address as string
  const ask = (name: string, type = 'A', more: Partial<DnsQuestion> = {}): Promise<DnsReply> =>
    dnsQuery(address, { name, type, ...more })
  const open = async (): Promise<Socket> => {
    const socket = connect(Number(address.split(':')[1]), '127.0.0.1').on('error', () => {})
    sockets.push(socket)
    await once(socket, 'connect')
    return socket
  }
  return { server, catalog, address, ask, open }
}

function query(name: string, id = 1, type: 'A' | 'SRV' = 'A'): Buffer {
  return streamEncode({ id, questions: [{ name, type }] })
}

afterEach(async () => {
  vi.useRealTimers()
  vi.restoreAllMocks()
  for (const socket of sockets.splice(0)) socket.destroy()
  await Promise.all(servers.splice(0).map((server) => server.close()))
})

const WEB_SRV = [
  'SRV 1 1 80 a.node.dc1.consul',
  'SRV 1 1 81 a.node.dc1.consul',
  'SRV 1 300 80 0a010002.addr.dc1.consul',
]
const META = ['TXT bare', 'TXT k`==v``', 'TXT rack=r1']

describe('names', () => {
  it.each<[string, string, string[] | string]>([
    ['web.service.consul', 'A', ['A 10.0.0.1', 'A 10.1.0.2']],
    ['web.service.dc1.consul', 'A', ['A 10.0.0.1', 'A 10.1.0.2']],
    ['web.service.dc1.dc.consul', 'A', ['A 10.0.0.1', 'A 10.1.0.2']],
    ['dc1.dc.consul', 'A', []],
    ['web.service.dc.consul', 'A', 'SERVFAIL'],
    ['web.service.dc1.peer.consul', 'A', 'NXDOMAIN'],
    ['web.service.consul', 'SRV', WEB_SRV],
    ['_web._tcp.service.consul', 'SRV', WEB_SRV],
    ['_web._tcp.consul', 'SRV', WEB_SRV],
    ['_web._tcp.dc1.consul', 'SRV', WEB_SRV],
    ['_web._prod.service.consul', 'SRV', ['SRV 1 1 80 a.node.dc1.consul']],
    ['prod.web.service.consul', 'A', ['A 10.0.0.1']],
    ['v1.2.web.service.consul', 'A', ['A 10.0.0.1']],
    ['web.service.consul', 'AAAA', []],
    ['web.service.consul', 'MX', []],
    ['six.service.consul', 'AAAA', ['AAAA fd00::6']],
    ['six.service.consul', 'ANY', ['AAAA fd00::6']],
    ['dual.service.consul', 'A', ['A 10.0.0.4']],
    ['dual.service.consul', 'AAAA', ['AAAA fd00::4']],
    ['db.service.consul', 'A', ['CNAME db.example.com']],
    ['db.service.consul', 'SRV', ['SRV 1 1 80 db.example.com']],
    ['mixed.service.consul', 'A', ['A 10.0.0.1']],
    ['alias.service.consul', 'A', ['A 10.0.0.1', 'A 10.1.0.2', 'CNAME web.service.consul']],
    ['loop.service.consul', 'A', Array(4).fill('CNAME loop.service.dc1.consul')],
    ['odd.service.consul', 'SRV', ['SRV 1 1 80 0a000007.addr.dc1.consul']],
    ['broken.service.consul', 'SRV', []],
    ['a.node.consul', 'A', ['A 10.0.0.1']],
    ['a.node.dc1.consul', 'TXT', META],
    ['a.node.consul', 'ANY', ['A 10.0.0.1', ...META]],
    ['b.example.com.node.consul', 'A', ['A 10.0.0.2']],
    ['failed.node.consul', 'A', ['A 10.0.0.3']],
    ['rds.node.consul', 'A', ['CNAME db.example.com']],
    ['0a010002.addr.dc9.consul', 'A', ['A 10.1.0.2']],
    ['0a010002.addr.consul', 'AAAA', []],
    [`fd${'0'.repeat(29)}6.addr.dc1.consul`, 'AAAA', ['AAAA fd00::6']],
    ['1.0.0.10.in-addr.arpa', 'PTR', ['PTR a.node.dc1.consul']],
    ['2.0.1.10.in-addr.arpa', 'PTR', ['PTR web.service.dc1.consul']],
    [`6.${'0.'.repeat(29)}d.f.ip6.arpa`, 'PTR', ['PTR six.node.dc1.consul']],
    ['consul', 'NS', ['NS a.node.dc1.consul']],
    ['consul', 'SOA', ['SOA ns.consul hostmaster.consul 3600 600 86400 0']],
    ...['', 'dc1.', 'dc9.', 'service.', 'node.dc1.', '_tcp.', '_tcp.service.', '2.web.service.', 'com.node.'].map(
      (parent): [string, string, string[]] => [`${parent}consul`, 'A', []],
    ),
    ...['no.service', 'down.service', 'x.web.service', 'no.node', 'x.query', 'x.connect', 'zz.addr', 'a.b.c'].map(
      (name): [string, string, string] => [`${name}.consul`, 'A', 'NXDOMAIN'],
    ),
    ['web.service.dc9.consul', 'A', 'SERVFAIL'],
    ['example.com', 'A', 'REFUSED'],
    ['web.service.notconsul', 'A', 'REFUSED'],
    ['9.9.9.10.in-addr.arpa', 'PTR', 'REFUSED'],
    ['consul', 'AXFR', 'NOTIMP'],
  ])('%s %s', async (name, type, expected) => {
    const { ask } = await start()
    const reply = await ask(name, type, { tcp: true })
    const status = typeof expected === 'string' ? expected : 'NOERROR'
    const hasSoa = ['NOERROR', 'NXDOMAIN'].includes(status)
    expect(reply).toMatchObject({
      rcode: status,
      flag_aa: status !== 'REFUSED',
      flag_rd: true,
      flag_ra: false,
      flag_tc: false,
    })
    expect(recordLines(reply.answers)).toEqual(typeof expected === 'string' ? [] : expected)
    if (hasSoa && reply.answers.length === 0) expect(reply.authorities).toMatchObject([{ name: 'consul', type: 'SOA' }])
  })

  it('repeats the case of the question, and sends the address of each SRV target', async () => {
    const name = '_WeB._TCP.seRvice.coNSUl'
    const { questions, answers, additionals } = await (await start()).ask(name, 'SRV')
    expect([...questions, ...answers].map((record) => record.name)).toEqual(Array(4).fill(name))
    const addresses = additionals.filter(({ type }) => type === 'A')
    expect(addresses.map((record) => `${record.name} ${recordLines([record])[0]}`).sort()).toEqual([
      '0a010002.addr.dc1.consul A 10.1.0.2',
      ...Array(2).fill('a.node.dc1.consul A 10.0.0.1'),
    ])
  })

  it('splits long metadata into strings of 255 bytes', async () => {
    const { ask, catalog } = await start()
    catalog.view.set(node('long', '10.0.0.9', { meta: { k: 'é'.repeat(200) } }), [])
    expect(recordLines((await ask('long.node.consul', 'TXT')).answers)).toEqual([`TXT k=${'é'.repeat(200)}`])
  })

  it('follows changes of the catalog', async () => {
    const { ask, catalog } = await start()
    await Promise.all([ask('six.service.consul'), ask('six.node.consul')])
    catalog.view.set(node('six', '10.0.0.6'), [service('six')])
    for (const kind of ['service', 'node'])
      expect(recordLines((await ask(`six.${kind}.consul`)).answers)).toEqual(['A 10.0.0.6'])
    catalog.view.set(node('six', '10.0.0.6', { checks: [check('critical')] }), [service('six')])
    expect((await ask('six.service.consul')).rcode).toBe('NXDOMAIN')
  })

  it('answers SERVFAIL until the catalog has arrived', async () => {
    const { ask, catalog } = await start()
    catalog.isReady = false
    for (const name of ['no.service.consul', 'web.service.consul', 'no.node.consul', '9.0.0.10.in-addr.arpa'])
      expect((await ask(name)).rcode).toBe('SERVFAIL')
    catalog.isReady = true
    expect((await ask('no.service.consul')).rcode).toBe('NXDOMAIN')
  })

  it('applies the domain, the TTLs and onlyPassing', async () => {
    const ttls = { serviceTtlSeconds: { '*': 1, 'D*': 2, 'du*': 3, db: 0 }, nodeTtlSeconds: 7, negativeTtlSeconds: 9 }
    const { ask } = await start({ domain: 'Corp.Internal.', onlyPassing: true, ...ttls })
    for (const [name, ttl] of Object.entries({ 'web.service': 1, 'dual.service': 3, 'db.service': 0, 'a.node': 7 }))
      expect((await ask(`${name}.corp.internal`)).answers).toMatchObject([{ ttl }])
    expect((await ask('no.node.corp.internal')).authorities).toMatchObject([{ ttl: 9, data: { minimum: 9 } }])
    expect((await ask('web.service.consul')).rcode).toBe('REFUSED')
  })

  it('shuffles uniformly', async () => {
    vi.spyOn(Math, 'random').mockReturnValue(0.5) // the seed
    const { server, catalog } = await start()
    catalog.view.set(node('m', '10.0.0.9'), instances(4))
    const counts = new Map<string, number>()
    for (let i = 0; i < 48_000; i++) {
      const { answers = [] } = server.resolver.resolve('many.service.consul', TYPE.A) as Resolution
      const order = answers.map(({ text }) => text).join()
      counts.set(order, (counts.get(order) ?? 0) + 1)
    }
    expect(counts.size).toBe(24)
    expect([...counts.values()].reduce((sum, count) => sum + (count - 2000) ** 2 / 2000, 0)).toBeLessThan(49.7) // p = 0.001
  })
})

describe('sizes', () => {
  it.each([1, 6, 30, 500])('sends all of %i instances, or as many as fit and the TC flag', async (count) => {
    const { ask, catalog } = await start()
    catalog.view.set(node('m', '10.0.0.9', { meta: { note: 'x'.repeat(400) } }), instances(count))
    for (const [type, answerBytes, totalBytes] of [
      ['A', 16, 16],
      ['SRV', 44, 60],
    ] as const) {
      for (const [ednsBytes, limit] of [
        [undefined, 512],
        [100, 512],
        [1232, 1232],
        [8192, 8192],
        [65_535, 8192],
      ] as const) {
        const { bytes, answers, flag_tc } = await ask('many.service.consul', type, { ednsBytes })
        const room = limit - 37 - (ednsBytes === undefined ? 0 : 11)
        expect(bytes).toBeLessThanOrEqual(limit)
        expect([answers.length, flag_tc]).toEqual([
          Math.min(count, Math.floor(room / answerBytes)),
          count * totalBytes > room,
        ])
      }
      const { answers, additionals, flag_tc } = await ask('many.service.consul', type, { tcp: true })
      expect([new Set(recordLines(answers)).size, flag_tc]).toEqual([count, false])
      const targets = answers.flatMap((record) => (record.type === 'SRV' ? [record.data.target] : []))
      expect(additionals.filter((record) => record.type === 'A').map(({ name }) => name)).toEqual(targets)
    }
  })

  it('trims an answer that exceeds TCP, and counts it', async () => {
    const { ask, catalog, server } = await start()
    catalog.view.set(node('m', '10.0.0.9'), instances(1600))
    const { answers, flag_tc } = await ask('many.service.consul', 'SRV', { tcp: true })
    expect([answers.length, flag_tc, server.stats.truncated]).toEqual([1488, false, 1])
  })

  it('limits responses by their source, and their rate by network', () => {
    vi.useFakeTimers({ toFake: ['performance'] })
    const limits = new UdpLimits(2)
    const admit = (...sources: string[]): number[] => sources.map((source) => limits.admit(source))
    expect(admit('10.0.0.1', '172.31.0.1', '192.168.0.1', 'fd00::1', '::ffff:10.1.0.1')).toEqual(Array(5).fill(8192))
    expect(admit('8.8.8.1', '8.8.8.2', '8.8.8.3', '8.8.9.1', '172.32.0.1', 'fe80::1%eth0')).toEqual([
      1232, 1232, 0, 1232, 1232, 1232,
    ])
    expect(admit('::1', '::1', '::1', '127.0.0.2', '127.0.0.2', '127.0.0.2')).toEqual(Array(6).fill(8192))
    for (let i = 0; i < 10_000; i++) limits.admit(`9.${i >> 8}.${i & 255}.1`)
    expect(admit('7.7.7.7', '10.0.0.1')).toEqual([0, 8192])
    vi.advanceTimersByTime(1000)
    expect(admit('8.8.8.3', '7.7.7.7')).toEqual([1232, 1232])
  })

  it('sends ANY queries and those above the rate limit to TCP', async () => {
    const { ask, server } = await start()
    expect(await ask('a.node.consul', 'ANY')).toMatchObject({ rcode: 'NOERROR', flag_tc: true, answers: [] })
    vi.spyOn(UdpLimits.prototype, 'admit').mockReturnValue(0)
    expect(await ask('a.node.consul')).toMatchObject({ rcode: 'NOERROR', flag_tc: true, answers: [] })
    expect((await ask('a.node.consul', 'A', { tcp: true })).answers).toHaveLength(1)
    expect(server.stats).toMatchObject({ rateLimited: 1, truncated: 0 })
  })
})

describe('reflection attacks', () => {
  /** Returns a function that passes a datagram with a forged source to a server, and returns the size of the response. */
  async function startVictim(remote?: RemoteLookup) {
    const bind = vi.spyOn(UdpSocket.prototype, 'bind')
    const started = await start({}, remote)
    const udp = bind.mock.contexts[0] as UdpSocket
    let bytes = 0
    vi.spyOn(udp, 'send').mockImplementation((response) => void (bytes = (response as Buffer).length))
    vi.useFakeTimers({ toFake: ['performance'] })
    const reflect = (packet: Buffer, address: string, port = 4000): number => {
      bytes = 0
      udp.emit('message', packet, { address, port })
      return bytes
    }
    return { ...started, reflect }
  }
  const edns = { type: 'OPT', name: '.', udpPayloadSize: 65_535 } as OptAnswer
  const packet = (name: string, type: 'A' | 'SRV'): Buffer =>
    encode({ questions: [{ name, type }], additionals: [edns] })

  it.each(['10.7', '8.8'])(
    'sends at most 1 MiB a second of large answers to forged sources all over %s.0.0/16',
    async (prefix) => {
      const { catalog, reflect } = await startVictim()
      catalog.view.set(node('big', '10.0.0.9'), instances(200))
      const large = packet('many.service.consul', 'SRV')
      const sizes = Array.from({ length: 5000 }, (_, i) => reflect(large, `${prefix}.${i & 255}.1`))
      expect(sizes.reduce((sum, size) => sum + size - large.length, 0)).toBeLessThan(2 ** 20)
      expect(sizes.at(-1)).toBe(large.length)
      const small = packet('failed.node.consul', 'A')
      expect(reflect(small, '10.8.0.1')).toBeGreaterThan(small.length)
      expect(reflect(large, '127.0.0.1')).toBeGreaterThan(8000)
      vi.advanceTimersByTime(1000)
      expect(reflect(large, '10.8.0.1')).toBeGreaterThan(8000)
    },
  )

  it('ends a loop with a service that answers everything with an error of its own', async () => {
    const { reflect } = await startVictim()
    const tftpError = Buffer.from('\0\x05\0\x04Illegal TFTP operation\0')
    expect([1, 2].map(() => reflect(tftpError, '10.0.0.9', 69))).toEqual([12, 0])
    expect(reflect(packet('a.node.consul', 'A'), '10.0.0.9', 69)).toBeGreaterThan(0)
  })

  it('leaves room for the lookups of other clients in other datacenters', async () => {
    const remote = vi.fn<RemoteLookup>(() => deferred().promise)
    const { ask, reflect } = await startVictim(remote)
    for (let i = 0; i < 2000; i++) reflect(packet('web.service.dc2.consul', 'A'), `10.7.${i & 255}.1`)
    remote.mockResolvedValue({})
    expect((await ask('web.service.dc2.consul', 'A', { tcp: true })).rcode).toBe('NXDOMAIN')
  })
})

describe('bad input', () => {
  const question = { name: 'a.node.consul', type: 'A' } as const
  const opt = {
    type: 'OPT',
    name: '.',
    udpPayloadSize: 1232,
    extendedRcode: 0,
    ednsVersion: 0,
    flags: 0,
    flag_do: false,
    options: [] as never[],
  } as const
  const valid = encode({ id: 7, questions: [question], additionals: [opt] })

  it.each<[string, Buffer, string]>([
    ['no question', encode({ id: 7 }), 'FORMERR'],
    ['two questions', encode({ id: 7, questions: [question, question] }), 'FORMERR'],
    ['a cut question', valid.subarray(0, 20), 'FORMERR'],
    ['a cut record', valid.subarray(0, -1), 'FORMERR'],
    ['a pointer to itself', Buffer.concat([valid.subarray(0, 12), Buffer.from('c00c00010001', 'hex')]), 'FORMERR'],
    [
      'a name of 300 bytes',
      encode({ id: 7, questions: [{ ...question, name: `${'a.'.repeat(150)}consul` }] }),
      'FORMERR',
    ],
    ['two OPT records', encode({ id: 7, questions: [question], additionals: [opt, opt] }), 'FORMERR'],
    ['another class', encode({ id: 7, questions: [{ ...question, class: 'CH' }] }), 'REFUSED'],
    ['an update', encode({ id: 7, flags: 5 << 11, questions: [question] }), 'NOTIMP'],
  ])('rejects %s', async (_, packet, rcode) => {
    expect(decode(await exchange((await start()).address, packet))).toMatchObject({ id: 7, rcode, answers: [] })
  })

  it('sends OPT only if asked, ignores its options and DO, and rejects later versions', async () => {
    const { address, ask } = await start()
    const send = async (fields: object) =>
      decode(
        await exchange(
          address,
          encode({ questions: [{ ...question, name: 'failed.node.consul' }], additionals: [{ ...opt, ...fields }] }),
        ),
      )
    expect((await ask('failed.node.consul')).additionals).toEqual([])
    expect(await send({ flags: 0x8000, options: [{ code: 10, data: Buffer.alloc(8) }] })).toMatchObject({
      answers: [{ data: '10.0.0.3' }],
      additionals: [{ type: 'OPT', udpPayloadSize: 8192, flag_do: false, options: [] }],
    })
    expect(await send({ ednsVersion: 1 })).toMatchObject({
      answers: [],
      additionals: [{ extendedRcode: 1, ednsVersion: 0 }],
    })
  })

  it('does not respond to responses, so that two servers cannot loop', async () => {
    const { address, server } = await start()
    const socket = createSocket('udp4')
    for (const packet of [encode({ type: 'response', questions: [question] }), Buffer.alloc(11), valid])
      socket.send(packet, Number(address.split(':')[1]), '127.0.0.1')
    const [first] = (await once(socket, 'message')) as [Buffer]
    socket.close()
    expect([decode(first).id, server.stats.dropped.not_a_query]).toEqual([7, 2])
  })

  it('gives a well-formed response of at most 512 bytes to 100,000 mutated queries', async () => {
    const { resolver } = (await start()).server
    const rng = new Rng(2)
    const below = (bound: number): number => randomInt(() => rng.next(), bound)
    const names = [
      '_web._tcp.service.dc1.consul',
      'v1.2.web.service.consul',
      '1.0.0.10.in-addr.arpa',
      '0a010002.addr.consul',
    ]
    const seeds = [valid, ...names.map((name) => encode({ questions: [{ name, type: 'SRV' }], additionals: [opt] }))]
    const statuses = new Set<string>()
    for (let i = 0; i < 100_000; i++) {
      const seed = seeds[i % seeds.length] as Buffer
      const packet = Buffer.from(below(8) === 0 ? seed.subarray(0, below(seed.length)) : seed)
      for (let left = 1 + below(3); left > 0; left--)
        packet[below(seed.length)] = below(2) === 0 ? below(256) : below(8)
      const parsed = decodeQuery(packet)
      if (parsed === undefined) continue
      const answer =
        parsed.error === undefined
          ? (resolver.resolve(parsed.name, parsed.type) as Resolution)
          : { status: parsed.error }
      const response = encodeResponse(parsed, answer, { maxBytes: 512, ednsBytes: 1232, isUdp: true }).packet
      if (response.length > 512 || (i % 8 === 0 && decode(response).id !== packet.readUInt16BE(0)))
        expect.fail(packet.toString('hex'))
      statuses.add(answer.status)
    }
    expect(statuses.size).toBe(7)
  })
})

describe('TCP', () => {
  async function idsUntilEnd(socket: Socket): Promise<number[]> {
    let bytes = Buffer.concat(await socket.toArray())
    const ids = []
    for (; bytes.length > 0; bytes = bytes.subarray(2 + bytes.readUInt16BE(0))) ids.push(bytes.readUInt16BE(2))
    return ids
  }

  it('answers pipelined and split queries without waiting for remote ones, also after the client has ended', async () => {
    const { promise, resolve } = deferred()
    const { open, server } = await start({}, () => promise)
    const socket = await open()
    const bytes = Buffer.concat([
      query('web.service.dc2.consul', 1),
      query('a.node.consul', 2),
      query('a.node.consul', 3),
    ])
    socket.write(bytes.subarray(0, -5))
    await waitUntil('one query is answered', () => server.stats.responses.tcp.NOERROR === 1)
    socket.end(bytes.subarray(-5))
    await waitUntil('two queries are answered', () => server.stats.responses.tcp.NOERROR === 2)
    resolve({})
    expect(await idsUntilEnd(socket)).toEqual([2, 3, 1])
  })

  it('closes a connection that sends garbage, or no complete query for 10 seconds', async () => {
    const { open, ask } = await start()
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    expect(await idsUntilEnd((await open()).end(Buffer.alloc(2)))).toEqual([])
    const slow = await open()
    for (const byte of [0, 200]) {
      slow.write(Uint8Array.of(byte))
      await ask('a.node.consul', 'A', { tcp: true })
      vi.advanceTimersByTime(5000)
    }
    expect(await idsUntilEnd(slow)).toEqual([])
  })

  it('stops answering a client that does not read', async () => {
    const { open, ask, catalog, server } = await start()
    catalog.view.set(node('m', '10.0.0.9'), instances(1000))
    ;(await open()).pause().write(Buffer.concat(Array(5000).fill(query('many.service.consul', 1, 'SRV'))))
    for (let before = -1; before !== server.stats.responses.tcp.NOERROR; ) {
      before = server.stats.responses.tcp.NOERROR ?? -1
      for (let i = 0; i < 5; i++) await ask('a.node.consul')
    }
    expect(server.stats.responses.tcp.NOERROR).toBeLessThan(1000)
  })

  it('closes the least recently used of too many connections', async () => {
    const { open, ask, server } = await start()
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }) // opening them can take longer than the idle timeout
    onTestFinished(() => void vi.useRealTimers())
    const active = await open()
    const idle = await open()
    for (let i = 2; i < Math.min(4096, socketShare('anonymous')); i++) await open()
    active.write(query('a.node.consul'))
    await once(active, 'data')
    expect((await ask('a.node.consul', 'A', { tcp: true })).rcode).toBe('NOERROR')
    expect([await idsUntilEnd(idle), server.stats.dropped.too_many_connections]).toEqual([[], 1])
  })
})

function deferred(): { promise: Promise<object>; resolve: (result: object) => void } {
  let resolve!: (result: object) => void
  return { promise: new Promise((done) => (resolve = done)), resolve }
}

describe('other datacenters', () => {
  it('asks only for a named datacenter, or if no local instance is healthy', async () => {
    const dc2 = new CatalogTable('dc2', Date.now)
    dc2.set(node('far', '10.2.0.1'), [service('web', { tags: ['v2'] }), service('down')])
    const remote = vi.fn<RemoteLookup>(async ({ service: name = '' }) => ({
      instances: dc2.instances(name),
      nodes: dc2.nodes(),
    }))
    const { ask } = await start({}, remote)
    for (const name of ['web.service', 'six.service', 'down.service.dc1', 'no.node']) await ask(`${name}.consul`)
    expect(remote).not.toHaveBeenCalled()
    for (const name of ['web.service.dc2', 'down.service', 'v2.web.service'])
      expect(recordLines((await ask(`${name}.consul`, 'SRV')).answers)).toEqual(['SRV 1 1 80 far.node.dc2.consul'])
    expect(remote.mock.lastCall?.[0]).toEqual({ service: 'web', tags: ['v2'] })
    expect(recordLines((await ask('far.node.dc2.consul')).answers)).toEqual(['A 10.2.0.1'])
    expect((await ask('no.service.dc2.consul')).rcode).toBe('NXDOMAIN')
    remote.mockRejectedValue(new Error('no gateway'))
    expect((await ask('down.service.consul')).rcode).toBe('SERVFAIL')
    remote.mockReturnValue(undefined)
    expect([(await ask('down.service.consul')).rcode, (await ask('web.service.dc2.consul')).rcode]).toEqual([
      'NXDOMAIN',
      'SERVFAIL',
    ])
  })

  it('bounds the number and duration of lookups in a frozen datacenter, and keeps answering local names', async () => {
    const remote = vi.fn<RemoteLookup>(() => deferred().promise)
    const { server, ask } = await start({}, remote)
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    const resolve = async (): Promise<Resolution> => server.resolver.resolve('web.service.dc2.consul', TYPE.A)
    const waiting = Array.from({ length: 1024 }, resolve)
    expect(await resolve()).toMatchObject({ status: 'SERVFAIL', reason: expect.stringContaining('too many') })
    expect((await ask('web.service.consul')).answers).toHaveLength(2)
    vi.advanceTimersByTime(2000)
    expect(new Set((await Promise.all(waiting)).map(({ status }) => status))).toEqual(new Set(['SERVFAIL']))
    expect(remote.mock.lastCall?.[1].aborted).toBe(true)
    remote.mockResolvedValue({})
    expect((await resolve()).status).toBe('NXDOMAIN')
  })
})
