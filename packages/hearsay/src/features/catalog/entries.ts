import { badOption } from 'hearsay-common'
import type { NodeDescription, Service } from './api.ts'
import { toNode, toService } from './records.ts'

/** The longest restart grace period, in milliseconds. */
const MAX_GRACE_MS = 3_600_000

/** How the catalog treats a member's entries while that member restarts. */
export interface RestartPolicy {
  readonly graceMs: number
  /** Whether the member has announced a restart, so that its departure is only temporary. */
  readonly isAnnounced: boolean
  /**
   * Whether this member has external nodes that it does not gossip. If so, a joining member must load those nodes from
   * another source.
   */
  readonly hasLocalNodes?: boolean
  /** See `CatalogOptions.bootId`. */
  readonly bootId?: string | undefined
}

/** The content of one gossiped entry. A service and its checks are one entry, so that they change together. */
export type CatalogRecord =
  | ({ readonly kind: 'restart' } & RestartPolicy)
  | { readonly kind: 'node'; readonly node: NodeDescription }
  | { readonly kind: 'service'; readonly node: string; readonly service: Service }

/** Returns the entry key for a node, or for a service on that node. A node's key is a prefix of its services' keys. */
export function keyOf(node: string, serviceId = ''): string {
  return `${node}\n${serviceId}`
}

/**
 * Returns the key and the JSON value of a record. The value omits empty fields and the fields that are part of the key.
 *
 * @example
 * const [id, json] = encodeRecord({ kind: 'service', node: 'web-1', service: toService({ name: 'web' }) })
 */
export function encodeRecord(record: CatalogRecord): readonly [key: string, json: string] {
  if (record.kind === 'restart') {
    const { graceMs, isAnnounced, hasLocalNodes = false, bootId } = record
    return [
      '',
      JSON.stringify([graceMs, isAnnounced, hasLocalNodes, bootId].slice(0, bootId ? 4 : hasLocalNodes ? 3 : 2)),
    ]
  }
  if (record.kind === 'node') return [keyOf(record.node.name), compactJson({ ...record.node, name: '' })]
  const { service } = record
  const weights = service.weights.passing === 1 && service.weights.warning === 1 ? '' : service.weights
  return [keyOf(record.node, service.id), compactJson({ ...service, id: '', weights })]
}

/**
 * Decodes an entry of the catalog.
 *
 * @throws If the entry is not valid.
 * @example
 * const [id, json] = encodeRecord({ kind: 'service', node: 'web-1', service: toService({ name: 'web' }) })
 * decodeRecord(id, json).kind // 'service'
 */
export function decodeRecord(key: string, json: string): CatalogRecord {
  const value: unknown = JSON.parse(json)
  if (key === '') {
    const [graceMs, isAnnounced, marker, bootId] = value as unknown[]
    return {
      kind: 'restart',
      graceMs: checkGrace(graceMs),
      isAnnounced: isAnnounced === true,
      hasLocalNodes: marker === true,
      bootId: typeof bootId === 'string' ? bootId : undefined,
    }
  }
  const [node = '', id = ''] = key.split('\n')
  if (key !== keyOf(node, id)) throw badOption('the key is malformed')
  if (id === '') return { kind: 'node', node: toNode({ ...(value as NodeDescription), name: node }) }
  return { kind: 'service', node, service: toService({ ...(value as Service), id }) }
}

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkGrace(graceMs: unknown): number {
  if (typeof graceMs === 'number' && graceMs >= 0 && graceMs <= MAX_GRACE_MS) return Math.ceil(graceMs)
  throw badOption(`restartGraceMs is ${String(graceMs)}, but must be from 0 to ${MAX_GRACE_MS}`)
}

function compactJson(fields: object): string {
  const isEmpty = (value: unknown): boolean =>
    typeof value === 'object' ? Object.keys(value ?? {}).length === 0 : !value
  return JSON.stringify(Object.fromEntries(Object.entries(fields).filter(([, value]) => !isEmpty(value))))
}
