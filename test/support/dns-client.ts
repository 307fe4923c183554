import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { connect } from 'node:net'
import { type Answer, type DecodedPacket, decode, encode, type Question, RECURSION_DESIRED } from 'dns-packet'
import { parseAddress } from 'hearsay-common'

/** A DNS query. */
export interface DnsQuestion {
  readonly name: string
  readonly type: string
  readonly tcp?: boolean | undefined
  /** The UDP size to announce. Default: the query does not use EDNS. */
  readonly ednsBytes?: number | undefined
}

/** A DNS response, as dns-packet decodes it. */
export interface DnsReply extends DecodedPacket {
  readonly rcode: string
  readonly bytes: number
  readonly questions: Question[]
  readonly answers: Answer[]
  readonly authorities: Answer[]
  readonly additionals: Answer[]
}

const TIMEOUT_MS = 30_000

/** Sends a query to a server's `host:port`. It does not retry a truncated response. */
export async function dnsQuery(server: string, { name, type, tcp, ednsBytes }: DnsQuestion): Promise<DnsReply> {
  const additionals = ednsBytes === undefined ? [] : [{ type: 'OPT', name: '.', udpPayloadSize: ednsBytes } as Answer]
  const query = encode({ id: 1, flags: RECURSION_DESIRED, questions: [{ name, type } as Question], additionals })
  const response = await exchange(server, query, tcp)
  return { ...decode(response), bytes: response.length } as DnsReply
}

/** Sends one message, and returns the first response. */
export async function exchange(server: string, message: Buffer, tcp = false): Promise<Buffer> {
  const { host, port } = parseAddress(server)
  const signal = AbortSignal.timeout(TIMEOUT_MS)
  if (tcp) {
    const socket = connect({ host, port, signal })
    socket.write(Buffer.concat([Uint8Array.of(message.length >> 8, message.length), message]))
    let bytes = Buffer.alloc(0)
    for await (const chunk of socket) {
      bytes = Buffer.concat([bytes, chunk as Buffer])
      if (bytes.length >= 2 && bytes.length >= 2 + bytes.readUInt16BE(0)) return bytes.subarray(2)
    }
    throw new Error(`${server} closed the connection without a response`)
  }
  const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4')
  socket.send(message, port, host)
  const [response] = (await once(socket, 'message', { signal }).finally(() => socket.close())) as [Buffer]
  return response
}

/** Returns the type and data of each record, sorted. An SOA record is shown without its serial. */
export function recordLines(records: readonly Answer[]): string[] {
  return records.map((record) => `${record.type} ${dataOf(record).join(' ')}`).sort()
}

function dataOf(record: Answer): unknown[] {
  if (record.type === 'OPT') return []
  if (record.type === 'TXT') return [Buffer.concat(record.data as Buffer[]).toString()]
  if (record.type === 'SRV') return [record.data.priority, record.data.weight, record.data.port, record.data.target]
  if (record.type !== 'SOA') return [record.data]
  const { mname, rname, refresh, retry, expire, minimum } = record.data
  return [mname, rname, refresh, retry, expire, minimum]
}
