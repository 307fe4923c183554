import { Reader } from '../msgpack/reader.ts'
import { Writer } from '../msgpack/writer.ts'
import { WireError } from '../wire-error.ts'
import { KEY_REQUEST, KEY_RESPONSE, SERF_IDS } from './bodies.ts'

/** What a member answers to a query about keys. */
export interface KeyAnswer {
  /** Whether it has done what it was asked for. */
  readonly isDone: boolean
  /** Why not, or what else there is to say. */
  readonly message: string
  /** Base64: all that it has, if that was the question. */
  readonly keys: readonly string[]
  /** Base64: the one that encrypts; empty for Serf up to 0.9.2. */
  readonly primaryKey: string
}

/** The payload of a query about a key (wire facts, section 12, type 7); no bytes where none is meant. */
export function encodeKeyRequest(key: Uint8Array): Uint8Array {
  const writer = new Writer()
  writer.byte(SERF_IDS.keyRequest)
  KEY_REQUEST.write(writer, { Key: key })
  return writer.copy()
}

/** Which key is meant. @throws WireError if it is no such query */
export function decodeKeyRequest(payload: Uint8Array): Uint8Array {
  return KEY_REQUEST.read(bodyOf(payload, SERF_IDS.keyRequest, 'no query about a key')).Key
}

/** The payload of an answer (type 8). */
export function encodeKeyAnswer({ isDone, message, keys, primaryKey }: KeyAnswer): Uint8Array {
  const writer = new Writer()
  writer.byte(SERF_IDS.keyResponse)
  KEY_RESPONSE.write(writer, { Result: isDone, Message: message, Keys: keys, PrimaryKey: primaryKey })
  return writer.copy()
}

/** @throws WireError if it is no such answer */
export function decodeKeyAnswer(payload: Uint8Array): KeyAnswer {
  const body = KEY_RESPONSE.read(bodyOf(payload, SERF_IDS.keyResponse, 'no answer to a query about keys'))
  return { isDone: body.Result, message: body.Message, keys: body.Keys, primaryKey: body.PrimaryKey }
}

function bodyOf(payload: Uint8Array, id: number, otherwise: string): Reader {
  if (payload[0] !== id) throw new WireError('ERR_BAD_VALUE', otherwise)
  return new Reader().reset(payload, 1)
}
