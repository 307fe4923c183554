import { clockIndex } from 'hearsay-common'
import { bindContext, safely } from 'hearsay-common/io'
import type { CatalogNode, CatalogResource, CatalogView, NodeDescription, Service, ServiceInstance } from './api.ts'
import { worstStatus } from './records.ts'

const NONE: readonly never[] = Object.freeze([])

interface NodeRow {
  readonly description: NodeDescription
  readonly node: CatalogNode
  /** The services, by id. */
  readonly services: Map<string, { readonly service: Service; readonly instance: ServiceInstance }>
  sorted?: readonly ServiceInstance[] | undefined
}

interface ServiceRow {
  readonly instances: Set<ServiceInstance>
  /** One variant for each capitalization of the service's name. */
  readonly variants: Map<string, Variant>
  sorted?: readonly ServiceInstance[] | undefined
}

/** Counts that reach 0 stay until the batch ends, so that removing and adding a tag is not a change. */
interface Variant {
  instances: number
  /** How often each tag occurs. */
  readonly tags: Map<string, number>
  /** The tags whose count has reached 0 in this batch. */
  readonly unused: string[]
  sorted: readonly string[] | undefined
}

/**
 * A copy of a datacenter's catalog, indexed by node and by service. Writing unchanged data has no effect.
 *
 * @example
 * const copy = new CatalogTable('dc1', Date.now)
 */
export class CatalogTable implements CatalogView {
  readonly datacenter: string
  readonly #wallClock: () => number
  readonly #beforeRead: () => void
  readonly #nodes = new Map<string, NodeRow>()
  /** The services, by lowercase name. */
  readonly #services = new Map<string, ServiceRow>()
  readonly #indexes = new Map<CatalogResource, number>()
  readonly #listeners = new Set<(changed: ReadonlySet<CatalogResource>) => void>()
  #sortedNodes: readonly CatalogNode[] | undefined
  #tags: ReadonlyMap<string, readonly string[]> | undefined
  #index: number
  /** The change index that is reported for a missing resource. It equals the index of the most recent removal. */
  #absentIndex: number
  /** The resources that the current batch has changed, and their new change index. */
  #batch: { readonly changed: Set<CatalogResource>; readonly index: number } | undefined

  /**
   * @param wallClock - Returns the milliseconds since the Unix epoch.
   * @param beforeRead - Called before a read, so that a writer can apply its deferred writes.
   */
  constructor(datacenter: string, wallClock: () => number, beforeRead: () => void = () => {}) {
    this.datacenter = datacenter
    this.#wallClock = wallClock
    this.#beforeRead = beforeRead
    this.#index = this.#absentIndex = Math.max(1, clockIndex(wallClock()))
    for (const resource of ['services', 'nodes', 'checks'] as const) this.#indexes.set(resource, this.#index)
  }

  get index(): number {
    this.#beforeRead()
    return this.#index
  }

  indexOf(resource: CatalogResource): number {
    this.#beforeRead()
    return this.#indexes.get(resource) ?? this.#absentIndex
  }

  nodes(): readonly CatalogNode[] {
    this.#beforeRead()
    this.#sortedNodes ??= Object.freeze([...this.#nodes.values()].map(({ node }) => node).sort(byName))
    return this.#sortedNodes
  }

  node(name: string): CatalogNode | undefined {
    this.#beforeRead()
    return this.#nodes.get(name)?.node
  }

  services(): ReadonlyMap<string, readonly string[]> {
    this.#beforeRead()
    this.#tags ??= new Map(
      [...this.#services.values()]
        .flatMap(({ variants }) => [...variants])
        .sort((a, b) => compare(a[0], b[0]))
        .map(([name, variant]) => [name, (variant.sorted ??= Object.freeze([...variant.tags.keys()].sort()))]),
    )
    return this.#tags
  }

  instances(service: string): readonly ServiceInstance[] {
    this.#beforeRead()
    const row = this.#services.get(service.toLowerCase())
    return row === undefined ? NONE : (row.sorted ??= sortInstances([...row.instances]))
  }

