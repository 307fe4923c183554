import { answerBytes } from '../../packages/agent/src/rpc/answer-bytes.ts'
import {
  ANSWER_HEADER,
  ANSWER_RECORD,
  LOG_RECORD,
  MEMBER_RECORD,
  QUERY_RECORD,
  USER_RECORD,
} from '../../packages/agent/src/rpc/bodies.ts'
import { COMMANDS } from '../../packages/agent/src/rpc/commands.ts'
import { RequestReader, type RpcRequest } from '../../packages/agent/src/rpc/request-reader.ts'
import type { Kind } from '../../packages/hearsay/src/codec/msgpack/kinds.ts'
import { Reader } from '../../packages/hearsay/src/codec/msgpack/reader.ts'
import { readVectors } from './read-vectors.ts'
import { difference, fromHex, toHex, type Tree } from './vector-files.ts'

interface Session {
  readonly name: string
  readonly hex: string
  readonly responseHex: string
  readonly decoded: { readonly request: readonly Tree[]; readonly response: readonly Tree[] }
}

/** What became of the recorded sessions. */
export interface IpcOutcome {
  readonly sessions: number
  readonly requests: number
  /** Answers and records. */
  readonly answers: number
  readonly failures: readonly string[]
}

/** What the clients sent in each session. */
export function ipcRequests(): Uint8Array[] {
  return sessions().map(({ hex }) => fromHex(hex))
}

/** Reads what Serf's clients were recorded to send, and writes what its agent has answered. */
export function checkIpcVectors(): IpcOutcome {
  const all = sessions()
  const outcomes = all.map((session) => {
    const requests = readRequests(fromHex(session.hex))
    const wrong = difference(requests.flatMap(objectsOf), session.decoded.request, 'requests')
    const answers = writeAnswers(session, requests)
    const wrongBytes = answers.join('') === session.responseHex ? undefined : `${answers.join('')} is not what was sent`
    const failures = [wrong, wrongBytes].flatMap((failure) => (failure === undefined ? [] : `${session.name}: ${failure}`))
    return { requests: requests.length, answers: answers.length, failures }
  })
  return {
    sessions: all.length,
    requests: outcomes.reduce((sum, { requests }) => sum + requests, 0),
    answers: outcomes.reduce((sum, { answers }) => sum + answers, 0),
    failures: outcomes.flatMap(({ failures }) => failures),
  }
}

/** Bytes are called "$bin" here, as in msgpack's new specification, and "$bytes" in all other files. */
function sessions(): readonly Session[] {
  const text = JSON.stringify(readVectors<readonly Session[]>('serf-ipc/ipc.json'))
  return JSON.parse(text.replaceAll('"$bin"', '"$bytes"')) as readonly Session[]
}

/** As a server reads them that gets two bytes at a time. */
function readRequests(bytes: Uint8Array): RpcRequest[] {
  const reader = new RequestReader(COMMANDS)
  const requests: RpcRequest[] = []
  for (let at = 0; at < bytes.length; at += 2) {
    reader.push(bytes.subarray(at, at + 2))
    for (let next = reader.next(); next !== undefined; next = reader.next()) requests.push(next)
  }
  return requests
}

/** A request as the objects that it came in. */
function objectsOf({ name, seq, command, body }: RpcRequest): object[] {
  const header = { Command: name, Seq: seq }
  return command?.request === undefined ? [header] : [header, body]
}

/** Each answer and record, read and written again, in hexadecimal. */
function writeAnswers({ responseHex, decoded }: Session, requests: readonly RpcRequest[]): string[] {
  const reader = new Reader().reset(fromHex(responseHex))
  const unanswered = new Map(requests.map(({ seq, command }) => [seq, command]))
  const written: string[] = []
  for (let object = 0; reader.remaining > 0; object++) {
    const { Seq, Error: error } = ANSWER_HEADER.read(reader)
    const kind = unanswered.has(Seq) ? unanswered.get(Seq)?.body : recordKind(decoded.response[object + 1] ?? {})
    unanswered.delete(Seq)
    written.push(toHex(answerBytes(Seq, error, kind, kind?.read(reader))))
    if (kind !== undefined) object++
  }
  return written
}

function recordKind(record: Tree): Kind<object> {
  if ('Log' in record) return LOG_RECORD
  if ('Type' in record) return ANSWER_RECORD
  if ('Members' in record) return MEMBER_RECORD
  return record['Event'] === 'query' ? QUERY_RECORD : USER_RECORD
}
