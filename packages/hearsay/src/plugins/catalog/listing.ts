import { decodeUtf8 } from '../../base/utf8.ts'
import type { OwnerState } from '../../protocols/state/catalog/owner-state.ts'
import type { Entry } from '../../protocols/state/catalog/protocol.ts'
import type { Context } from '../shared/context.ts'
import type { HealthCheck, NodeDescription, Service } from './api.ts'
import { type CatalogRecord, decodeRecord, type RestartPolicy } from './entries.ts'
import { CatalogTable } from './table.ts'

const ALIVE: HealthCheck = Object.freeze({
  id: 'serfHealth',
  name: 'Serf Health Status',
  status: 'passing',
  output: 'Agent alive and reachable',
  notes: '',
  type: '',
})
const FAILED: HealthCheck = Object.freeze({ ...ALIVE, status: 'critical', output: 'Agent not live or unreachable' })
const NOT_REGISTERED: HealthCheck = Object.freeze({
  ...FAILED,
  id: '_restart',
  name: 'Restart',
  output: 'The node failed and restarted, and has not registered this instance again',
})

/** What this node last knew of a member's entries. It outlives the member's state in the protocol. */
interface Owner {
  readonly instance: number
  readonly version: number
  readonly records: ReadonlyMap<string, CatalogRecord>
  /** The records of earlier instances that this one has not written again. */
  readonly inherited: Map<string, { readonly record: CatalogRecord; readonly expiresAt: number }>
  readonly restart: RestartPolicy
  isFailed: boolean
  /** Set when the instance is gone, and its successor's state is awaited. */
  expiresAt: number | undefined
}

/** One owner's description of a node. Several members can describe the same external node. */
interface Claim {
  readonly node: NodeDescription
  readonly services: readonly Service[]
  /** The lowest rank is listed. */
  readonly rank: number
}

const RANKS = { member: 0, local: 1, external: 2, failedExternal: 3 } as const
/** The owner of the nodes that only this node lists. No member has this name. */
const LOCAL = ''

/** Decides what the catalog lists, from each member's entries and its status in the member list. */
export class Listing {
  readonly table: CatalogTable
  readonly #context: Context
  readonly #stateOf: (member: string) => OwnerState | undefined
  readonly #owners = new Map<string, Owner>()
  /** By node name, and then by owner. */
  readonly #claims = new Map<string, Map<string, Claim>>()
  readonly #claimedBy = new Map<string, readonly string[]>()
  readonly #decoded = new WeakMap<Entry, CatalogRecord | null>()
  readonly #changedOwners = new Set<string>()

  constructor(context: Context, datacenter: string, stateOf: (member: string) => OwnerState | undefined) {
    this.#context = context
    this.#stateOf = stateOf
    this.table = new CatalogTable(
      datacenter,
      () => context.host.wallClock(),
      () => this.#flush(),
    )
  }

