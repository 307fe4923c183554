import { createCipheriv } from 'node:crypto'
import type { WireCipher } from '../../packages/hearsay/src/codec/index.ts'

/** An input that crashes, or used to crash, a Go peer. */
export interface CrashInput {
  readonly description: string
  readonly channel: 'udp' | 'tcp'
  /** The bytes without label and encryption. */
  readonly plain: Uint8Array
}

/** Encodes a name as a msgpack fixstr. */
function key(name: string): number[] {
  return [0xa0 + name.length, ...Buffer.from(name)]
}

/** Encodes bytes in the old msgpack raw format. */
function raw(bytes: readonly number[]): number[] {
  return [0xa0 + bytes.length, ...bytes]
}

/** Encodes the fields of a member at 127.9.9.9 with the given number of version bytes. */
function member(nameField: string, versions: number): number[] {
  const vsn = [1, 5, 2, 2, 5].slice(0, versions)
  const address = [...key('Addr'), ...raw([127, 9, 9, 9]), ...key('Incarnation'), 1, ...key('Meta'), 0xc0]
  return [...address, ...key(nameField), ...key('short'), ...key('Port'), 0xcd, 0x1f, 0x0a, ...key('Vsn'), ...raw(vsn)]
}

/** Encodes a push/pull header. 0xff means -1. */
function header(nodes: number, stateLength: number): number[] {
  return [6, 0x83, ...key('Join'), 0xc2, ...key('Nodes'), nodes, ...key('UserStateLen'), stateLength]
}

function crashInput(description: string, channel: 'udp' | 'tcp', bytes: readonly number[]): CrashInput {
  return { description, channel, plain: Uint8Array.from(bytes) }
}

/** Compressed data that decompresses to nothing: a clear code and an end code. */
const EMPTY_COMPRESSED = [9, 0x82, ...key('Algo'), 0, ...key('Buf'), ...raw([0x00, 0x03, 0x02])]
const SHORT = [1, 2, 3, 4, 5]

/** All known crash inputs. A node must survive each of them. */
export const CRASH_INPUTS: readonly CrashInput[] = [
  crashInput('a checksum without a message', 'udp', [12, 0, 0, 0, 0]),
  crashInput('an empty compressed message', 'udp', EMPTY_COMPRESSED),
  crashInput('an empty datagram', 'udp', []),
  crashInput('a compound with an empty part', 'udp', [7, 1, 0, 0]),
  crashInput('a compound with an empty part among others', 'udp', [7, 2, 0, 0, 0, 1, 2]),
  crashInput('a compound with an empty compressed part', 'udp', [
    7,
    1,
    0,
    EMPTY_COMPRESSED.length,
    ...EMPTY_COMPRESSED,
  ]),
  ...SHORT.map((n) => crashInput(`an alive with ${n} version bytes`, 'udp', [4, 0x86, ...member('Node', n)])),
  ...SHORT.map((n) =>
    crashInput(`a table with ${n} version bytes`, 'tcp', [
      ...header(1, 0),
      0x87,
      ...member('Name', n),
      ...key('State'),
      0,
    ]),
  ),
  crashInput('an empty compressed message', 'tcp', EMPTY_COMPRESSED),
  crashInput('a negative count of members', 'tcp', header(0xff, 0)),
  crashInput('a negative length of state', 'tcp', header(0, 0xff)),
  crashInput('a negative length of a user message', 'tcp', [8, 0x81, ...key('UserMsgLen'), 0xff]),
]

/** Returns validly encrypted messages with invalid contents: empty, or with bad version 0 padding. */
export function encryptedCrashInputs(cipher: WireCipher, secret: Uint8Array, aad: Uint8Array): Uint8Array[] {
  const block = (last: number): Uint8Array => Uint8Array.from({ length: 16 }, (_, i) => (i === 15 ? last : 1))
  const padded = [block(0), block(17), block(255), block(2), new Uint8Array(16).fill(16), new Uint8Array(0)]
  return [cipher.encrypt(new Uint8Array(0), aad), ...padded.map((plain) => encryptVersion0(secret, plain, aad))]
}

/** Encrypts with memberlist's version 0, but without adding padding. */
function encryptVersion0(secret: Uint8Array, plain: Uint8Array, aad: Uint8Array): Uint8Array {
  const nonce = new Uint8Array(12).fill(7)
  const cipher = createCipheriv('aes-256-gcm', secret, nonce)
  cipher.setAAD(aad)
  const text = Buffer.concat([cipher.update(plain), cipher.final()])
  return Uint8Array.from(Buffer.concat([Uint8Array.of(0), nonce, text, cipher.getAuthTag()]))
}
