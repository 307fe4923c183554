import { type GoCodec, MsgpackReader } from 'hearsay-common/msgpack'
import {
  RESPONSE_HEADER,
  RESPONSE_RECORD,
  LOG_RECORD,
  MEMBER_RECORD,
  QUERY_RECORD,
  USER_RECORD,
} from '../../packages/agent/src/rpc/bodies.ts'
import { COMMANDS } from '../../packages/agent/src/rpc/commands.ts'
import { encodeResponse } from '../../packages/agent/src/rpc/encode-response.ts'
import { RequestReader, type RpcRequest } from '../../packages/agent/src/rpc/request-reader.ts'
import { readVectors } from './read-vectors.ts'
import { difference, fromHex, toHex, type Tree } from './vector-files.ts'

interface Session {
  readonly name: string
  readonly hex: string
  readonly responseHex: string
  readonly decoded: { readonly request: readonly Tree[]; readonly response: readonly Tree[] }
}

/** The result of checking the recorded sessions. */
export interface IpcOutcome {
  readonly sessions: number
  readonly requests: number
  /** The number of responses and stream records. */
  readonly responses: number
  readonly failures: readonly string[]
}

/** Returns the bytes that the client sent in each session. */
export function ipcRequests(): Uint8Array[] {
  return sessions().map(({ hex }) => fromHex(hex))
}

/** Decodes the recorded requests of Serf clients, and re-encodes the recorded responses of the Serf agent. */
export function checkIpcVectors(): IpcOutcome {
  const all = sessions()
  const outcomes = all.map((session) => {
    const requests = readRequests(fromHex(session.hex))
    const requestMismatch = difference(requests.flatMap(objectsOf), session.decoded.request, 'requests')
    const responses = reencodeResponses(session, requests)
    const responseMismatch =
      responses.join('') === session.responseHex ? undefined : `${responses.join('')} differs from the recording`
    const failures = [requestMismatch, responseMismatch].flatMap((failure) =>
      failure === undefined ? [] : `${session.name}: ${failure}`,
    )
    return { requests: requests.length, answers: responses.length, failures }
  })
  return {
    sessions: all.length,
    requests: outcomes.reduce((sum, { requests }) => sum + requests, 0),
    responses: outcomes.reduce((sum, { answers: responses }) => sum + responses, 0),
    failures: outcomes.flatMap(({ failures }) => failures),
  }
}

/** This file marks bytes with "$bin", after the new msgpack specification, while all other files use "$bytes". */
function sessions(): readonly Session[] {
  const text = JSON.stringify(readVectors<readonly Session[]>('serf-ipc/ipc.json'))
  return JSON.parse(text.replaceAll('"$bin"', '"$bytes"')) as readonly Session[]
}

/** Decodes requests as a server would when receiving two bytes at a time. */
function readRequests(bytes: Uint8Array): RpcRequest[] {
  const reader = new RequestReader(COMMANDS)
  const requests: RpcRequest[] = []
  for (let at = 0; at < bytes.length; at += 2) {
    reader.push(bytes.subarray(at, at + 2))
    for (let next = reader.next(); next !== undefined; next = reader.next()) requests.push(next)
  }
  return requests
}

/** Converts a request back to the msgpack objects that carried it. */
function objectsOf({ name, seq, command, body }: RpcRequest): object[] {
  const header = { Command: name, Seq: seq }
  return command?.request === undefined ? [header] : [header, body]
}

/** Decodes and re-encodes each response and record, and returns them in hexadecimal. */
function reencodeResponses({ responseHex, decoded }: Session, requests: readonly RpcRequest[]): string[] {
  const reader = new MsgpackReader().reset(fromHex(responseHex))
  const unanswered = new Map(requests.map(({ seq, command }) => [seq, command]))
  const written: string[] = []
  for (let object = 0; reader.remaining > 0; object++) {
    const { Seq, Error: error } = RESPONSE_HEADER.read(reader)
    const kind = unanswered.has(Seq) ? unanswered.get(Seq)?.body : recordKind(decoded.response[object + 1] ?? {})
    unanswered.delete(Seq)
    written.push(toHex(encodeResponse(Seq, error, kind, kind?.read(reader))))
    if (kind !== undefined) object++
  }
  return written
}

function recordKind(record: Tree): GoCodec<object> {
  if ('Log' in record) return LOG_RECORD
  if ('Type' in record) return RESPONSE_RECORD
  if ('Members' in record) return MEMBER_RECORD
  return record['Event'] === 'query' ? QUERY_RECORD : USER_RECORD
}
