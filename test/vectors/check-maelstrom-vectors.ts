import { RecordingEnv } from '../../packages/hearsay/src/core/recording-env.ts'
import {
  type Body,
  type Envelope,
  ERROR_CODES,
  isDefinite,
  isWorkload,
  type Json,
  type JsonObject,
  MaelstromServer,
  readEnvelope,
  UNSUPPORTED_WORKLOADS,
  type WorkloadName,
  WORKLOADS,
} from '../../packages/lab/src/maelstrom/index.ts'
import { readVectors } from './read-vectors.ts'

interface ErrorCode {
  readonly kind: 'error-code'
  readonly code: number
  readonly errorName: string
  readonly definite: boolean
}

interface ErrorRule {
  readonly kind: 'error-rule'
  readonly reservedRange: readonly [number, number]
  readonly customFrom: number
  readonly customDefinite: boolean
}

interface Exchange {
  readonly kind: 'exchange'
  readonly workload: string
  readonly lines: readonly { readonly request: string; readonly expectedReply: Json }[]
  readonly note?: string
}

interface Schema {
  readonly kind: 'schema'
  readonly workload: string
  readonly requestType: string
  readonly requestRequired: readonly string[]
  readonly replyType: string
  readonly replyRequired: readonly string[]
}

interface BodyCase {
  readonly kind: 'body'
  readonly line?: string
  readonly request?: Body
}

type MaelstromCase = { readonly name: string } & (ErrorCode | ErrorRule | Exchange | Schema | BodyCase)

/** The number of cases checked for each kind, and any failures. */
export interface MaelstromOutcome {
  readonly checked: ReadonlyMap<string, number>
  /** The number of cases for unsupported workloads. */
  readonly unsupported: number
  readonly failures: readonly string[]
}

/** Wraps a server and captures its output. */
class Conversation {
  readonly #server: MaelstromServer
  #written: string[] = []

