import { readdirSync } from 'node:fs'
import { isUint8Array } from 'node:util/types'
import { encodeUtf8 } from 'hearsay-common'
import { inProject } from '../support/project.ts'
import { readVectors } from './read-vectors.ts'

/** One recorded example. See memberlist/README.md for the meaning of the fields. */
export interface Vector {
  readonly name: string
  readonly file: string
  readonly channel: 'udp' | 'tcp' | 'user-message-payload' | 'node-meta' | 'lzw'
  readonly hex: string
  readonly key?: string
  readonly keyring?: readonly string[]
  readonly label?: string
  readonly decoded: Tree
}

/** A decoded value as recorded in the files. */
export interface Tree {
  readonly [key: string]: unknown
}

/** How one implementation handled a case in accept-reject.json. */
export interface Outcome {
  readonly accept?: boolean
  readonly accepted?: boolean
  readonly decoded?: Tree
  readonly reply?: string
  readonly error?: string
  readonly [key: string]: unknown
}

/** One case of accept-reject.json. */
export interface OutcomeCase {
  readonly layer: 'codec' | 'packet' | 'stream'
  readonly id: string
  readonly target?: string
  readonly hex: string
  readonly receiverKey?: string
  readonly receiverLabel?: string
  readonly new: Outcome
}

/** Returns the names of the memberlist vector files. */
export function vectorFileNames(): string[] {
  return readdirSync(inProject('test/vectors/memberlist')).filter((file) => file.endsWith('.json'))
}

/** Returns every recorded example that contains wire bytes. */
export function loadVectors(): Vector[] {
  return vectorFileNames()
    .sort()
    .flatMap((file) => {
      const content = readVectors<unknown>(`memberlist/${file}`)
      return Array.isArray(content)
        ? (content as Vector[]).filter(({ hex }) => hex).map((vector) => ({ ...vector, file }))
        : []
    })
}

/** Returns the cases in accept-reject.json. */
export function loadOutcomeCases(): readonly OutcomeCase[] {
  return readVectors<{ cases: OutcomeCase[] }>('memberlist/accept-reject.json').cases
}

/** Decodes hexadecimal. */
export function fromHex(hex: string): Uint8Array {
  return Uint8Array.from(Buffer.from(hex, 'hex'))
}

/** Encodes bytes as hexadecimal. */
export function toHex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex')
}

/** Returns the bytes of `{"$bytes": hex}`, or an empty array for null. */
export function bytesOf(value: unknown): Uint8Array {
  return value === null ? new Uint8Array(0) : fromHex((value as { $bytes: string }).$bytes)
}

/**
 * Describes how our value differs from a recorded one, or returns `undefined` if they match. nil and empty are equal.
 */
export function difference(ours: unknown, theirs: unknown, path = ''): string | undefined {
  if (theirs === null) return isEmpty(ours) ? undefined : `${path} is ${String(ours)}, not nil`
  if (isUint8Array(ours)) return bytesDifference(ours, theirs, path)
  if (Array.isArray(theirs)) return listDifference(ours, theirs, path)
  if (typeof theirs !== 'object') return scalarDifference(ours, theirs, path)
  const special = theirs as Tree
  if ('$int' in special) return String(ours) === special['$int'] ? undefined : `${path} is ${String(ours)}`
  if ('$badutf8' in special)
    return toHex(encodeUtf8(String(ours))) === special['$badutf8'] ? undefined : `${path} is ${String(ours)}`
  return recordDifference(ours, special, path)
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === '') return true
  if (value instanceof Map) return value.size === 0
  return (value as { length?: number }).length === 0
}

function bytesDifference(ours: Uint8Array, theirs: unknown, path: string): string | undefined {
  const hex = Array.isArray(theirs)
    ? toHex(Uint8Array.from(theirs as number[]))
    : (theirs as { $bytes?: string }).$bytes
  return hex === toHex(ours) ? undefined : `${path} is ${toHex(ours)}, not ${hex}`
}

function listDifference(ours: unknown, theirs: readonly unknown[], path: string): string | undefined {
  const items = ours as readonly unknown[]
  if (items.length !== theirs.length) return `${path} has ${items.length} items, not ${theirs.length}`
  return firstOf(theirs.map((item, i) => difference(items[i], item, `${path}[${i}]`)))
}

function recordDifference(ours: unknown, theirs: Tree, path: string): string | undefined {
  const record = (ours instanceof Map ? Object.fromEntries(ours) : ours) as Tree
  // hearsay's extensions decode to their zero values where they are absent
  const absent: Tree = { Waiting: 0, ClusterID: 0, Requester: 0, Responder: 0, Cluster: '' }
  const extra = Object.keys(record).filter((key) => !(key in theirs) && !(key in absent && record[key] === absent[key]))
  if (extra.length > 0) return `${path} has ${extra.join()} too`
  return firstOf(Object.keys(theirs).map((key) => difference(record[key], theirs[key], `${path}.${key}`)))
}

function scalarDifference(ours: unknown, theirs: unknown, path: string): string | undefined {
  if (theirs === 'NaN' && Number.isNaN(ours)) return undefined
  return ours === theirs ? undefined : `${path} is ${String(ours)}, not ${String(theirs)}`
}

function firstOf(found: readonly (string | undefined)[]): string | undefined {
  return found.find((text) => text !== undefined)
}
