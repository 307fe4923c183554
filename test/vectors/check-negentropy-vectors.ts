import { DecodeError, ItemSet, RangeAnswerer, RangeAsker, ReconcileError } from '../../packages/hearsay/src/protocols/state/index.ts'
import { fingerprint } from '../../packages/hearsay/src/protocols/state/reconcile/ranges/fingerprint.ts'
import { sha256 } from '../support/sha256.ts'
import { readVectors } from './read-vectors.ts'
import { fromHex, toHex } from './vector-files.ts'

type ListedItem = readonly [time: number, id: string]

/** A set as it is, or the rule that makes it. */
interface SetOf {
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
  readonly initiatorSet: SetOf
  readonly responderSet: SetOf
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
  readonly ownSet: SetOf
  readonly input: string
  readonly reply?: string
  readonly error?: true
}

type NegentropyCase = (SessionCase | FingerprintCase | RawCase) & { readonly name: string }

/** What became of the file: how many cases of each kind, how many messages, and what was wrong. */
export interface NegentropyOutcome {
  readonly cases: ReadonlyMap<string, number>
  readonly messages: number
  readonly failures: readonly string[]
}

/** Holds every message, fingerprint and refusal against what Negentropy's reference gives. */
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
      return ofSession(vector)
    case 'fingerprint':
      return ofFingerprint(vector)
    case 'raw':
      return ofRaw(vector)
    default:
      return ['of a kind that is not known here']
  }
}

function ofSession(vector: SessionCase): string[] {
  const asker = new RangeAsker(setOf(vector.initiatorSet), vector.frameSizeLimitInitiator)
  const answerer = new RangeAnswerer(setOf(vector.responderSet), vector.frameSizeLimitResponder)
  const sent: string[] = []
  for (let message: Uint8Array | undefined = asker.first(); message !== undefined; ) {
    const reply = answerer.answer(message)
    sent.push(toHex(message), toHex(reply))
    if (sent.length > vector.messages.length) break
    message = asker.next(reply)
  }
  const { have, need } = asker.difference
  const wrong = sent.findIndex((message, i) => message !== vector.messages[i])
  return [
    ...(wrong === -1 ? [] : [`message ${wrong} is ${sent[wrong]?.slice(0, 200)}, not ${vector.messages[wrong]?.slice(0, 200)}`]),
    ...unlike('the number of messages', String(sent.length), String(vector.messages.length)),
    ...unlike('what only the initiator has', have.map(toHex).sort().join(), vector.have.join()),
    ...unlike('what only the responder has', need.map(toHex).sort().join(), vector.need.join()),
  ]
}

function ofFingerprint({ ids, count, fingerprint: expected }: FingerprintCase): string[] {
  const set = new ItemSet()
  const list = ids ?? Array.from({ length: count }, (_, i) => idOf(`ng-fp:${i}`))
  for (const id of list) set.add({ time: 0, id: fromHex(id) })
  return unlike('it', toHex(fingerprint(set, 0, set.size)), expected)
}

function ofRaw({ role, ownSet, input, reply, error }: RawCase): string[] {
  const set = setOf(ownSet)
  try {
    const ours = role === 'initiator' ? new RangeAsker(set).next(fromHex(input)) : new RangeAnswerer(set).answer(fromHex(input))
    return error ? ['bytes were read that must be refused'] : unlike('the reply', toHex(ours ?? new Uint8Array(0)), reply)
  } catch (thrown) {
    if (error && (thrown instanceof DecodeError || thrown instanceof ReconcileError)) return []
    throw thrown
  }
}

function setOf(from: SetOf): ItemSet {
  const set = new ItemSet()
  const items = from.items ?? itemsOfRule(from)
  for (const [time, id] of items) set.add({ time, id: fromHex(id) })
  if (set.size !== items.length) throw new Error('an item of the case was taken for another')
  return set
}

/** @throws Error unless they are the items that the case was made with */
function itemsOfRule({ rule, count, itemsSha256 }: SetOf): ListedItem[] {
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

function unlike(what: string, ours: string, theirs: string | undefined): string[] {
  return ours === theirs ? [] : [`${what} is ${ours.slice(0, 200)}, not ${theirs?.slice(0, 200)}`]
}
