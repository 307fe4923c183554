import { DecodeError } from 'hearsay-common'
import { ItemSet } from '../../packages/extras/src/reconcile/items/item-set.ts'
import { fingerprint } from '../../packages/extras/src/reconcile/ranges/fingerprint.ts'
import { RangeInitiator, RangeResponder } from '../../packages/extras/src/reconcile/ranges/negentropy.ts'
import { ReconcileError } from '../../packages/extras/src/reconcile/protocol.ts'
import { sha256 } from '../support/sha256.ts'
import { readVectors } from './read-vectors.ts'
import { fromHex, toHex } from './vector-files.ts'

type ListedItem = readonly [time: number, id: string]

/** A set, given as a list of items or as a rule that generates them. */
interface SetSpec {
  readonly items?: readonly ListedItem[]
  readonly rule?: {
    readonly prefix: string
    readonly ts: { readonly base: number; readonly div: number; readonly step: number }
    readonly ranges: readonly (readonly [from: number, to: number])[]
  }
  readonly count?: number
  readonly itemsSha256?: string
}

interface SessionCase {
  readonly kind: 'session'
  readonly frameSizeLimitInitiator: number
  readonly frameSizeLimitResponder: number
  readonly initiatorSet: SetSpec
  readonly responderSet: SetSpec
  readonly messages: readonly string[]
  readonly have: readonly string[]
  readonly need: readonly string[]
}

interface FingerprintCase {
  readonly kind: 'fingerprint'
  readonly ids?: readonly string[]
  readonly count: number
  readonly fingerprint: string
}

interface RawCase {
  readonly kind: 'raw'
  readonly role: 'initiator' | 'responder'
  readonly ownSet: SetSpec
  readonly input: string
  readonly reply?: string
  readonly error?: true
}

type NegentropyCase = (SessionCase | FingerprintCase | RawCase) & { readonly name: string }

/** The number of cases of each kind, the number of messages, and any failures. */
export interface NegentropyOutcome {
  readonly cases: ReadonlyMap<string, number>
  readonly messages: number
  readonly failures: readonly string[]
}

/** Checks every message, fingerprint and rejection against Negentropy's reference implementation. */
export function checkNegentropyVectors(): NegentropyOutcome {
  const { cases } = readVectors<{ readonly cases: readonly NegentropyCase[] }>('negentropy/negentropy.json')
  const counts = new Map<string, number>()
  const failures: string[] = []
  let messages = 0
  for (const vector of cases) {
    counts.set(vector.kind, (counts.get(vector.kind) ?? 0) + 1)
    if (vector.kind === 'session') messages += vector.messages.length
    failures.push(...differences(vector).map((difference) => `${vector.name}: ${difference}`))
  }
  return { cases: counts, messages, failures }
}

function differences(vector: NegentropyCase): string[] {
  switch (vector.kind) {
    case 'session':
      return checkSession(vector)
    case 'fingerprint':
      return checkFingerprint(vector)
    case 'raw':
      return checkRaw(vector)
    default:
      return ['unknown case kind']
  }
}

function checkSession(vector: SessionCase): string[] {
  const initiator = new RangeInitiator(setOf(vector.initiatorSet), vector.frameSizeLimitInitiator)
  const responder = new RangeResponder(setOf(vector.responderSet), vector.frameSizeLimitResponder)
  const sent: string[] = []
  for (let message: Uint8Array | undefined = initiator.first(); message !== undefined; ) {
    const reply = responder.respond(message)
    sent.push(toHex(message), toHex(reply))
    if (sent.length > vector.messages.length) break
    message = initiator.next(reply)
  }
  const { have, need } = initiator.difference
  const firstMismatch = sent.findIndex((message, i) => message !== vector.messages[i])
  return [
    ...(firstMismatch === -1
      ? []
      : [
          `message ${firstMismatch} is ${sent[firstMismatch]?.slice(0, 200)}, not ${vector.messages[firstMismatch]?.slice(0, 200)}`,
        ]),
    ...mismatches('the number of messages', String(sent.length), String(vector.messages.length)),
    ...mismatches('the initiator-only set', have.map(toHex).sort().join(), vector.have.join()),
    ...mismatches('the responder-only set', need.map(toHex).sort().join(), vector.need.join()),
  ]
}

function checkFingerprint({ ids, count, fingerprint: expected }: FingerprintCase): string[] {
  const set = new ItemSet()
  const list = ids ?? Array.from({ length: count }, (_, i) => idOf(`ng-fp:${i}`))
  for (const id of list) set.add({ time: 0, id: fromHex(id) })
  return mismatches('the fingerprint', toHex(fingerprint(set, 0, set.size)), expected)
}

function checkRaw({ role, ownSet, input, reply, error }: RawCase): string[] {
  const set = setOf(ownSet)
  try {
    const ours =
      role === 'initiator'
        ? new RangeInitiator(set).next(fromHex(input))
        : new RangeResponder(set).respond(fromHex(input))
    return error ? ['invalid input was accepted'] : mismatches('the reply', toHex(ours ?? new Uint8Array(0)), reply)
  } catch (thrown) {
    if (error && (thrown instanceof DecodeError || thrown instanceof ReconcileError)) return []
    throw thrown
  }
}

function setOf(from: SetSpec): ItemSet {
  const set = new ItemSet()
  const items = from.items ?? itemsOfRule(from)
  for (const [time, id] of items) set.add({ time, id: fromHex(id) })
  if (set.size !== items.length) throw new Error('two items of the case were treated as duplicates')
  return set
}

/** @throws Error if the generated items do not match the recorded count and hash */
function itemsOfRule({ rule, count, itemsSha256 }: SetSpec): ListedItem[] {
  if (rule === undefined) throw new Error('a set has neither items nor a rule')
  const { prefix, ts, ranges } = rule
  const items = ranges.flatMap(([from, to]) =>
    Array.from({ length: to - from }, (_, k): ListedItem => {
      const i = from + k
      return [ts.base + Math.floor(i / ts.div) * ts.step, idOf(`${prefix}:${i}`)]
    }),
  )
  items.sort(([time, id], [otherTime, otherId]) => time - otherTime || (id < otherId ? -1 : 1))
  const hash = toHex(sha256(Buffer.from(items.map(([time, id]) => `${time},${id}\n`).join(''))))
  if (items.length !== count || hash !== itemsSha256) throw new Error(`the rule of ${prefix} was misread`)
  return items
}

function idOf(text: string): string {
  return toHex(sha256(Buffer.from(text)))
}

function mismatches(label: string, ours: string, theirs: string | undefined): string[] {
  return ours === theirs ? [] : [`${label} is ${ours.slice(0, 200)}, not ${theirs?.slice(0, 200)}`]
}
