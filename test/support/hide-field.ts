import { onTestFinished } from 'vitest'

/**
 * Makes a private field of another package look absent to hearsay, until the test ends. hearsay reads such fields with
 * `Reflect.get()`. Their owner reads them directly, so it keeps working, as it would after renaming the field.
 *
 * @param name - The name of the field, or the description of its symbol.
 */
export function hideField(name: string): void {
  const { get } = Reflect
  Reflect.get = ((target: object, key: PropertyKey, ...receiver: [unknown?]) =>
    (typeof key === 'symbol' ? key.description : key) === name
      ? undefined
      : get(target, key, ...receiver)) as typeof get
  onTestFinished(() => void (Reflect.get = get))
}
