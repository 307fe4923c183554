/** What is printed in the place of a secret. */
const HIDDEN = '(hidden)'

/** Matches a private key or a base64 cluster key. It must not match a path such as `run/secrets/key`. */
const KEY = /hs-sec-|-----BEGIN|^[\w+/]{22,43}=+$|^(?!\/)(?=.*[A-Z])(?=.*\d)[A-Za-z\d+/]{32}$/

/** @internal Returns whether the value of an option is a key, where a path was expected. An error must not quote it. */
export function looksLikeKey(text: string): boolean {
  return KEY.test(text)
}

/**
 * @internal Hides own properties or getters from everything that lists properties: `JSON.stringify()`, loggers, and
 *   `util.inspect()` with any options. They can still be read by name, more slowly, but a spread omits them.
 */
export function hideProperties<T extends object>(object: T, ...names: readonly (keyof T)[]): T {
  const hidden = Object.create(null) as object
  for (const name of names) {
    Object.defineProperty(hidden, name, Object.getOwnPropertyDescriptor(object, name) ?? {})
    Reflect.deleteProperty(object, name)
  }
  // Printers look at the target of a proxy. Only the traps refer to `hidden`.
  const fallback = new Proxy(Object.create(Object.getPrototypeOf(object) as object) as object, {
    get: (target, name, receiver): unknown => Reflect.get(name in hidden ? hidden : target, name, receiver),
    has: (target, name) => name in hidden || name in target,
  })
  return Object.setPrototypeOf(object, fallback) as T
}

/** @internal Makes `JSON.stringify()`, loggers and `util.inspect()` print the result of `view` instead of an object. */
export function printAs<T extends object>(object: T, view: () => unknown): T {
  const method = { value: view, configurable: true, writable: true }
  return Object.defineProperties(object, { toJSON: method, [Symbol.for('nodejs.util.inspect.custom')]: method })
}

/** Turns a property into a getter and a setter. `console.dir()` ignores custom inspection, but calls no getter. */
function toAccessor(object: object, key: PropertyKey): void {
  let value: unknown = Reflect.get(object, key)
  Object.defineProperty(object, key, {
    get: () => value,
    set(next: unknown) {
      value = next
    },
  })
}

/**
 * @internal Keeps the secrets in loaded options from being printed. They stay enumerable, because applications spread
 *   options. A list of secrets hides itself, so that it stays hidden in such a copy.
 */
export function withSecretOptions<T extends object>(options: T, ...names: readonly string[]): T {
  const present = (): string[] => names.filter((name) => Reflect.get(options, name) !== undefined)
  for (const name of present()) {
    const value: unknown = Reflect.get(options, name)
    if (Array.isArray(value)) {
      const list = printAs([...(value as unknown[])], () => HIDDEN)
      for (const index of list.keys()) toAccessor(list, index)
      Reflect.set(options, name, list)
    }
    toAccessor(options, name)
  }
  return printAs(options, () => ({ ...options, ...Object.fromEntries(present().map((name) => [name, HIDDEN])) }))
}

/** @internal Makes a handle whose fields lead to the internals of its node print only its name and whether it is closed. */
export function printBriefly(handle: { readonly name: string; readonly isClosed: boolean }): void {
  for (const key of Object.keys(handle)) if (key !== 'name') Object.defineProperty(handle, key, { enumerable: false })
  printAs(handle, () => ({ name: handle.name, isClosed: handle.isClosed }))
}
