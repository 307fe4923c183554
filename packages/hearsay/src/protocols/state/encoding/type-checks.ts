/** Returns whether a value is a Uint8Array (or a Buffer). Unlike `instanceof`, this works across realms such as node:vm. */
export function isUint8Array(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === 'Uint8Array'
}

/** Returns whether an object's prototype is null or the `Object.prototype` of any realm. Class instances are not plain. */
export function isPlainObject(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null
  if (prototype === null || prototype === Object.prototype) return true
  // `Object.prototype` is the only root prototype from which its own constructor inherits.
  return (
    Object.getPrototypeOf(prototype) === null && Object.prototype.isPrototypeOf.call(prototype, prototype.constructor)
  )
}
