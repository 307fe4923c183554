type Method = (...args: never[]) => unknown

/**
 * Wraps a method of a prototype.
 * @returns A function that restores the method.
 */
export function intercept<T extends Record<K, Method>, K extends keyof T>(
  prototype: T,
  name: K,
  wrapper: (self: T, original: T[K], ...args: Parameters<T[K]>) => ReturnType<T[K]>,
): () => void {
  const original = prototype[name]
  prototype[name] = function (this: T, ...args: Parameters<T[K]>) {
    return wrapper(this, original.bind(this) as T[K], ...args)
  } as T[K]
  return () => {
    prototype[name] = original
  }
}
