import { describe, expect, it } from 'vitest'
import { checkGossipSubVectors } from '../../../vectors/check-gossipsub-vectors.ts'
import { decodeRpc } from './rpc-reader.ts'

const hex = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'hex'))

describe('the GossipSub codec', () => {
  it('encodes, decodes, signs and validates as libp2p does', () => {
    const { compared, failures } = checkGossipSubVectors()
    expect(failures).toEqual([])
    expect(Object.fromEntries(compared)).toEqual({
      key: 3,
      'signed-message': 13,
      'unsigned-message': 3,
      validate: 55,
      rpc: 34,
      decode: 9,
    })
  })

  it('follows protobuf where the reference implementation does not', () => {
    const twice = decodeRpc(hex('1a081a060a04746573741a081a060a0474657374'))
    expect(twice.control?.graft).toEqual([{ topic: 'test' }, { topic: 'test' }])
    expect(() => decodeRpc(hex('0001'))).toThrow('field no 0')
    expect(() => decodeRpc(hex('0f00'))).toThrow('wire type 7')
  })
})
