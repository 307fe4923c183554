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
