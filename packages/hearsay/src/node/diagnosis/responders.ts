import { decodeUtf8, encodeUtf8 } from '../../base/utf8.ts'
import type { Member } from '../api.ts'
import type { CheckedOptions } from '../node-options.ts'
import type { PartitionView } from '../partition-api.ts'
import type { Runtime } from '../runtime.ts'
import { VERSION } from '../version.ts'
import type { MemberHistoryLog } from './member-history-log.ts'
import { groupOf, viewDigest } from './view-digest.ts'

/** The node state from which the built-in diagnostic queries are answered. */
export interface DiagnosticContext {
  readonly node: {
    readonly name: string
    readonly health: number
    readonly partition: { readonly view: PartitionView } | undefined
    members(): readonly Member[]
    member(name: string): Member | undefined
  }
  readonly runtime: Runtime
  readonly options: CheckedOptions
  readonly history: MemberHistoryLog
  /** When the node started, in milliseconds since the Unix epoch. */
  readonly startedAt: number
}

/** The query for a node's status and a digest of its member list. */
export const SURVEY = '_hearsay_survey'
/** The query for a page of a node's member list. The payload comes from {@link viewRequest}. */
export const VIEW = '_hearsay_view'
/** The query for a node's status and history of the member named in the payload. */
export const OPINION = '_hearsay_opinion'

/**
 * Handlers for the built-in diagnostic queries, by name. Responses are JSON, because they are rare and later versions
 * must be able to read them. A response never exceeds `maxBytes`.
 */
export const DIAGNOSTIC_RESPONDERS: Readonly<
  Record<string, (self: DiagnosticContext, payload: Uint8Array, maxBytes: number) => Uint8Array | undefined>
> = {
  [SURVEY]: (self, _payload, maxBytes) => encodeIfFits(buildSurvey(self), maxBytes),
  [VIEW]: respondWithView,
  [OPINION]: respondWithOpinion,
}

/**
 * Encodes a request for a page of a member list.
 *
 * @param groups - The digest groups to include.
 * @param after - The last member name of the previous page.
 */
export function viewRequest(groups: readonly number[], after: string): Uint8Array {
  const bits = new DataView(new ArrayBuffer(4))
  for (const group of groups) bits.setUint32(0, bits.getUint32(0) | (1 << group))
  return Buffer.concat([new Uint8Array(bits.buffer), encodeUtf8(after)])
}

function buildSurvey({ node, runtime, options, startedAt }: DiagnosticContext): object {
  const at = runtime.wallClock()
  return {
    view: viewDigest(node.members()),
    version: VERSION,
    at,
    upMs: at - startedAt,
    health: node.health,
    lagMs: Math.round(runtime.traffic().eventLoopLagMs),
    keys: (options.keyring?.fingerprints ?? []).slice(0, MAX_KEYS),
    quorumStatus: node.partition?.view.quorumStatus ?? null,
  }
}

/** A keyring has two or three keys during a rotation. */
const MAX_KEYS = 8

function respondWithView({ node }: DiagnosticContext, payload: Uint8Array, maxBytes: number): Uint8Array | undefined {
  if (payload.length < 4) return undefined
  const bits = new DataView(payload.buffer, payload.byteOffset).getUint32(0)
  const after = decodeUtf8(payload, 4)
  const selected = node.members().filter(({ name }) => name > after && (bits & (1 << groupOf(name))) !== 0)
  const members = selected.map(({ name, status, incarnation }) => [name, status, incarnation])
  const fits = encodeLargestPrefix(members, (some) => ({ members: some, more: some.length < members.length }), maxBytes)
  return fits
}

/** Responds with the member's local status and its most recent history entries. */
function respondWithOpinion(
  { node, history }: DiagnosticContext,
  payload: Uint8Array,
  maxBytes: number,
): Uint8Array | undefined {
  const name = decodeUtf8(payload)
  const { status = null, incarnation = 0 } = node.member(name) ?? {}
  const entries = history.get(name).entries.toReversed()
  return encodeLargestPrefix(entries, (some) => ({ status, incarnation, entries: some.toReversed() }), maxBytes)
}

/** Encodes a response with the longest prefix of `items` that fits. */
function encodeLargestPrefix<T>(
  items: readonly T[],
  response: (some: readonly T[]) => object,
  maxBytes: number,
): Uint8Array | undefined {
  let [low, high] = [0, items.length]
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (encodeIfFits(response(items.slice(0, middle)), maxBytes) === undefined) high = middle - 1
    else low = middle
  }
  return encodeIfFits(response(items.slice(0, low)), maxBytes)
}

function encodeIfFits(response: object, maxBytes: number): Uint8Array | undefined {
  const bytes = encodeUtf8(JSON.stringify(response))
  return bytes.length <= maxBytes ? bytes : undefined
}
