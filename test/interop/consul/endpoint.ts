import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { decode, encode, type Packet, type RecordType, streamEncode } from 'dns-packet'
import type { DiffRequest, DnsQuery, HttpRequest } from './diff-request.ts'

const TIMEOUT_MS = 20_000
const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/g
/** Numbers that depend on the server's history or clock. Only whether they are 0 is compared. */
const COUNTERS = new Set(['CreateIndex', 'ModifyIndex', 'LTime', 'Index', 'LastContact'])
const COMPARED_HEADERS = ['allow', 'x-content-type-options']
const REQUIRED_HEADERS = ['x-consul-index', 'x-consul-knownleader', 'x-consul-lastcontact', 'x-consul-contenthash']

/** The HTTP and DNS ports of Consul or hearsay. Its answers are normalized, so that they can be compared. */
export class Endpoint {
  readonly #httpPort: number
  readonly #dnsPort: number
  readonly #saved = new Map<string, string>()

  constructor(httpPort: number, dnsPort: number) {
    this.#httpPort = httpPort
    this.#dnsPort = dnsPort
  }

  ask(request: DiffRequest): Promise<unknown> {
    return 'path' in request ? this.#http(request) : this.#dns(request)
  }

  async #http({ method = 'GET', path, body = '', headers = {}, save = {}, only }: HttpRequest): Promise<unknown> {
    const fill = (template: string): string =>
      template.replaceAll(
        /"\{#(\w+)\}"|\{(\w+)\}/g,
        (all, a?: string, b?: string) => this.#saved.get(a ?? b ?? '') ?? all,
      )
    const signal = AbortSignal.timeout(TIMEOUT_MS)
    const sent = httpRequest({ host: '127.0.0.1', port: this.#httpPort, method, path: fill(path), headers, signal })
    const payload = fill(typeof body === 'string' ? body : JSON.stringify(body))
    sent.setHeader('content-length', Buffer.byteLength(payload))
    sent.on('error', () => {}).end(payload) // a server may close the connection before it has read a large body
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    const raw = await text(response)
    const isJson = raw !== '' && response.headers['content-type']?.startsWith('application/json') === true
    // Quoting keeps all digits of a 64-bit number.
    const value: unknown = isJson ? JSON.parse(raw.replaceAll(/(?<="Flags": ?)\d+/g, '"$&"')) : raw.trim()
    for (const [name, at] of Object.entries(save)) this.#saved.set(name, String(valueAt(value, at.split('.'))))
    // Consul lists each service's tags in the random order of a Go map.
    if (isJson && path.startsWith('/v1/catalog/services'))
      for (const tags of Object.values(value as Record<string, string[]>)) tags.sort()
    const present = response.statusCode === 200 || response.statusCode === 404 ? REQUIRED_HEADERS : []
    const selected = only?.map((at) => [at, valueAt(value, at.split('.'))] as const)
    return {
      status: response.statusCode,
      isJson,
      headers: Object.fromEntries([
        ...present.filter((name) => name in response.headers).map((name) => [name, 'present']),
        ...COMPARED_HEADERS.filter((name) => name in response.headers).map((name) => [name, response.headers[name]]),
      ]) as unknown,
      body: this.#normalize(selected === undefined ? value : Object.fromEntries(selected)),
    }
  }

  #normalize(value: unknown, key = ''): unknown {
    if (typeof value === 'number' && COUNTERS.has(key)) return Math.sign(value)
    if (key === 'ContentHash') return typeof value
    if (typeof value === 'string')
      return value.replaceAll(UUID, (id) => `<${[...this.#saved].find(([, saved]) => saved === id)?.[0] ?? 'uuid'}>`)
    if (Array.isArray(value)) return value.map((item) => this.#normalize(item))
    if (typeof value !== 'object' || value === null) return value
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, this.#normalize(item, name)]))
  }

  async #dns({ name, type, isTcp = false, udpSize }: DnsQuery): Promise<unknown> {
    const options = udpSize === undefined ? [] : [{ type: 'OPT', name: '.', udpPayloadSize: udpSize }]
    const questions = [{ name, type: type as RecordType }]
    const query = { type: 'query', id: 1, flags: 0x100, questions, additionals: options } as Packet
    const response = decode(await (isTcp ? this.#overTcp(query) : this.#overUdp(query)))
    const describe = (records: Packet['answers'] = []): string[] =>
      records
        .map((record) => {
          if (record.type === 'OPT') return 'OPT'
          const data: unknown = record.type === 'SOA' ? { ...record.data, serial: 0 } : record.data
          const shown = record.type === 'TXT' ? String(data) : JSON.stringify(data)
          return `${record.name} ${record.ttl} ${record.type} ${shown}`
        })
        .filter((line) => !line.endsWith('consul-network-segment=')) // Consul Enterprise's node meta
        .sort()
    return {
      rcode: (response.flags ?? 0) & 0xf,
      isAuthoritative: response.flag_aa,
      isTruncated: response.flag_tc,
      questions: response.questions,
      answers: describe(response.answers),
      authorities: describe(response.authorities),
      additionals: describe(response.additionals),
    }
  }

  async #overUdp(query: Packet): Promise<Buffer> {
    const socket = createSocket('udp4')
    try {
      socket.send(encode(query), this.#dnsPort, '127.0.0.1')
      return ((await once(socket, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) })) as [Buffer])[0]
    } finally {
      socket.close()
    }
  }

  async #overTcp(query: Packet): Promise<Buffer> {
    const socket = connect({ port: this.#dnsPort, host: '127.0.0.1', signal: AbortSignal.timeout(TIMEOUT_MS) })
    socket.write(streamEncode(query))
    let bytes = Buffer.alloc(0)
    for await (const chunk of socket) {
      bytes = Buffer.concat([bytes, chunk as Buffer])
      if (bytes.length >= 2 && bytes.length >= 2 + bytes.readUInt16BE(0)) break
    }
    return bytes.subarray(2)
  }
}

function valueAt(value: unknown, [key, ...rest]: readonly string[]): unknown {
  if (key === undefined) return value
  if (typeof value !== 'object' || value === null) return undefined
  if (key === '*') return Object.values(value).map((item) => valueAt(item, rest))
  return valueAt(Reflect.get(value, key), rest)
}
