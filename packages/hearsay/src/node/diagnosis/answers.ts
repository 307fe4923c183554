import { decodeUtf8, encodeUtf8 } from '../../base/utf8.ts'
import type { Member } from '../api.ts'
import type { CheckedOptions } from '../node-options.ts'
import type { PartitionView } from '../partition-api.ts'
import type { Runtime } from '../runtime.ts'
import { packageVersion } from '../version.ts'
import type { Chronicle } from './chronicle.ts'
import { groupOf, viewDigest } from './view-digest.ts'

/** What hearsay's own questions are answered from. */
export interface Self {
  readonly node: {
    readonly name: string
    readonly health: number
    readonly partition: { readonly view: PartitionView } | undefined
    members(): readonly Member[]
    member(name: string): Member | undefined
  }
  readonly runtime: Runtime
  readonly options: CheckedOptions
  readonly chronicle: Chronicle
  /** When the node began, ms since 1970. */
  readonly startedAt: number
}

/** How a node stands, and a digest of what it believes of the others. */
export const SURVEY = '_hearsay_survey'
/** What a node believes of its members, one after the other: asked with {@link viewRequest}. */
export const VIEW = '_hearsay_view'
/** What a node knows of one member, whose name is the payload. */
export const OPINION = '_hearsay_opinion'

/**
 * Answers to hearsay's own questions, by name: JSON, for they are rare, and must be understood by later versions. None takes
 * more bytes than there is `room` for.
 */
export const OWN_ANSWERS: Readonly<
  Record<string, (self: Self, payload: Uint8Array, room: number) => Uint8Array | undefined>
> = {
  [SURVEY]: (self, _payload, room) => fitting(surveyOf(self), room),
  [VIEW]: answerView,
  [OPINION]: answerOpinion,
}

/**
 * Asks for a part of a view.
 * @param groups of members, by number; @param after the last name that is known already
 */
export function viewRequest(groups: readonly number[], after: string): Uint8Array {
  const bits = new DataView(new ArrayBuffer(4))
  for (const group of groups) bits.setUint32(0, bits.getUint32(0) | (1 << group))
  return Buffer.concat([new Uint8Array(bits.buffer), encodeUtf8(after)])
}

function surveyOf({ node, runtime, options, startedAt }: Self): object {
  const at = runtime.wallClock()
  return {
    view: viewDigest(node.members()),
    version: ownVersion(),
    at,
    upMs: at - startedAt,
    health: node.health,
    lagMs: Math.round(runtime.traffic().eventLoopLagMs),
    keys: (options.keyring?.fingerprints ?? []).slice(0, MAX_KEYS),
    standing: node.partition?.view.standing ?? null,
  }
}

/** A ring has two or three while a key is changed. */
const MAX_KEYS = 8

let version: string | null | undefined

/** Null where the package is not at hand, as in a bundle. */
function ownVersion(): string | null {
  try {
    version ??= packageVersion()
  } catch {
    version = null
  }
  return version
}

function answerView({ node }: Self, payload: Uint8Array, room: number): Uint8Array | undefined {
  if (payload.length < 4) return undefined
  const bits = new DataView(payload.buffer, payload.byteOffset).getUint32(0)
  const after = decodeUtf8(payload, 4)
  const wanted = node.members().filter(({ name }) => name > after && (bits & (1 << groupOf(name))) !== 0)
  const members = wanted.map(({ name, status, incarnation }) => [name, status, incarnation])
  const fits = asMany(members, (some) => ({ members: some, more: some.length < members.length }), room)
  return fits
}

/** The member as it is here, and the last of what this node remembers of it. */
function answerOpinion({ node, chronicle }: Self, payload: Uint8Array, room: number): Uint8Array | undefined {
  const name = decodeUtf8(payload)
  const { status = null, incarnation = 0 } = node.member(name) ?? {}
  const facts = chronicle.of(name).facts.toReversed()
  return asMany(facts, (some) => ({ status, incarnation, facts: some.toReversed() }), room)
}

/** The answer with as many of the items as there is room for, from the first on. */
function asMany<T>(items: readonly T[], answer: (some: readonly T[]) => object, room: number): Uint8Array | undefined {
  let [least, most] = [0, items.length]
  while (least < most) {
    const middle = Math.ceil((least + most) / 2)
    if (fitting(answer(items.slice(0, middle)), room) === undefined) most = middle - 1
    else least = middle
  }
  return fitting(answer(items.slice(0, least)), room)
}

function fitting(answer: object, room: number): Uint8Array | undefined {
  const bytes = encodeUtf8(JSON.stringify(answer))
  return bytes.length <= room ? bytes : undefined
}
