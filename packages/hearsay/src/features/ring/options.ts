import { badOption, checkDelay, checkOptionTypes, type Numbers, resolveNumericOptions } from 'hearsay-common'
import { type Codec, resolveCodec } from '../../plugin-api/codec.ts'
import type { BalanceOptions, RingOptions } from './api.ts'
import { MAX_WEIGHT } from './protocol/protocol.ts'

/** The `balance` option with its defaults. */
export type BalanceSettings = Numbers<Required<BalanceOptions>>

/** The validated options of a ring, with their defaults. */
export interface RingSettings extends Pick<RingOptions, 'handle' | 'state' | 'merge'> {
  readonly name: string
  readonly weight: number
  readonly tags: Readonly<Record<string, string>>
  readonly requireQuorum: boolean
  readonly balance: BalanceSettings | undefined
  readonly handoffTimeoutMs: number
  readonly maxWaiting: number
  readonly codec: Codec<unknown>
}

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function ringSettings(name: string, options: RingOptions): RingSettings {
  checkOptionTypes(options, {
    handle: ['function'],
    state: ['object'],
    merge: ['function'],
    weight: ['number'],
    tags: ['object'],
    requireQuorum: ['boolean'],
    balance: ['boolean', 'object'],
    handoffTimeoutMs: ['number'],
    maxWaiting: ['number'],
    codec: ['string', 'object'],
  })
  const { handle, state, merge, weight = 1, tags = {}, requireQuorum = false, balance = false } = options
  const { handoffTimeoutMs = 10_000, maxWaiting = 10_000, codec = 'structured' } = options
  checkDelay('handoffTimeoutMs', handoffTimeoutMs)
  checkCount('maxWaiting', maxWaiting, 0)
  if (state !== undefined && !(['keys', 'get', 'set', 'delete'] as const).every((m) => typeof state[m] === 'function'))
    throw badOption('option "state" must be a Map, or an object with keys(), get(), set() and delete()')
  if (merge !== undefined && state === undefined) throw badOption('option "merge" requires the option "state"')
  if (!Object.values(tags).every((value) => typeof value === 'string'))
    throw badOption('the values of option "tags" must be strings, as in { role: "worker" }')
  return {
    ...{ name, handle, state, merge, requireQuorum, handoffTimeoutMs, maxWaiting },
    weight: checkWeight(weight),
    tags: { ...tags },
    balance: balance === false ? undefined : balanceSettings(balance === true ? {} : balance),
    codec: resolveCodec(codec),
  }
}

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkWeight(weight: number): number {
  if (typeof weight === 'number' && weight >= 0 && weight <= MAX_WEIGHT) return weight
  throw badOption(`weight is ${describe(weight)}, but must be a number from 0 to ${MAX_WEIGHT}`)
}

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkCount(name: string, count: number, min: number): void {
  if (Number.isInteger(count) && count >= min) return
  throw badOption(`${name} is ${describe(count)}, but must be an integer of at least ${min}`)
}

function balanceSettings(options: BalanceOptions): BalanceSettings {
  const limits = {
    intervalMs: { min: 100, max: 86_400_000 },
    tolerance: { min: 0, max: 1000 },
    minLoad: { min: 0, max: Number.MAX_VALUE },
  }
  return resolveNumericOptions('balance', { intervalMs: 5000, tolerance: 0.25, minLoad: 10 }, limits, options)
}

function describe(value: unknown): string {
  return typeof value === 'number' ? String(value) : `of type ${typeof value}`
}
