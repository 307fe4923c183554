import { errorMessage } from 'hearsay-common'
import { ConfigError, type SettingsMap, settingValue } from 'hearsay-common/settings'
import type { ServiceOptions } from './api.ts'
import { readCheck, readService } from './consul-format.ts'
import { assertRunnable, type Check, reject, toCheck, toService } from './definitions.ts'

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

/** Returns a warning for each field of a service or check that has no effect. */
export function definitionWarnings(settings: SettingsMap): string[] {
  const warnings: string[] = []
  for (const [key, read] of Object.entries({ services: readService, checks: readCheck }))
    for (const { json, origin } of (settings.get(key)?.value ?? []) as readonly Entry['document'][])
      try {
        read(JSON.parse(json), 'file', (message) => warnings.push(`${origin}: ${message}`))
      } catch {
        // `readDefinitions()` reports this. A reload must still apply the other definitions.
      }
  return warnings
}

/** A service or a check in the configuration. */
interface Entry {
  readonly key: string
  readonly document: { readonly json: string; readonly origin: string }
  /** The labels of everything that the entry defines, such as `service "web"`: the entry itself, then its checks. */
  readonly ids: readonly string[]
  readonly checks: readonly Check[]
}

const KEYS = ['services', 'checks']

/**
 * Returns the settings for a reload, and adds the errors of invalid services and checks to `errors`. While there are
 * any, nothing in `running` is removed, because an invalid definition may be meant to replace it.
 */
export function withValidDefinitions(settings: SettingsMap, running: SettingsMap, errors: unknown[]): SettingsMap {
  const errorsBefore = errors.length
  const scriptChecks = settingValue<string>(running, 'scriptChecks')
  const wanted = readEntries(settings, errors)
  const counts = new Map<string, number>()
  for (const id of wanted.flatMap(({ ids }) => ids)) counts.set(id, (counts.get(id) ?? 0) + 1)
  const valid = wanted.filter(({ ids, checks, document }) => {
    try {
      for (const id of ids) if (counts.get(id) !== 1) reject(`${id} is defined twice: give each its own ID`)
      for (const check of checks) assertRunnable(check, counts.has(`service "${check.serviceId}"`), scriptChecks)
      return true
    } catch (error) {
      errors.push(new ConfigError(document.origin, errorMessage(error)))
      return false
    }
  })
  if (errors.length === errorsBefore) return settings
  const byId = new Map(readEntries(running, []).flatMap((entry) => entry.ids.map((id) => [id, entry] as const)))
  for (const entry of valid) {
    const { key, ids, checks } = entry
    const removes = ids.some((id) => byId.get(id)?.ids.some((old) => !ids.includes(old)))
    const isOrphan =
      key === 'checks' && checks.some(({ serviceId }) => serviceId && !byId.has(`service "${serviceId}"`))
    if (!removes && !isOrphan) for (const id of ids) byId.set(id, entry)
  }
  const merged = new Map(settings)
  for (const key of KEYS) {
    const value = [...new Set(byId.values())].flatMap((entry) => (entry.key === key ? entry.document : []))
    if (value.length === 0) merged.delete(key)
    else merged.set(key, { value, origin: key })
  }
  return merged
}

function readEntries(settings: SettingsMap, errors: unknown[]): Entry[] {
  const entries: Entry[] = []
  for (const key of KEYS)
    for (const document of (settings.get(key)?.value ?? []) as readonly Entry['document'][])
      try {
        const read = readDefinitions(new Map([[key, { value: [document], origin: document.origin }]]))
        const [own] = (read.services ?? []).map(toService)
        const checks = own?.checks ?? (read.checks ?? []).map((check) => toCheck(check))
        const ids = [...(own ? [`service "${own.service.id}"`] : []), ...checks.map(({ id }) => `check "${id}"`)]
        entries.push({ key, document, ids, checks })
      } catch (error) {
        errors.push(error)
      }
  return entries
}