  /** The names of the members whose earlier instance is still listed, in whole or in part. */
  get restarting(): string[] {
    const isRestarting = (owner: Owner): boolean => owner.expiresAt !== undefined || owner.inherited.size > 0
    return [...this.#owners].flatMap(([name, owner]) => (isRestarting(owner) ? [name] : []))
  }

  /** Call when a member's state or status has changed. A burst of changes is processed once. */
  invalidate(member: string): void {
    if (this.#changedOwners.size === 0) this.#context.host.afterCallback(() => this.#flush())
    this.#changedOwners.add(member)
  }

  /** Sets or removes a node that only this node lists, and returns whether it was listed. */
  setLocal(name: string, listed: Omit<Claim, 'rank'> | undefined): boolean {
    const wasListed = this.#claims.get(name)?.has(LOCAL) === true
    this.#claim(name, LOCAL, listed && { ...listed, rank: RANKS.local })
    return wasListed
  }

  #flush(): void {
    if (this.#changedOwners.size === 0) return
    const members = [...this.#changedOwners]
    this.#changedOwners.clear()
    this.table.batch(() => {
      for (const member of members) this.#list(member, this.#update(member))
    })
  }

  /** Returns what to list for a member now. */
  #update(name: string): Owner | undefined {
    const member = this.#context.node.member(name)
    const [state, owner] = [this.#stateOf(name), this.#owners.get(name)]
    if (member === undefined) return undefined
    // A member that returns from a failure is fetched again, perhaps from a node that is behind this one.
    const isOutdated = state?.owner === owner?.instance && (state?.version ?? 0) < (owner?.version ?? 0)
    if (state !== undefined && !isOutdated) return this.#read(name, state, owner)
    if (owner === undefined) return undefined
    const isSameInstance = Number.parseInt(member.instance ?? '', 16) === owner.instance
    if (member.status === 'left' && (owner.isFailed || !owner.restart.isAnnounced)) return undefined
    if (member.status === 'failed') {
      owner.isFailed = true
      owner.expiresAt = undefined
    } else if (member.status === 'left' || !isSameInstance) owner.expiresAt ??= this.#deadline(name, owner)
    return (owner.expiresAt ?? Number.POSITIVE_INFINITY) > this.#context.host.now() ? owner : undefined
  }

  #read(name: string, { owner: instance, version, entries }: OwnerState, previous: Owner | undefined): Owner {
    const inherited: Owner['inherited'] = previous?.inherited ?? new Map()
    if (previous !== undefined && previous.instance !== instance) {
      const expiresAt = previous.expiresAt ?? this.#deadline(name, previous)
      for (const [key, record] of previous.records) inherited.set(key, { record, expiresAt })
      if (previous.isFailed)
        for (const [key, old] of inherited) inherited.set(key, { ...old, record: asCritical(old.record) })
    }
    const records = new Map<string, CatalogRecord>()
    let restart: RestartPolicy = { graceMs: 0, isAnnounced: false }
    for (const entry of entries.values()) {
      inherited.delete(entry.key)
      const record = this.#decode(name, entry)
      if (record?.kind === 'restart') restart = record
      else if (record !== null) records.set(entry.key, record)
    }
    return { instance, version, records, inherited, restart, isFailed: false, expiresAt: undefined }
  }

  #deadline(name: string, { restart: { graceMs } }: Owner): number {
    const { host } = this.#context
    host.schedule(graceMs + 1, () => this.invalidate(name))
    return host.now() + graceMs
  }

  #decode(member: string, entry: Entry): CatalogRecord | null {
    let record = this.#decoded.get(entry)
    if (record !== undefined) return record
    try {
      record = entry.value === undefined ? null : decodeRecord(entry.key, decodeUtf8(entry.value))
    } catch (cause) {
      const message = `ignored an invalid catalog entry of ${member}: check that it runs a compatible version`
      this.#context.warn({ code: 'ERR_UNDECODABLE', message, peer: member, cause })
      record = null
    }
    this.#decoded.set(entry, record)
    return record
  }

  #list(member: string, owner: Owner | undefined): void {
    const claims = owner === undefined ? new Map<string, Claim>() : this.#claimsOf(member, owner)
    for (const name of this.#claimedBy.get(member) ?? []) if (!claims.has(name)) this.#claim(name, member, undefined)
    for (const [name, claim] of claims) this.#claim(name, member, claim)
    if (owner === undefined) {
      this.#owners.delete(member)
      this.#claimedBy.delete(member)
    } else {
      this.#owners.set(member, owner)
      this.#claimedBy.set(member, [...claims.keys()])
    }
  }

  #claimsOf(member: string, { records, inherited, isFailed }: Owner): Map<string, Claim> {
    for (const [key, { expiresAt }] of inherited) if (expiresAt <= this.#context.host.now()) inherited.delete(key)
    const all = [...records.values(), ...[...inherited.values()].map(({ record }) => record)]
    const claims = new Map<string, Claim & { services: Service[] }>()
    for (const record of all) {
      if (record.kind !== 'node') continue
      const { node } = record
      const rank = node.name === member ? RANKS.member : isFailed ? RANKS.failedExternal : RANKS.external
      const checks = withSerfHealth(node.checks, isFailed)
      claims.set(node.name, { node: { ...node, checks }, services: [], rank })
    }
    for (const record of all) if (record.kind === 'service') claims.get(record.node)?.services.push(record.service)
    return claims
  }

  #claim(name: string, owner: string, claim: Claim | undefined): void {
    const claims = this.#claims.get(name) ?? new Map<string, Claim>()
    if (claim === undefined) claims.delete(owner)
    else claims.set(owner, claim)
    const [, best] = [...claims].sort(([a, x], [b, y]) => x.rank - y.rank || (a < b ? -1 : 1))[0] ?? []
    if (best === undefined) {
      this.#claims.delete(name)
      this.table.delete(name)
    } else {
      this.#claims.set(name, claims)
      this.table.set(best.node, best.services)
    }
  }
}

/** Returns a node's checks, with the one that reports whether its member has failed. */
export function withSerfHealth(checks: readonly HealthCheck[], isFailed: boolean): readonly HealthCheck[] {
  return Object.freeze([isFailed ? FAILED : ALIVE, ...checks.filter(({ id }) => id !== ALIVE.id)])
}

function asCritical(record: CatalogRecord): CatalogRecord {
  if (record.kind !== 'service') return record
  const others = record.service.checks.filter(({ id }) => id !== NOT_REGISTERED.id)
  return { ...record, service: { ...record.service, checks: Object.freeze([...others, NOT_REGISTERED]) } }
}