  instancesOn(node: string): readonly ServiceInstance[] {
    this.#beforeRead()
    const row = this.#nodes.get(node)
    if (row === undefined) return NONE
    return (row.sorted ??= sortInstances([...row.services.values()].map(({ instance }) => instance)))
  }

  subscribe(listener: (changed: ReadonlySet<CatalogResource>) => void): () => void {
    const subscription = bindContext((changed: ReadonlySet<CatalogResource>): void => listener(changed))
    this.#listeners.add(subscription)
    return () => void this.#listeners.delete(subscription)
  }

  /** Runs `write` as one batch: its changes share one change index, and subscribers are notified once. */
  batch(write: () => void): void {
    if (this.#batch !== undefined) return write()
    const changed = new Set<CatalogResource>()
    const index = Math.max(this.#index + 1, clockIndex(this.#wallClock()))
    this.#batch = { changed, index }
    try {
      write()
    } finally {
      this.#batch = undefined
      if (changed.size > 0) this.#commit(changed, index)
    }
  }

  /** Adds or replaces a node, with all of its services. */
  set(description: NodeDescription, services: Iterable<Service>): void {
    this.batch(() => {
      const old = this.#nodes.get(description.name)
      const node = old !== undefined && isEqual(old.description, description) ? old.node : this.#toNode(description)
      const rows = new Map<string, { service: Service; instance: ServiceInstance }>()
      for (const service of services) {
        const known = old?.services.get(service.id)
        const isSame = known !== undefined && isEqual(known.service, service)
        const isCurrent = isSame && node === old?.node
        rows.set(service.id, {
          service,
          instance: isCurrent ? known.instance : this.#toInstance(service, node, known?.instance, isSame),
        })
      }
      this.#replace(description.name, { description, node, services: rows })
    })
  }

  /**
   * Adds, replaces or removes one service of a node that is already in the table. The cost does not depend on how many
   * services the node has.
   */
  setService(name: string, id: string, service: Service | undefined): void {
    this.batch(() => {
      const row = this.#nodes.get(name)
      const known = row?.services.get(id)
      if (row === undefined || isEqual(known?.service, service)) return
      if (service === undefined) row.services.delete(id)
      else row.services.set(id, { service, instance: this.#toInstance(service, row.node, known?.instance, false) })
      row.sorted = undefined
      this.#replaceInstance(known?.instance, row.services.get(id)?.instance)
      this.#batch?.changed.add(`node:${name}`)
    })
  }

  /** Removes a node and its services. */
  delete(name: string): void {
    this.batch(() => this.#replace(name, undefined))
  }

  #toNode(description: NodeDescription): CatalogNode {
    const old = this.#nodes.get(description.name)
    const index = this.#batch?.index as number
    const isSame = old !== undefined && isEqual({ ...old.description, checks: 0 }, { ...description, checks: 0 })
    return Object.freeze({
      ...description,
      datacenter: this.datacenter,
      status: worstStatus(description.checks),
      createIndex: old?.node.createIndex ?? index,
      modifyIndex: isSame ? old.node.modifyIndex : index,
    })
  }

  #toInstance(service: Service, node: CatalogNode, old: ServiceInstance | undefined, isSame: boolean): ServiceInstance {
    const index = this.#batch?.index as number
    return Object.freeze({
      ...service,
      host: service.address || node.address,
      status: worstStatus([node, ...service.checks]),
      node,
      createIndex: old?.createIndex ?? index,
      modifyIndex: isSame && old !== undefined ? old.modifyIndex : index,
    })
  }

  #replace(name: string, row: NodeRow | undefined): void {
    const changed = this.#batch?.changed as Set<CatalogResource>
    const old = this.#nodes.get(name)
    let isChanged = old?.node !== row?.node
    if (isChanged) {
      this.#sortedNodes = undefined
      if (row?.node.modifyIndex !== old?.node.modifyIndex || row?.node.modifyIndex === this.#batch?.index)
        changed.add('nodes')
      if (!isEqual(old?.node.checks ?? NONE, row?.node.checks ?? NONE)) changed.add('checks')
    }
    for (const id of new Set([...(old?.services.keys() ?? []), ...(row?.services.keys() ?? [])])) {
      const before = old?.services.get(id)?.instance
      const after = row?.services.get(id)?.instance
      if (before === after) continue
      isChanged = true
      this.#replaceInstance(before, after)
    }
    if (!isChanged) return
    changed.add(`node:${name}`)
    if (row === undefined) this.#nodes.delete(name)
    else this.#nodes.set(name, row)
  }

  #replaceInstance(before: ServiceInstance | undefined, after: ServiceInstance | undefined): void {
    const changed = this.#batch?.changed as Set<CatalogResource>
    const isRetagged = before?.name !== after?.name || !isEqual(before?.tags, after?.tags)
    if (after !== undefined) this.#count(after.name, isRetagged ? after.tags : NONE, 1, changed).add(after)
    if (before !== undefined) this.#count(before.name, isRetagged ? before.tags : NONE, -1, changed).delete(before)
    if (!changed.has('checks') && !isEqual(describeChecks(before), describeChecks(after))) changed.add('checks')
  }

  /** Updates a service's counts when an instance is added or removed. Returns the service's set of instances. */
  #count(name: string, tags: readonly string[], change: 1 | -1, changed: Set<CatalogResource>): Set<ServiceInstance> {
    const key = name.toLowerCase()
    const row: ServiceRow = this.#services.get(key) ?? { instances: new Set(), variants: new Map() }
    const known = row.variants.get(name)
    const variant: Variant = known ?? { instances: 0, tags: new Map(), unused: [], sorted: undefined }
    const knownTags = known?.tags.size
    variant.instances += change
    for (const tag of tags) {
      const count = (variant.tags.get(tag) ?? 0) + change
      variant.tags.set(tag, count)
      if (count === 0) variant.unused.push(tag)
    }
    if (variant.tags.size !== knownTags) this.#retag(variant, changed)
    row.variants.set(name, variant)
    this.#services.set(key, row)
    row.sorted = undefined
    changed.add(`service:${key}`)
    return row.instances
  }

  #commit(changed: Set<CatalogResource>, index: number): void {
    this.#index = index
    for (const resource of changed) {
      const name = resource.slice(resource.indexOf(':') + 1)
      if (resource.startsWith('service:')) this.#prune(name, changed)
      const rows = resource.startsWith('service:') ? this.#services : resource.startsWith('node:') && this.#nodes
      if (rows === false || rows.has(name)) this.#indexes.set(resource, index)
      else {
        this.#indexes.delete(resource)
        this.#absentIndex = index
      }
    }
    for (const listener of Array.from(this.#listeners)) safely(() => listener(changed))
  }

  /** Removes the tags and variants of a service that no instance has any more. */
  #prune(key: string, changed: Set<CatalogResource>): void {
    const { instances, variants } = this.#services.get(key) as ServiceRow
    if (instances.size === 0) this.#services.delete(key)
    for (const [name, variant] of variants) {
      const { size } = variant.tags
      if (variant.instances === 0) variants.delete(name)
      else for (const tag of variant.unused.splice(0)) if (variant.tags.get(tag) === 0) variant.tags.delete(tag)
      if (variant.instances === 0 || variant.tags.size < size) this.#retag(variant, changed)
    }
  }

  #retag(variant: Variant, changed: Set<CatalogResource>): void {
    this.#tags = variant.sorted = undefined
    changed.add('services')
  }
}

/** Returns the instance fields that are shown in a list of health checks. Used to detect changes to that list. */
function describeChecks(instance: ServiceInstance | undefined): unknown {
  return instance === undefined || instance.checks.length === 0 ? null : [instance.name, instance.tags, instance.checks]
}

function isEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, i) => isEqual(item, b[i]))
  const keys = Object.keys(a) as (keyof object)[]
  return keys.length === Object.keys(b).length && keys.every((key) => Object.hasOwn(b, key) && isEqual(a[key], b[key]))
}

function sortInstances(instances: ServiceInstance[]): readonly ServiceInstance[] {
  return Object.freeze(instances.sort((a, b) => byName(a.node, b.node) || compare(a.id, b.id)))
}

function byName(a: CatalogNode, b: CatalogNode): number {
  return compare(a.name, b.name)
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}
