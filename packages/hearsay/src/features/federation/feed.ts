import { sameBytes } from 'hearsay-common'
import { Waiters } from 'hearsay-common/io'
import type { Host } from '../../host/host.ts'
import type { CatalogNode, CatalogView, ServiceInstance } from '../catalog/index.ts'
import { type Chunk, type Cursor, ENTRY, type Entry, MAX_CHUNK_ENTRIES, type Scope } from './wire.ts'

/** A chunk is full once it reaches this size. Its last entry can extend past the limit. */
const CHUNK_BYTES = 64 * 1024
/**
 * The number of deletions that a feed remembers. A reader that has missed more deletions must read the whole feed
 * again.
 */
const MAX_TOMBSTONES = 4096

type Source = CatalogNode | ServiceInstance | undefined

interface Version {
  readonly nodeName: string
  readonly id: string
  readonly sequence: number
  readonly bytes: Uint8Array
  /** The catalog node or service instance that `bytes` encodes. Undefined for a tombstone. */
  source: Source
}

/** A numbered log of the changes to one part of a catalog. Each reader tracks its own position in the log. */
export class Feed {
  readonly view: CatalogView
  readonly changed: Waiters
  readonly #scope: Scope
  readonly #epoch: string
  readonly #unsubscribe: () => void
  /** The names of the services in the scope. */
  readonly #names = new Set<string>()
  /** The latest version of each entry, in order of sequence number. */
  readonly #versions = new Map<string, Version>()
  readonly #tombstones = new Set<string>()
  #sequence = 0
  /** The sequence number of the last tombstone that was dropped. */
  #floor = 0
  #isDirty = true

  constructor(host: Host, view: CatalogView, scope: Scope) {
    this.view = view
    this.changed = new Waiters(host)
    this.#scope = scope
    this.#epoch = `${host.random().toString(36)}.${host.random().toString(36)}`
    for (const name of scope.service === '' ? view.services().keys() : [scope.service]) this.#review(name.toLowerCase())
    this.#unsubscribe = view.subscribe((resources) => {
      if (scope.service === '') {
        for (const resource of resources) if (resource.startsWith('service:')) this.#review(resource.slice(8))
      } else if (resources.has(`service:${scope.service}`)) this.#review(scope.service)
    })
  }

  /** Returns whether a reader at this cursor must start over and read the whole feed. */
  resets({ epoch, sequence, base }: Cursor): boolean {
    this.#refresh()
    return epoch !== this.#epoch || Math.max(sequence, base) < this.#floor
  }

  read(cursor: Cursor): Chunk {
    const isReset = this.resets(cursor)
    let { sequence, base } = isReset ? { sequence: 0, base: this.#sequence } : cursor
    const entries: Uint8Array[] = []
    let bytes = 0
    let hasMore = false
    for (const version of sequence < this.#sequence ? this.#versions.values() : []) {
      if (version.sequence <= sequence || (version.source === undefined && version.sequence <= base)) continue
      hasMore = bytes >= CHUNK_BYTES || entries.length === MAX_CHUNK_ENTRIES
      if (hasMore) break
      entries.push(version.bytes)
      bytes += version.bytes.length
      sequence = version.sequence
    }
    return {
      cursor: { epoch: this.#epoch, sequence: hasMore ? sequence : this.#sequence, base },
      isReset,
      hasMore,
      entries,
    }
  }

  close(): void {
    this.#unsubscribe()
    this.changed.notify()
  }

  #review(name: string): void {
    if (!this.#scope.isReplicated || this.view.instances(name).some(({ replicate }) => replicate)) this.#names.add(name)
    else if (!this.#names.delete(name)) return
    this.#isDirty = true
    this.changed.notify()
  }

  #refresh(): void {
    if (!this.#isDirty) return
    this.#isDirty = false
    const present = new Set<string>()
    for (const name of this.#names) {
      for (const instance of this.view.instances(name)) {
        present.add(this.#put(instance.node.name, '', instance.node))
        present.add(this.#put(instance.node.name, instance.id, instance))
      }
    }
    const gone = [...this.#versions].filter(([key, { source }]) => source !== undefined && !present.has(key))
    for (const [, { nodeName, id }] of gone) this.#tombstones.add(this.#put(nodeName, id, undefined))
    for (const key of this.#tombstones) {
      if (this.#tombstones.size <= MAX_TOMBSTONES) break
      this.#floor = (this.#versions.get(key) as Version).sequence
      this.#tombstones.delete(key)
      this.#versions.delete(key)
    }
  }

  /** Stores an entry, and returns its key. A changed entry gets a new sequence number. */
  #put(nodeName: string, id: string, source: Source): string {
    const key = `${nodeName.length}:${nodeName}${id}`
    const old = this.#versions.get(key)
    if (old !== undefined && old.source === source) return key
    const bytes = ENTRY.encode({ nodeName, id, ...descriptionOf(source) })
    if (old !== undefined && sameBytes(old.bytes, bytes)) old.source = source
    else {
      this.#tombstones.delete(key)
      this.#versions.delete(key)
      this.#versions.set(key, { nodeName, id, sequence: ++this.#sequence, bytes, source })
    }
    return key
  }
}

/** Returns the description of a node or instance. Derived fields are omitted, because each receiver computes them. */
function descriptionOf(source: Source): Pick<Entry, 'node' | 'service'> {
  if (source === undefined) return {}
  const { status: _status, createIndex: _createIndex, modifyIndex: _modifyIndex, ...fields } = source
  if ('host' in fields) {
    const { host: _host, node: _node, ...service } = fields
    return { service }
  }
  const { datacenter: _datacenter, ...node } = fields
  return { node }
}
