import { HearsayError } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import {
  checkWeight,
  encodeRecord,
  type HealthCheck,
  LIMITS,
  toNode,
  toService,
  weightOf,
} from 'hearsay/unstable/admin'
import type { LocalService, ServiceOptions } from './api.ts'
import { type Check, maintenanceCheck, reject, toDefinitions } from './definitions.ts'
import { MAX_OUTPUT_BYTES, truncate } from './probes/probe.ts'

/** The catalog space that one service, or the node itself, needs. */
export interface Reservation {
  /**
   * The worst-case size in bytes. It assumes that all checks are critical, and maintenance mode is on. Check outputs
   * and notes are not counted.
   */
  readonly bytes: number
  /** The worst-case weight in the catalog. */
  readonly weight: number
  readonly services: number
  readonly checks: number
}

const MAX_SERVICES = 10_000
const MAX_CHECKS = 10_000
/** The bytes reserved for the node's id and addresses. */
const NODE_BYTES = 1024
/** The bytes reserved per catalog entry for fixed overhead and the node name. */
const KEY_BYTES = 272
/** The limit on the total size of check outputs and notes. They do not count toward `LIMITS.catalogBytes`. */
const MAX_TEXT_BYTES = LIMITS.catalogBytes / 2
const TEXT_LIMITS = [MAX_OUTPUT_BYTES, 256]

/**
 * Tracks how much catalog space this node's services use. Each service reserves its worst-case size, so it still fits
 * when its health checks change. The id `''` stands for the node itself.
 */
export class CatalogBudget {
  readonly #reservations = new Map<string, Reservation>()
  #total: Reservation = { bytes: 0, weight: 0, services: 0, checks: 0 }
  readonly #texts = new Map<string, number>()
  #textBytes = 0

  /**
   * Atomically replaces or removes reservations. `onAccepted` can veto the change by throwing.
   * @param published - The weight of the node's entries, which include those of others, such as a Kubernetes export.
   * @throws {HearsayError} `ERR_TOO_LARGE`
   */
  reserve(changes: ReadonlyMap<string, Reservation | undefined>, onAccepted?: () => void, published = 0): void {
    let { bytes, weight, services, checks } = this.#total
    const add = (id: string, each: Reservation | undefined, sign: number): void => {
      if (each === undefined) return
      bytes += sign * (each.bytes + KEY_BYTES + Buffer.byteLength(id))
      weight += sign * each.weight
      services += sign * each.services
      checks += sign * each.checks
    }
    for (const [id, reservation] of changes) {
      add(id, this.#reservations.get(id), -1)
      add(id, reservation, 1)
    }
    if (services > MAX_SERVICES || checks > MAX_CHECKS)
      throw new HearsayError(
        'ERR_TOO_LARGE',
        `an agent may have at most ${MAX_SERVICES} services and ${MAX_CHECKS} checks`,
      )
    checkSize('the services of this agent', bytes, LIMITS.catalogBytes)
    const gained = weight - this.#total.weight
    if (gained > 0) checkWeight('this agent', Math.max(weight, published + gained))
    onAccepted?.()
    this.#total = { bytes, weight, services, checks }
    for (const [id, reservation] of changes)
      if (reservation === undefined) this.#reservations.delete(id)
      else this.#reservations.set(id, reservation)
  }

  /** Truncates the outputs and notes of `checks` to fit the remaining space, and reserves that space. */
  fit(id: string, checks: readonly HealthCheck[]): HealthCheck[] {
    this.#textBytes -= this.#texts.get(id) ?? 0
    this.#texts.delete(id)
    const room = Math.min(
      LIMITS.catalogEntryBytes - (this.#reservations.get(id)?.bytes ?? 0),
      MAX_TEXT_BYTES - this.#textBytes,
    )
    const shorten = (limit: number): HealthCheck[] =>
      checks.map((check) => ({ ...check, output: truncate(check.output, limit), notes: truncate(check.notes, limit) }))
    for (const limit of TEXT_LIMITS) {
      const shortened = shorten(limit)
      const bytes = Buffer.byteLength(JSON.stringify(shortened.map(({ output, notes }) => output + notes).join('')))
      if (bytes > room) continue
      if (checks.length > 0) this.#texts.set(id, bytes)
      this.#textBytes += this.#texts.get(id) ?? 0
      return shortened
    }
    return shorten(0)
  }
}

/**
 * Measures how much catalog space a service needs. If node metadata is given, measures the node instead.
 * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_TOO_LARGE` if the catalog would refuse the service or node.
 */
export function measure(
  owner: { readonly service: LocalService } | { readonly meta: Readonly<Record<string, string>> },
  definitions: readonly Check[],
): Reservation {
  const service = 'service' in owner ? owner.service : undefined
  const what = service ? `service "${service.id}"` : 'the metadata and checks of the node'
  const own = definitions.filter(({ type }) => type !== 'maintenance')
  const checks = [...own, maintenanceCheck(service?.id ?? '')].map(
    ({ id, name, type }) => ({ id, name, type, status: 'critical' }) as const,
  )
  let json: string
  try {
    ;[, json] = encodeRecord(
      service
        ? { kind: 'service', node: '', service: toService({ ...service, checks }) }
        : { kind: 'node', node: toNode({ ...owner, name: '-', address: '-', checks }) },
    )
  } catch (error) {
    reject(`Invalid ${what}: ${errorMessage(error)}`)
  }
  const bytes = Buffer.byteLength(json) + (service ? 0 : NODE_BYTES)
  checkSize(what, bytes, LIMITS.catalogEntryBytes)
  return { bytes, weight: weightOf(Buffer.from(json)), services: service ? 1 : 0, checks: own.length }
}

/**
 * Validates the agent's services and checks. They must also fit in the catalog.
 * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_TOO_LARGE`
 */
export function checkServiceOptions(options: ServiceOptions): void {
  const { services, checks } = toDefinitions(options)
  const checksOf = groupByService(checks)
  const reservations = new Map([['', measure({ meta: options.nodeMeta ?? {} }, checksOf.get('') ?? [])]])
  for (const service of services) reservations.set(service.id, measure({ service }, checksOf.get(service.id) ?? []))
  new CatalogBudget().reserve(reservations)
}

/** Groups checks by the id of their service. */
export function groupByService(checks: readonly Check[]): Map<string, Check[]> {
  const groups = new Map<string, Check[]>()
  for (const check of checks)
    if (groups.has(check.serviceId)) groups.get(check.serviceId)?.push(check)
    else groups.set(check.serviceId, [check])
  return groups
}

function checkSize(what: string, bytes: number, maxBytes: number): void {
  const advice = 'use fewer or shorter tags, meta values and checks'
  if (bytes > maxBytes)
    throw new HearsayError(
      'ERR_TOO_LARGE',
      `${what} would take ${bytes} bytes in the catalog, but the limit is ${maxBytes}: ${advice}`,
    )
}
