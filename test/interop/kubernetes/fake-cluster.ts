import { randomUUID } from 'node:crypto'
import type { Write } from '../../../packages/agent/src/kubernetes/import.ts'
import {
  type ClusterState,
  keyOf,
  type KubeObject,
  type KubeService,
  type KubeSlice,
  type Resource,
} from '../../../packages/agent/src/kubernetes/objects.ts'

/** A watch event. */
export interface ClusterEvent {
  readonly resource: Resource
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'
  readonly object: KubeObject
}

/** The storage of an API server, with optimistic concurrency. The check `federation` uses real ones. */
export class FakeCluster implements ClusterState {
  /** Event N has the resource version N + 1. */
  readonly events: ClusterEvent[] = []
  readonly listeners: Set<(event: ClusterEvent) => void> = new Set()
  readonly objects: Record<Resource, Map<string, KubeObject>> = { services: new Map(), endpointslices: new Map() }

  constructor(...objects: readonly (KubeService | KubeSlice)[]) {
    this.put({ metadata: { namespace: 'default', name: 'kubernetes' }, spec: { clusterIP: '10.96.0.1' } }, ...objects)
  }

  get services(): KubeService[] {
    return [...this.objects.services.values()] as KubeService[]
  }

  get slices(): KubeSlice[] {
    return [...this.objects.endpointslices.values()] as KubeSlice[]
  }

  service(name: string): KubeService | undefined {
    return this.services.find(({ metadata }) => metadata.name === name)
  }

  /** Creates or replaces objects. */
  put(...objects: readonly (KubeService | KubeSlice)[]): void {
    for (const object of objects) this.#store('spec' in object ? 'services' : 'endpointslices', object)
  }

  remove(resource: Resource, name: string): void {
    this.#store(resource, this.objects[resource].get(`shop/${name}`) as KubeObject, true)
  }

  /** @returns The HTTP status. */
  apply({ verb, resource, object }: Write): number {
    const old = this.objects[resource].get(keyOf(object))
    if (verb === 'create' && old !== undefined) return 409
    if (verb !== 'create' && old === undefined) return 404
    if (object.metadata.resourceVersion !== old?.metadata.resourceVersion) return 409
    const annotations = Object.entries({ ...old?.metadata.annotations, ...object.metadata.annotations })
    const metadata = {
      ...old?.metadata,
      ...object.metadata,
      annotations: Object.fromEntries(annotations.filter(([, value]) => value !== null)),
    }
    this.#store(resource, { ...old, ...object, metadata }, verb === 'delete')
    return 200
  }

  #store(resource: Resource, given: KubeObject, isDeleted = false): void {
    const metadata = {
      uid: randomUUID(),
      creationTimestamp: '2026-01-01T00:00:00Z',
      ...given.metadata,
      resourceVersion: String(this.events.length + 1),
    }
    const object = { ...given, metadata }
    const objects = this.objects[resource]
    const event = {
      resource,
      object,
      type: isDeleted ? 'DELETED' : objects.has(keyOf(object)) ? 'MODIFIED' : 'ADDED',
    } as const
    if (isDeleted) objects.delete(keyOf(object))
    else objects.set(keyOf(object), object)
    this.events.push(event)
    for (const listener of this.listeners) listener(event)
  }
}
