// Bounds the work of the built-in codecs. They encode an object once for each reference to it, so 40 objects that each
// refer twice to the next would take terabytes.
import { ByteWriter, HearsayError } from 'hearsay-common'

/** The size at which a codec gives up. No feature sends a larger value. */
const MAX_ENCODED_BYTES = 32 * 1024 * 1024
/** A smaller value is not measured, because encoding it is quick in any case. */
const MIN_MEASURED_BYTES = 256 * 1024
/** A smaller object is measured again, because that is cheaper than remembering its size. */
const MIN_REMEMBERED_BYTES = 4096
const MAX_MEASURED_NESTING = 64

/** The output buffer for one value at a time. */
export class ValueWriter extends ByteWriter {
  #value: unknown
  #checkAt = MIN_MEASURED_BYTES

  constructor(value: unknown) {
    super()
    this.#value = value
  }

  /** Starts again with another value. */
  reset(value: unknown): this {
    this.#value = value
    this.#checkAt = MIN_MEASURED_BYTES
    return this.clear()
  }

  /** Call it before writing each part of the value. @throws {HearsayError} `ERR_TOO_LARGE` */
  checkSize(): void {
    if (this.length <= this.#checkAt) return
    checked(this.length)
    this.#checkAt = MAX_ENCODED_BYTES
    new Measurement(true).sizeOf(this.#value, 0)
  }
}

/** Like `JSON.stringify()`, which cannot be interrupted. @throws {HearsayError} `ERR_TOO_LARGE` */
export function stringifyBounded(value: unknown): string | undefined {
  const measurement = new Measurement(false)
  measurement.sizeOf(value, 0)
  if (measurement.isComplete) return JSON.stringify(value)
  let bytes = 0
  // A replacer sees exactly what is written, but it is several times slower.
  return JSON.stringify(value, function (this: unknown, name, part: unknown) {
    bytes = checked(bytes + ownSize(part) + (Array.isArray(this) ? 0 : name.length))
    return part
  })
}

/** Estimates the encoded size of a value from below, without visiting a large shared object twice. */
class Measurement {
  /** False if a part was left out, because it has a `toJSON()` or may be circular. */
  isComplete = true
  readonly #hasCollections: boolean
  #isTooDeep = false
  #sizes: Map<object, number> | undefined

  /** @param hasCollections - Whether the codec writes the items of Maps and Sets. */
  constructor(hasCollections: boolean) {
    this.#hasCollections = hasCollections
  }

  /** @throws {HearsayError} `ERR_TOO_LARGE` */
  sizeOf(value: unknown, nesting: number): number {
    if (typeof value !== 'object' || value === null) return ownSize(value)
    this.#isTooDeep ||= nesting > MAX_MEASURED_NESTING
    if (this.#isTooDeep || typeof (value as { toJSON?: unknown }).toJSON === 'function') {
      this.isComplete &&= Object.prototype.toString.call(value) === '[object Date]' && !this.#isTooDeep
      return ownSize(value)
    }
    const size = this.#sizes?.get(value) ?? checked(ownSize(value) + this.#sizeOfParts(value, nesting + 1))
    if (size >= MIN_REMEMBERED_BYTES) (this.#sizes ??= new Map()).set(value, size)
    return size
  }

  #sizeOfParts(value: object, nesting: number): number {
    let size = 0
    if (Array.isArray(value)) {
      for (let i = 0; i < value.length; i++) size = checked(size + this.sizeOf(value[i], nesting))
    } else if (ArrayBuffer.isView(value)) {
      size = value.byteLength / 4
    } else if (this.#hasCollections && (value instanceof Map || value instanceof Set)) {
      size = this.#sizeOfParts([...value].flat(value instanceof Map ? 1 : 0), nesting)
    } else {
      for (const name in value)
        if (Object.prototype.hasOwnProperty.call(value, name))
          size += name.length + this.sizeOf((value as Record<string, unknown>)[name], nesting)
    }
    return size
  }
}

/** The size of a value without its parts. */
function ownSize(value: unknown): number {
  return typeof value === 'string' ? value.length + 2 : 2
}

function checked(size: number): number {
  if (size <= MAX_ENCODED_BYTES) return size
  const advice = 'an object counts once for each reference to it, so refer to shared objects by id'
  throw new HearsayError('ERR_TOO_LARGE', `the encoded value would exceed ${MAX_ENCODED_BYTES} bytes: ${advice}`)
}
