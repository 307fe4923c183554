import { errorMessage, HearsayError, VarintReader } from 'hearsay-common'
import { crc32 } from '../../codec/index.ts'
import { type Addresses, list, TEXT } from '../../core/fields.ts'
import type { WitnessRecord } from '../../host/witness-record.ts'
import { fromBase64, toBase64 } from '../../plugin-api/base64.ts'
import type { Context } from '../../plugin-api/context.ts'
import { encode } from './protocol/ledger.ts'
import { QUORUM_PROTOCOL } from './protocol/messages.ts'
import { type Origin, RECORD_CONTENT, type RecordContent, type RecordStore } from './protocol/record-content.ts'
import { isPlausibleLedger } from './protocol/validate.ts'

/** A value has this prefix, a checksum, and the content in base64, separated by colons. The number is the format's version. */
const FORMAT = 'hearsay-1'
/** The longest wait for one request, in milliseconds. A slower record could not renew a lease in time. */
const TIMEOUT_MS = 3000
const NO_ANSWER = `it has not answered within ${TIMEOUT_MS} ms: check its address and the network`
/** A record that refuses the same expected value this often in a row is broken. */
const MAX_REFUSALS = 3
const MAX_VALUE_LENGTH = 2 * (QUORUM_PROTOCOL.maxMessageBytes ?? 0)

/** Connects the protocol to a {@link WitnessRecord}: it encodes the content, and gives each request a deadline. */
export class RecordClient implements RecordStore {
  readonly name: string
  /** Why the last request that has failed did so. */
  failure = ''
  readonly #context: Context
  readonly #record: WitnessRecord
  readonly #site: number
  /** The value that the last request has read or written. */
  #value: string | undefined
  /** How often in a row `compareAndSet()` has refused {@link #value}. */
  #refusals = 0
  /** Aborts the request that is on its way. */
  #controller: AbortController | undefined

  constructor(context: Context, record: WitnessRecord) {
    const { label = '', join } = context.settings
    this.name = record.name ?? 'record'
    this.#context = context
    this.#record = record
    this.#site = crc32(encode(list(TEXT, Number.POSITIVE_INFINITY), [label, ...join.toSorted()]))
    context.hook('close', () => this.#controller?.abort(new HearsayError('ERR_CLOSED', 'the node is closed')))
  }

  get origin(): Origin {
    return { key: this.#fingerprints[0] as string, site: this.#site }
  }

  hasKey(fingerprint: string): boolean {
    return this.#fingerprints.includes(fingerprint)
  }

  read(onDone: Parameters<RecordStore['read']>[0]): void {
    this.#request(async (signal) => {
      const value = await this.#record.read({ signal })
      signal.throwIfAborted()
      const content = value === undefined ? 'empty' : decodeRecord(value, this.#context.host.wallClock())
      if (value !== this.#value) this.#refusals = 0
      this.#value = value
      return content
    }, onDone)
  }

  replace(next: RecordContent, onDone: Parameters<RecordStore['replace']>[1]): void {
    const value = encodeRecord(next)
    this.#request(async (signal) => {
      const isWritten: unknown = await this.#record.compareAndSet(this.#value, value, { signal })
      signal.throwIfAborted()
      // A driver's result object would pass for a success, and let both sides of a partition serve.
      if (typeof isWritten !== 'boolean') throw new TypeError('compareAndSet() must resolve to true or false')
      this.#refusals = isWritten ? 0 : this.#refusals + 1
      if (this.#refusals >= MAX_REFUSALS)
        throw new Error(
          'compareAndSet() keeps refusing the value that read() returns: both must use the primary server',
        )
      if (isWritten) this.#value = value
      return isWritten ? 'written' : 'conflict'
    }, onDone)
  }

  get #fingerprints(): readonly string[] {
    return this.#context.keyring?.fingerprints ?? ['']
  }

  #request<T>(send: (signal: AbortSignal) => Promise<T>, onDone: (result: T | 'failed') => void): void {
    const context = this.#context
    const { host } = context
    const controller = (this.#controller = new AbortController())
    const end = (result: T | 'failed'): void => {
      cancel()
      this.#controller = undefined
      if (!context.node.isClosed) context.run(() => onDone(result))
    }
    const fail = (error: unknown): void => {
      if (this.#controller !== controller) return
      this.failure = errorMessage(error)
      controller.abort(error)
      end('failed')
    }
    // The time for which this process is paused does not count, because the answer may be waiting.
    const dueAt = host.now() + TIMEOUT_MS
    const onTimer = (): void => {
      const leftMs = dueAt - host.now()
      if (leftMs >= 1) cancel = host.schedule(leftMs, onTimer)
      else fail(new HearsayError('ERR_TIMEOUT', NO_ANSWER))
    }
    let cancel = host.schedule(TIMEOUT_MS, onTimer)
    send(controller.signal).then((result) => this.#controller === controller && end(result), fail)
  }
}

/** Returns a record's value. */
export function encodeRecord(content: RecordContent): string {
  const bytes = encode(RECORD_CONTENT, content)
  return `${FORMAT}:${crc32(bytes)}:${toBase64(bytes)}`
}

/**
 * Returns the content of a record's value.
 * @throws {HearsayError} `ERR_CORRUPT`, so that the value is never overwritten. It may be a later version's, or no record at all.
 */
export function decodeRecord(value: unknown, wallMs: number): RecordContent {
  if (typeof value !== 'string') throw new TypeError('read() must resolve to a string, or to undefined')
  const [format, checksum, body = ''] = value.length > MAX_VALUE_LENGTH ? [] : value.split(':', 3)
  const bytes = format === FORMAT ? fromBase64(body) : undefined
  const isIntact = bytes !== undefined && String(crc32(bytes)) === checksum
  const content = isIntact ? RECORD_CONTENT.read(new VarintReader(bytes), {} as Addresses) : undefined
  if (content !== undefined && isPlausibleLedger(content.state, wallMs)) return content
  const cause = 'its value is cut short, damaged, or not from this version of hearsay'
  throw new HearsayError('ERR_CORRUPT', `${cause}: delete it, or choose another record`)
}
