import type { HearsayNode } from 'hearsay'
import { refuseNewPipes, type SettingsMap } from 'hearsay-common/settings'
import type { AdjustableLogger } from '../log/log-level.ts'
import type { Reconfigurable, ReloadResult } from '../options.ts'
import { checkConfig } from './check-config.ts'
import { type ConfigSources, loadConfig, type LoadedConfig } from './load-config.ts'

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
   * `checks` and `nodeMeta`. An invalid configuration changes nothing.
   *
   * @throws {ConfigError} If the new configuration is invalid.
   * @throws {HearsayError} `ERR_CLOSED` if the node is closed.
   */
  reload(node: HearsayNode, logger: AdjustableLogger, target?: Reconfigurable): Promise<ReloadResult> {
    const result = this.#reloading.then(() => this.#reload(node, logger, target))
    this.#reloading = result.catch(() => {}) // in sequence, so that an older configuration never replaces a newer one
    return result
  }

  async #reload(node: HearsayNode, logger: AdjustableLogger, target?: Reconfigurable): Promise<ReloadResult> {
    refuseNewPipes()
    const { settings } = await loadConfig(this.#sources)
    const { options, log } = checkConfig(settings, 'the configuration')
    const changed = changedKeys(this.#running, settings)
    const applied = changed.filter((key) => RELOADABLE.includes(key))
    const apply = (): void => {
      if (applied.includes('tags')) node.setTags(options.tags ?? {}) // first, because it can throw
      if (applied.includes('logLevel')) logger.level = log.level
      this.#running = withKeys(this.#running, settings, applied)
    }
    if (target === undefined) apply()
    else await target.configure(options, apply)
    return { applied, needRestart: changed.filter((key) => !RELOADABLE.includes(key)) }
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
