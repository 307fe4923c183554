/** What a holder answers to a request. */
import { ByteReader, type ByteWriter, HearsayError, type HearsayErrorCode } from 'hearsay-common'
import { MAX_RESULT_BYTES } from './protocol/change.ts'
import { type Entry, MAX_COPIED_BYTES } from './protocol/entry.ts'
import { type Label, readLabel, writeLabel } from './protocol/label.ts'
import { briefWriter, type Packed, readerOf, readPacked, unpack, writePacked } from './protocol/packed.ts'
import { readTtl, roundTtl, writeTtl } from './wire.ts'

/**
 * - `served`: a write has run.
 * - `found`, `absent`: a read has run.
 * - `retry`: the request has not run, and the client sends it again.
 * - `interrupted`: it may have run, and the client sends it again.
 * - `failed`: it has failed as a whole.
 * - `superseded`: the owner has seen a higher sequence number in the request's slot.
 */
export const STATUSES = { served: 0, retry: 1, interrupted: 2, failed: 3, superseded: 4, found: 5, absent: 6 } as const

/**
 * The error codes with which a single operation can fail. An encoded outcome starts with 0 for success, or else with
 * the error's index in this list plus 1.
 */
const ERRORS: readonly HearsayErrorCode[] = [
  'ERR_BAD_OPTION',
  'ERR_TOO_LARGE',
  'ERR_STORE_FULL',
  'ERR_BUSY',
  'ERR_UNDECODABLE',
  'ERR_NOT_PLAIN',
  'ERR_UNAVAILABLE',
  'ERR_FILE',
]
const MAX_MESSAGE_LENGTH = 1000

/** What a read has found under its key. */
export interface Found {
  readonly value: Packed
  readonly version: number
  readonly ttlMs: number
  readonly label: Label
  readonly uses: number
}

/** The answer to a request. */
export interface Reply {
  /** One of {@link STATUSES}. */
  readonly status: number
  /** The outcomes of a write's operations, or the error of a failure, with one character per byte. Otherwise empty. */
  readonly outcomes: string
  /** Set exactly if the status is `found`. */
  readonly found: Found | undefined
}

/** The responses to a conditional write. Like all responses, they have one character per byte. */
export const NO = '\u0000'
/** See {@link NO}. */
export const YES = '\u0001'
const OUTCOME_OF_NO = '\u0000\u0001\u0000'
const OUTCOME_OF_YES = '\u0000\u0001\u0001'

/** The reply to a request that this member cannot serve at the moment. */
export const RETRY: Reply = replyOf(STATUSES.retry, '')
/** The reply to a request whose outcome is unknown. */
export const INTERRUPTED: Reply = replyOf(STATUSES.interrupted, '')
/** The reply to a request that its client no longer waits for. */
export const SUPERSEDED: Reply = replyOf(STATUSES.superseded, '')
/** The reply to a read of a key without a value. */
export const ABSENT: Reply = replyOf(STATUSES.absent, '')

/** Returns the reply to a write. */
export function served(outcomes: string): Reply {
  return replyOf(STATUSES.served, outcomes)
}

/** Returns the reply to a request that has failed as a whole. */
export function failure(error: Error): Reply {
  return replyOf(STATUSES.failed, encodeOutcome(error))
}

/** Returns the reply to a read. */
export function replyWith(entry: Entry | undefined, now: number): Reply {
  if (entry?.packed === undefined) return ABSENT
  const { packed: value, version, expiresAt, label, uses } = entry
  const found = { value, version, ttlMs: roundTtl(expiresAt - now), label, uses }
  return { status: STATUSES.found, outcomes: '', found }
}

/** Returns whether the request has had its effect, or has failed for good. */
export function isFinal({ status }: Reply): boolean {
  return status !== STATUSES.retry && status !== STATUSES.interrupted && status !== STATUSES.superseded
}

function replyOf(status: number, outcomes: string): Reply {
  return { status, outcomes, found: undefined }
}

/** The inverse of {@link readReply}. */
export function writeReply(into: ByteWriter, { status, outcomes, found }: Reply): void {
  into.byte(status)
  if (found === undefined) writePacked(into, outcomes)
  else writeFound(into, found)
}

/** @throws {DecodeError} */
export function readReply(from: ByteReader): Reply {
  const status = from.integer('a status', 0, STATUSES.absent)
  if (status === STATUSES.found) return { status, outcomes: '', found: readFound(from) }
  return replyOf(status, from.latin1('outcomes', from.integer('the length of outcomes', 0, MAX_RESULT_BYTES)))
}

function writeFound(into: ByteWriter, { value, version, ttlMs, label, uses }: Found): void {
  writeLabel(into, label)
  into.integer(uses)
  into.integer(version)
  writeTtl(into, ttlMs)
  writePacked(into, value)
}

function readFound(from: ByteReader): Found {
  const label = readLabel(from)
  const uses = from.integer('the number of uses')
  const version = from.integer('a version')
  const ttlMs = readTtl(from)
  return { value: readPacked(from, MAX_COPIED_BYTES), version, ttlMs, label, uses }
}

/** Returns the response to a read that follows a write in its request, or undefined if that is too large to keep. */
export function encodeFound(found: Found | undefined): string | undefined {
  if (found === undefined) return ''
  if (found.value.length > MAX_RESULT_BYTES) return undefined
  const writer = briefWriter()
  writeFound(writer, found)
  return writer.toLatin1()
}

/** The inverse of {@link encodeFound}. @throws {DecodeError} */
export function decodeFound(response: string): Found | undefined {
  return response === '' ? undefined : readFound(new ByteReader(unpack(response)))
}

/** Encodes the response to one operation, or its error. A request's outcomes are the concatenation of those. */
export function encodeOutcome(outcome: string | Error): string {
  if (outcome === YES) return OUTCOME_OF_YES
  if (outcome === NO) return OUTCOME_OF_NO
  const writer = briefWriter()
  if (typeof outcome === 'string') {
    writer.byte(0)
    writePacked(writer, outcome)
  } else {
    writer.byte(1 + Math.max(0, ERRORS.indexOf((outcome as HearsayError).code)))
    writer.text(outcome.message.slice(0, MAX_MESSAGE_LENGTH))
  }
  return writer.toLatin1()
}

/**
 * Decodes the outcomes of a write or a failure. There is at least one. Operations without an outcome have not run.
 * @throws {DecodeError}
 */
export function decodeOutcomes({ status, outcomes: encoded }: Reply, operations: number): (string | Error)[] {
  if (status === STATUSES.served && encoded === OUTCOME_OF_YES) return [YES]
  const from = readerOf(encoded)
  const outcomes = [readOutcome(from, status)]
  while (!from.isAtEnd && outcomes.length < operations) outcomes.push(readOutcome(from, status))
  return outcomes
}

function readOutcome(from: ByteReader, status: number): string | Error {
  const index = from.integer('an outcome', Number(status === STATUSES.failed), ERRORS.length)
  if (index === 0) return from.latin1('a response', from.integer('a length'))
  return new HearsayError(ERRORS[index - 1] as HearsayErrorCode, from.text('a message').slice(0, MAX_MESSAGE_LENGTH))
}
