import * as Y from 'yjs'
import type { MapReplica, MapImplementation } from './map-implementation.ts'
import { exchangeDeltas, type DeltaReplica } from './delta-sync.ts'

/** A `Y.Map`, synchronized by exchanging state vectors and updates. */
export const yjsMap: MapImplementation<YjsReplica> = {
  build(batches) {
    const copy = new YjsReplica()
    for (const batch of batches) copy.doc.transact(() => batch.forEach(([key, value]) => copy.set(key, value)))
    return copy
  },
  load(encoded) {
    const copy = new YjsReplica()
    copy.receive(encoded)
    return copy
  },
  reconcile: exchangeDeltas,
}

class YjsReplica implements MapReplica, DeltaReplica {
  readonly doc: Y.Doc = new Y.Doc()
  readonly #map = this.doc.getMap<string>('map')

  get(key: string): string | undefined {
    return this.#map.get(key)
  }

  set(key: string, value: string): void {
    this.#map.set(key, value)
  }

  encode(): Uint8Array {
    return Y.encodeStateAsUpdate(this.doc)
  }

  summary(): Uint8Array {
    return Y.encodeStateVector(this.doc)
  }

  since(summary: Uint8Array): Uint8Array {
    return Y.encodeStateAsUpdate(this.doc, summary)
  }

  receive(delta: Uint8Array): void {
    Y.applyUpdate(this.doc, delta)
  }
}