  constructor(workload: WorkloadName) {
    this.#server = new MaelstromServer(workload, {
      environment: (self) => new RecordingEnv({ self }),
      write: (line) => this.#written.push(line),
      warn: () => {},
    })
  }

  /** Sends a line and returns the responses. */
  send(line: string): Envelope[] {
    this.#server.onLine(line)
    const lines = this.#written
    this.#written = []
    return lines.map((text) => readEnvelope(text) as Envelope)
  }

  /** Sends a request and returns the response body, or `undefined` unless there is exactly one response. */
  request(body: JsonObject): Body | undefined {
    const replies = this.send(JSON.stringify({ src: 'c1', dest: 'n1', body }))
    return replies.length === 1 ? replies[0]?.body : undefined
  }

  static initialized(workload: WorkloadName): Conversation {
    const conversation = new Conversation(workload)
    conversation.request({ type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1', 'n2', 'n3'] })
    return conversation
  }
}

/** Valid requests, by workload and type. */
const SAMPLES: Readonly<Record<string, JsonObject>> = {
  'broadcast broadcast': { message: 5 },
  'broadcast read': {},
  'echo echo': { echo: 'hello' },
  'g-counter add': { delta: 5 },
  'g-set read': {},
  'pn-counter add': { delta: -5 },
  'pn-counter read': {},
  'txn-rw-register txn': { txn: [['w', 1, 2]] },
  'unique-ids generate': {},
}
/** The workload that each standalone message type belongs to. */
const WORKLOAD_BY_TYPE: Readonly<Record<string, string>> = { poll: 'kafka', ts: 'lin-tso' }
const DATABASE = /database before: \{(\d+):(\d+)\}; after: \{(\d+):(\d+),(\d+):(\d+)\}/

/** Checks the Maelstrom server against every case. */
export function checkMaelstromVectors(): MaelstromOutcome {
  const { cases } = readVectors<{ readonly cases: readonly MaelstromCase[] }>('maelstrom/maelstrom.json')
  const checked = new Map<string, number>()
  const failures: string[] = []
  let unsupported = 0
  for (const vector of cases) {
    checked.set(vector.kind, (checked.get(vector.kind) ?? 0) + 1)
    failures.push(...checkCase(vector).map((failure) => `${vector.name}: ${failure}`))
    if ('workload' in vector && UNSUPPORTED_WORKLOADS[vector.workload] !== undefined) unsupported++
  }
  return { checked, unsupported, failures }
}

function checkCase(vector: MaelstromCase): string[] {
  switch (vector.kind) {
    case 'error-code':
      return checkCode(vector)
    case 'error-rule':
      return checkRule(vector)
    case 'exchange':
      return workloadsOf(vector.workload, (workload) => checkExchange(vector, workload))
    case 'schema':
      return workloadsOf(vector.workload, (workload) => checkSchema(vector, workload))
    case 'body':
      return checkBody(vector)
    default:
      return [`unknown case kind ${String((vector as { kind: unknown }).kind)}`]
  }
}

/**
 * A workload must be either implemented or listed as unsupported with a reason. "any" means every implemented workload.
 */
function workloadsOf(name: string, check: (workload: WorkloadName) => string[]): string[] {
  if (name === 'any') return Object.keys(WORKLOADS).flatMap((workload) => check(workload as WorkloadName))
  if (isWorkload(name)) return check(name)
  return (UNSUPPORTED_WORKLOADS[name] ?? '').length > 20
    ? []
    : [`${name} is neither implemented nor listed as unsupported with a reason`]
}

function checkCode({ code, errorName, definite }: ErrorCode): string[] {
  const ours = (ERROR_CODES as Readonly<Record<string, number>>)[errorName]
  return [
    ...(ours === code ? [] : [`${errorName} is ${ours} here, not ${code}`]),
    ...(isDefinite(code) === definite ? [] : [`${code} should ${definite ? '' : 'not '}be definite`]),
  ]
}

function checkRule({ reservedRange, customFrom, customDefinite }: ErrorRule): string[] {
  const outside = Object.values(ERROR_CODES).filter((code) => code < reservedRange[0] || code > reservedRange[1])
  return [
    ...outside.map((code) => `${code} is not among the reserved codes`),
    ...(isDefinite(customFrom) === customDefinite ? [] : [`${customFrom} has the wrong definiteness`]),
  ]
}

function checkExchange({ lines, note = '' }: Exchange, workload: WorkloadName): string[] {
  const conversation = new Conversation(workload)
  const numbers = DATABASE.exec(note)?.slice(1).map(Number) ?? []
  const failure: string[] = []
  for (const [i, { request, expectedReply }] of lines.entries()) {
    const replies = conversation.send(request)
    const [answer] = replies
    if (replies.length !== 1 || !matches(expectedReply, answer as unknown as Json))
      failure.push(`${workload}, line ${i + 1} got ${JSON.stringify(replies)}`)
    const [key, value] = numbers
    if (i === 0 && key !== undefined)
      conversation.request({ type: 'txn', msg_id: 99, txn: [['w', key, value as number]] })
  }
  return [...failure, ...checkDatabase(conversation, numbers.slice(2))]
}

function checkDatabase(conversation: Conversation, [a, aValue, b, bValue]: readonly number[]): string[] {
  if (a === undefined || b === undefined) return []
  const read = ['r', 'r'].map((kind, i): Json => [kind, i === 0 ? a : b, null])
  const after = JSON.stringify(conversation.request({ type: 'txn', msg_id: 100, txn: read })?.['txn'])
  const expected = JSON.stringify([
    ['r', a, aValue],
    ['r', b, bValue],
  ])
  return after === expected ? [] : [`the final state is ${after}, not ${expected}`]
}

/** Returns whether the actual value contains everything expected. Lists of numbers are compared as sets. */
function matches(expected: Json | undefined, actual: Json | undefined): boolean {
  if (isObject(expected)) {
    if ('$optional' in expected) return actual === undefined || typeof actual === expected['$optional']
    if ('$any' in expected) return actual !== undefined
    return isObject(actual) && Object.entries(expected).every(([field, value]) => matches(value, actual[field]))
  }
  if (!Array.isArray(expected) || !Array.isArray(actual)) return JSON.stringify(expected) === JSON.stringify(actual)
  if (expected.every((item) => typeof item === 'number')) {
    return expected.length === actual.length && expected.every((item) => actual.includes(item))
  }
  return expected.length === actual.length && expected.every((item: Json, i) => matches(item, actual[i] as Json))
}

function isObject(json: Json | undefined): json is JsonObject {
  return typeof json === 'object' && json !== null && !Array.isArray(json)
}

function checkSchema(schema: Schema, workload: WorkloadName): string[] {
  const sample = SAMPLES[`${workload} ${schema.requestType}`]
  if (sample === undefined) return ['no sample request for this type']
  const request: JsonObject = { ...sample, type: schema.requestType, msg_id: 7 }
  const reply = Conversation.initialized(workload).request(request)
  const missing = schema.replyRequired.filter((field) => reply?.[field] === undefined)
  return [
    ...(reply?.type === schema.replyType ? [] : [`the reply is ${JSON.stringify(reply)}`]),
    ...missing.map((field) => `the reply has no ${field}`),
    ...schema.requestRequired.flatMap((field) => checkMissingField(workload, request, field)),
  ]
}

/** A request without a required field is malformed. Without `msg_id`, no reply is expected. */
function checkMissingField(workload: WorkloadName, request: JsonObject, field: string): string[] {
  const { [field]: _left, ...rest } = request
  const reply = Conversation.initialized(workload).request(rest)
  const code = field === 'msg_id' ? undefined : ERROR_CODES['malformed-request']
  return reply?.['code'] === code ? [] : [`without ${field} the reply is ${JSON.stringify(reply)}`]
}

function checkBody({ line, request }: BodyCase): string[] {
  if (request !== undefined)
    return workloadsOf(WORKLOAD_BY_TYPE[request.type] ?? '', () => ['expected an unsupported workload'])
  const read = readEnvelope(line ?? '')
  if ('reason' in read) return [`cannot be parsed: ${read.reason}`]
  const { src, dest, body } = read
  const isRight = src === undefined && dest === 'c1' && body.type === 'echo_ok' && body.in_reply_to === 1
  const replies = Conversation.initialized('echo').send(line ?? '')
  return [
    ...(isRight ? [] : ['parsed incorrectly']),
    ...(replies.length === 0 ? [] : ['the server replied to a reply']),
  ]
}
