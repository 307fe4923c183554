type Method = (...args: never[]) => unknown

/** Replaces a method with one that is given the original. */
export function wrap<T extends Record<K, Method>, K extends string>(
  target: T,
  method: K,
  wrapper: (original: T[K], ...args: Parameters<T[K]>) => unknown,
): void {
  const original = target[method].bind(target) as T[K]
  Object.assign(target, { [method]: (...args: Parameters<T[K]>) => wrapper(original, ...args) })
}
