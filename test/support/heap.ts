/** Returns the heap and external memory in use, in bytes. Only meaningful with `--expose-gc`. */
export function heapInUse(): number {
  for (let i = 0; i < 2; i++) globalThis.gc?.()
  const { heapUsed, external } = process.memoryUsage() // external includes array buffers
  return heapUsed + external
}

/** Returns whether the garbage collector is exposed. */
export function canCollect(): boolean {
  return globalThis.gc !== undefined
}
