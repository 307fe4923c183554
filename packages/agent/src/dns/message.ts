import { type DnsRecord, encodeName, TYPE } from './records.ts'

const RCODES = { NOERROR: 0, FORMERR: 1, SERVFAIL: 2, NXDOMAIN: 3, NOTIMP: 4, REFUSED: 5, BADVERS: 16 } as const

/** The name of a DNS response code. */
export type DnsStatus = keyof typeof RCODES

/** The contents of a response. */
export interface Answer {
  readonly status: DnsStatus
  readonly answers?: readonly DnsRecord[]
  readonly authority?: readonly DnsRecord[]
  readonly additional?: readonly DnsRecord[]
  /** The reason why the response has no answers. The `hearsay dns` command shows it. */
  readonly reason?: string
}

/** A decoded query (RFC 1035). */
export interface Query {
  readonly packet: Buffer
  /** The offset in the packet at which the question section ends. A response repeats the question byte for byte. */
  questionEnd: number
  /** The queried name, in lowercase and without the final dot. */
  name: string
  type: number
  /** The largest UDP response that the client accepts, in bytes. Undefined unless the client uses EDNS (RFC 6891). */
  ednsBytes: number | undefined
  /** The error status to respond with, or undefined if the query is acceptable. */
  error: DnsStatus | undefined
}

/** The maximum size of a DNS message over TCP. */
export const MAX_MESSAGE_BYTES = 65_535

const HEADER_BYTES = 12
/** The combined size of a record's type, class, TTL and data length fields. */
const FIELDS_BYTES = 10
const OPT_BYTES = 1 + FIELDS_BYTES
const MAX_NAME_BYTES = 255
const POINTER = 0xc000
const MAX_POINTER_OFFSET = 0x3fff
const CLASS_IN = 1
const FLAG = { response: 0x8000, opcode: 0x7800, authoritative: 0x400, truncated: 0x200, copied: 0x7910 } as const

/**
 * Decodes a query. Returns undefined if the packet is a response or is shorter than a header. Such packets must not be
 * answered.
 */
export function decodeQuery(packet: Buffer): Query | undefined {
  if (packet.length < HEADER_BYTES || (packet.readUInt16BE(2) & FLAG.response) !== 0) return undefined
  const query: Query = { packet, questionEnd: HEADER_BYTES, name: '', type: 0, ednsBytes: undefined, error: undefined }
  query.error = readQuestion(query) ?? readOptions(query)
  if ((packet.readUInt16BE(2) & FLAG.opcode) !== 0) query.error = 'NOTIMP'
  else if (query.error === undefined && packet.readUInt16BE(query.questionEnd - 2) !== CLASS_IN) query.error = 'REFUSED'
  return query
}

function readQuestion(query: Query): DnsStatus | undefined {
  const { packet } = query
  if (packet.readUInt16BE(4) !== 1) return 'FORMERR'
  let offset = HEADER_BYTES
  for (let length = packet[offset]; length !== 0; length = packet[offset]) {
    if (length === undefined || length > 63) return 'FORMERR' // the first name has nothing to point to
    if (offset > HEADER_BYTES) scratch[offset - HEADER_BYTES - 1] = 0x2e
    for (let i = 0; i < length; i++) scratch[offset - HEADER_BYTES + i] = packet[offset + 1 + i] ?? 0
    offset += 1 + length
    if (offset - HEADER_BYTES >= MAX_NAME_BYTES) return 'FORMERR'
  }
  if (offset + 5 > packet.length) return 'FORMERR'
  query.name = scratch.toString('utf8', 0, offset - HEADER_BYTES - 1).toLowerCase()
  query.type = packet.readUInt16BE(offset + 1)
  query.questionEnd = offset + 5
  return undefined
}

/** Reads the query's EDNS (OPT) record, if it has one. EDNS options, such as cookies, are ignored. */
function readOptions(query: Query): DnsStatus | undefined {
  const { packet } = query
  let offset = query.questionEnd
  let version = 0
  for (let left = packet.readUInt16BE(6) + packet.readUInt16BE(8) + packet.readUInt16BE(10); left > 0; left--) {
    let length = packet[offset] ?? 0
    for (; length > 0 && length <= 63; length = packet[offset] ?? 0) offset += 1 + length
    offset += length === 0 ? 1 : 2
    if (offset + FIELDS_BYTES > packet.length) return 'FORMERR'
    if (packet.readUInt16BE(offset) === TYPE.OPT) {
      if (query.ednsBytes !== undefined) return 'FORMERR'
      query.ednsBytes = packet.readUInt16BE(offset + 2)
      version = packet.readUInt8(offset + 5)
    }
    offset += FIELDS_BYTES + packet.readUInt16BE(offset + 8)
  }
  if (offset > packet.length) return 'FORMERR'
  return version > 0 ? 'BADVERS' : undefined
}

