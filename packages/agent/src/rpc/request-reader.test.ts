import { encode } from '@msgpack/msgpack'
import { describe, expect, it } from 'vitest'
import { COMMANDS } from './commands.ts'
import { RequestReader, type RpcRequest } from './request-reader.ts'

function reader(...chunks: readonly Uint8Array[]): RequestReader {
  const requests = new RequestReader(COMMANDS)
  for (const chunk of chunks) requests.push(chunk)
  return requests
}

function all(requests: RequestReader): Pick<RpcRequest, 'name' | 'seq' | 'body'>[] {
  const found: Pick<RpcRequest, 'name' | 'seq' | 'body'>[] = []
  for (let next = requests.next(); next !== undefined; next = requests.next())
    found.push({ name: next.name, seq: next.seq, body: next.body })
  return found
}

const STOP = Buffer.concat([encode({ Command: 'stop', Seq: 7 }), encode({ Stop: 3 })])
const MEMBERS = encode({ Command: 'members', Seq: 8 })

describe('RequestReader', () => {
  it('decodes requests split at any byte', () => {
    const bytes = Buffer.concat([STOP, MEMBERS, STOP])
    const requests = new RequestReader(COMMANDS)
    const found = [...bytes].flatMap((byte) => {
      requests.push(Uint8Array.of(byte))
      return all(requests)
    })
    const stop = { name: 'stop', seq: 7, body: { Stop: 3 } }
    expect(found).toEqual([stop, { name: 'members', seq: 8, body: {} }, stop])
    expect(all(reader(bytes))).toEqual(found)
  })

  it('returns unknown commands, including names of Object.prototype properties', () => {
    for (const name of ['reboot', 'constructor', '__proto__', ''])
      expect(reader(encode({ Command: name, Seq: 1 })).next()).toMatchObject({ name, command: undefined })
  })

  it('rejects an oversized or malformed request as early as possible', () => {
    const endless = Uint8Array.of(0xdb, 0xff, 0xff, 0xff, 0xff)
    expect(reader(endless).next()).toBeUndefined()
    expect(() => reader(endless, new Uint8Array(131_072)).next()).toThrow(/exceeds the limit of 131072 bytes/)
    expect(() => reader(Buffer.from('GET / HTTP/1.1\r\n')).next()).toThrow(/not a map/)
  })
})
