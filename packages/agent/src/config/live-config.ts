import type { HearsayNode } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import { ConfigError, refuseNewPipes, type SettingsMap } from 'hearsay-common/settings'
import type { AdjustableLogger } from '../log/log-level.ts'
import type { Reconfigurable, ReloadResult } from '../options.ts'
import { withValidDefinitions } from '../services/read-settings.ts'
import { agentOptions, logOptions } from './agent-options.ts'
import { checkConfig } from './check-config.ts'
import { type ConfigSources, loadConfig, type LoadedConfig } from './load-config.ts'
import { withValidAcl } from './read-acl.ts'

/** The settings that can change without a restart. */
const RELOADABLE: readonly string[] = ['tags', 'logLevel', 'acl', 'aclOpenLoopback', 'services', 'checks', 'nodeMeta']

/**
 * The configuration of a running agent. The configuration can be reloaded from its sources.
 *
 * @example
 * const { config, settings } = await LiveConfig.load({ flags: {}, environment: process.env, file: 'hearsay.yaml' })
 * const logger = openLog(logOptions(settings))
 * const reload: AgentOptions['reload'] = (node, target) => config.reload(node, logger, target)
 * const agent = await createAgent({ ...agentOptions(settings), logger, reload })
 */
export class LiveConfig {
  readonly #sources: ConfigSources
  /** The settings in effect. */
  #running: SettingsMap
  #reloading: Promise<unknown> = Promise.resolve()

  private constructor(sources: ConfigSources, running: SettingsMap) {
    this.#sources = sources
    this.#running = running
  }

  /**
   * Loads the configuration, and remembers its sources for reloading. @throws {ConfigError} In the same cases as
   * `loadConfig()`.
   */
  static async load(sources: ConfigSources): Promise<{ config: LiveConfig } & LoadedConfig> {
    const loaded = await loadConfig(sources)
    return { config: new LiveConfig(sources, loaded.settings), ...loaded }
  }

  /**
   * Reloads the configuration, and applies `tags` and `logLevel`. If `target` is given, also applies `acl`, `services`,
   * `checks` and `nodeMeta`. An invalid setting keeps its previous value, and the others are applied. A syntax error or
   * an unknown key changes nothing, because a setting that is in use would seem to have been removed.
   *
   * @throws {ConfigError} If any setting is invalid or cannot be applied. The message also lists the applied settings.
   */
  reload(node: HearsayNode, logger: AdjustableLogger, target?: Reconfigurable): Promise<ReloadResult> {
    const result = this.#reloading.then(() => this.#reload(node, logger, target))
    this.#reloading = result.catch(() => {}) // in sequence, so that an older configuration never replaces a newer one
    return result
  }

  async #reload(node: HearsayNode, logger: AdjustableLogger, target?: Reconfigurable): Promise<ReloadResult> {
    refuseNewPipes()
    const errors: unknown[] = []
    const before = this.#running
    const loaded = await loadConfig(this.#sources).catch((error: Error) => {
      if (before.has('acl')) error.message += '; nothing was applied, so removed tokens are still valid'
      throw error
    })
    for (const warning of loaded.warnings) logger.warn({}, warning)
    const settings = withValidDefinitions(withValidAcl(loaded.settings, before, errors), before, errors)
    const changed = changedKeys(before, settings)
    const attempt = async (
      keys: string[],
      apply: (part: SettingsMap, accept: () => void) => unknown,
    ): Promise<void> => {
      const accept = (): void => void (this.#running = withKeys(this.#running, settings, keys))
      try {
        await apply(withKeys(new Map(), settings, keys), accept)
        accept()
      } catch (error) {
        errors.push(error)
      }
    }
    if (changed.includes('tags')) await attempt(['tags'], (part) => node.setTags(agentOptions(part).tags ?? {}))
    if (changed.includes('logLevel')) await attempt(['logLevel'], (part) => (logger.level = logOptions(part).level))
    await attempt(['acl', 'aclOpenLoopback'], (part) => {
      const { acl } = agentOptions(part)
      return target?.configure({ acl })
    })
    await attempt(['services', 'checks', 'nodeMeta'], (part, accept) =>
      target?.configure({ services: [], ...agentOptions(part) }, accept),
    )
    const needRestart = changed.filter((key) => !RELOADABLE.includes(key))
    await attempt([], () => checkConfig(withKeys(this.#running, settings, needRestart), 'the configuration'))
    const applied = changedKeys(before, this.#running)
    if (errors.length === 0) return { applied, needRestart }
    const problems = [...new Set(errors.map(errorMessage)), `applied: ${applied.join(', ') || 'no changed setting'}`]
    throw Object.assign(new ConfigError('the reload', problems.join('; ')), { cause: errors[0] })
  }
}

function changedKeys(before: SettingsMap, after: SettingsMap): string[] {
  const serialize = (layer: SettingsMap, key: string): string => JSON.stringify(layer.get(key)?.value) ?? ''
  const keys = new Set([...before.keys(), ...after.keys()])
  return [...keys].filter((key) => serialize(before, key) !== serialize(after, key)).sort()
}

/** Returns a copy of the old settings, in which only `keys` have their new values. */
function withKeys(before: SettingsMap, after: SettingsMap, keys: readonly string[]): SettingsMap {
  const kept = [...before].filter(([key]) => !keys.includes(key))
  return new Map([...kept, ...[...after].filter(([key]) => keys.includes(key))])
}