const scratch = Buffer.alloc(MAX_MESSAGE_BYTES)
const NO_RECORDS: readonly DnsRecord[] = []

/** Options for {@link encodeResponse}. */
export interface ResponseLimits {
  /** The size limit. Records are dropped from the end until the message fits. With 0, all records are omitted. */
  readonly maxBytes: number
  /** The UDP size to advertise to a client that uses EDNS. */
  readonly ednsBytes: number
  /** Whether the response is sent over UDP. If so, an incomplete response gets the TC (truncated) flag. */
  readonly isUdp: boolean
}

/**
 * Encodes a DNS response. `isComplete` is false if a record did not fit. Omitted TXT metadata does not count, because
 * it is optional.
 */
export function encodeResponse(
  query: Query,
  { status, answers = NO_RECORDS, authority = NO_RECORDS, additional = NO_RECORDS }: Answer,
  { maxBytes, ednsBytes, isUdp }: ResponseLimits,
): { readonly packet: Buffer; readonly isComplete: boolean } {
  const { packet, questionEnd } = query
  const hasOpt = query.ednsBytes !== undefined
  for (let i = 0; i < questionEnd; i++) scratch[i] = packet[i] as number
  const writer = new RecordWriter(questionEnd, maxBytes - (hasOpt ? OPT_BYTES : 0))
  scratch.writeUInt16BE(questionEnd > HEADER_BYTES ? 1 : 0, 4)
  scratch.writeUInt16BE(writer.writeAll(answers), 6)
  scratch.writeUInt16BE(writer.writeAll(authority), 8)
  const hasAllSections = !writer.isFull
  const written = writer.writeAll(additional)
  const isComplete = hasAllSections && (additional[written]?.type ?? 'TXT') === 'TXT'
  scratch.writeUInt16BE(written + (hasOpt ? 1 : 0), 10)
  let flags = FLAG.response | (packet.readUInt16BE(2) & FLAG.copied) | (RCODES[status] & 15)
  if (query.error === undefined && status !== 'REFUSED') flags |= FLAG.authoritative
  if (isUdp && !isComplete) flags |= FLAG.truncated
  scratch.writeUInt16BE(flags, 2)
  let end = writer.offset
  if (hasOpt) end = writeFields(scratch.writeUInt8(0, end), TYPE.OPT, ednsBytes, (RCODES[status] >> 4) << 24, 0)
  const response = Buffer.allocUnsafe(end)
  scratch.copy(response, 0, 0, end)
  return { packet: response, isComplete }
}

class RecordWriter {
  offset: number
  isFull = false
  readonly #limit: number
  readonly #names = new Map<string, number>()

  constructor(offset: number, limit: number) {
    this.offset = offset
    this.#limit = limit
  }

  /** Writes records until one does not fit, and returns the number of records written. */
  writeAll(records: readonly DnsRecord[]): number {
    let count = 0
    while (count < records.length && !this.isFull && this.#write(records[count] as DnsRecord)) count++
    if (count < records.length) this.isFull = true
    return count
  }

  #write({ name, type, ttl, data, target }: DnsRecord): boolean {
    const pointer = name === undefined ? HEADER_BYTES : this.#names.get(name)
    const owner = pointer === undefined ? encodeName(name as string) : undefined
    const fieldsAt = this.offset + (owner?.length ?? 2)
    const end = fieldsAt + FIELDS_BYTES + data.length
    if (end > this.#limit) return false
    if (owner === undefined) scratch.writeUInt16BE(POINTER | (pointer as number), this.offset)
    else {
      scratch.set(owner, this.offset)
      this.#remember(name as string, this.offset)
    }
    scratch.set(data, writeFields(fieldsAt, TYPE[type], CLASS_IN, ttl, data.length))
    if (target !== undefined) this.#remember(target, end - target.length - 2)
    this.offset = end
    return true
  }

  #remember(name: string, offset: number): void {
    if (offset <= MAX_POINTER_OFFSET) this.#names.set(name, offset)
  }
}

function writeFields(offset: number, type: number, dnsClass: number, ttl: number, dataBytes: number): number {
  scratch.writeUInt16BE(type, offset)
  scratch.writeUInt16BE(dnsClass, offset + 2)
  scratch.writeUInt32BE(ttl, offset + 4)
  return scratch.writeUInt16BE(dataBytes, offset + 8)
}
