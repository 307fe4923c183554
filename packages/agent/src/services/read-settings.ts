import { errorMessage } from 'hearsay-common'
import { ConfigError, type SettingsMap } from 'hearsay-common/settings'
import type { ServiceOptions } from './api.ts'
import { readCheck, readService } from './consul-format.ts'
import { toCheck, toService } from './definitions.ts'

/** Converts the `services` and `checks` settings, and validates each definition. @throws {ConfigError} */
export function readDefinitions(settings: SettingsMap): Pick<ServiceOptions, 'services' | 'checks'> {
  const read = <T>(
    key: string,
    convert: (json: unknown, source: 'file') => T,
    check: (definition: T) => unknown,
  ): T[] | undefined =>
    (settings.get(key)?.value as readonly { json: string; origin: string }[] | undefined)?.map(({ json, origin }) => {
      try {
        const definition = convert(JSON.parse(json), 'file')
        check(definition)
        return definition
      } catch (error) {
        const problem = error instanceof SyntaxError ? 'must be a JSON object' : errorMessage(error)
        throw new ConfigError(origin, problem.replace('Request decode failed: ', ''))
      }
    })
  return { services: read('services', readService, toService), checks: read('checks', readCheck, toCheck) }
}

/**
 * Returns the settings for a reload. A file with an invalid service or check keeps the definitions that it has in
 * `running`, and its error is added to `errors`.
 */
export function withValidDefinitions(settings: SettingsMap, running: SettingsMap, errors: unknown[]): SettingsMap {
  const keys = ['services', 'checks']
  const documentsOf = (map: SettingsMap, key: string) => (map.get(key)?.value ?? []) as readonly { origin: string }[]
  const fileOf = ({ origin }: { origin: string }): string => origin.replace(/:\d+$/, '')
  const invalid = new Set<string>()
  for (const key of keys)
    for (const document of documentsOf(settings, key))
      try {
        readDefinitions(new Map([[key, { value: [document], origin: document.origin }]]))
      } catch (error) {
        if (!invalid.has(fileOf(document))) errors.push(error)
        invalid.add(fileOf(document))
      }
  const valid = new Map(settings)
  for (const key of invalid.size === 0 ? [] : keys) {
    const kept = documentsOf(running, key).filter((document) => invalid.has(fileOf(document)))
    const value = [...kept, ...documentsOf(settings, key).filter((document) => !invalid.has(fileOf(document)))]
    value.sort((a, b) => fileOf(a).localeCompare(fileOf(b)))
    if (value.length === 0) valid.delete(key)
    else valid.set(key, { value, origin: key })
  }
  return valid
}
