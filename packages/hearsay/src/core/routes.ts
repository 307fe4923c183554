import { TAG_COUNT } from './tags.ts'

/** The layer index for a tag that no layer owns. No stack has this many layers. */
const NO_LAYER = 255

/**
 * Maps message tags to the layers of a stack. Stacks with the same layers share one table, because a simulation has
 * many stacks and reads the table for every message.
 */
export class Routes {
  static readonly none: Routes = new Routes(0, new Uint8Array(TAG_COUNT).fill(NO_LAYER))

  /** The number of layers. */
  readonly layerCount: number
  readonly #byTag: Uint8Array
  readonly #extensions = new Map<string, Routes>()

  private constructor(layerCount: number, byTag: Uint8Array) {
    this.layerCount = layerCount
    this.#byTag = byTag
  }

  /** Returns the index of the layer that owns a tag, or an out-of-range index if no layer does. */
  layerOf(tag: number): number {
    return this.#byTag[tag] ?? NO_LAYER
  }

  /**
   * Returns the routes with one more layer on top.
   * @throws Error if another layer already owns one of the tags
   */
  with(tags: Readonly<Record<string, number>>): Routes {
    const key = Object.values(tags).join()
    const known = this.#extensions.get(key)
    if (known !== undefined) return known
    const byTag = this.#byTag.slice()
    for (const [name, tag] of Object.entries(tags)) {
      if (byTag[tag] !== NO_LAYER) throw new Error(`message tag ${tag} (${name}) belongs to two layers`)
      byTag[tag] = this.layerCount
    }
    const extended = new Routes(this.layerCount + 1, byTag)
    this.#extensions.set(key, extended)
    return extended
  }
}
