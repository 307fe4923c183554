import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import type { AdjustableLogger } from '../log/log-level.ts'
import type { Reloaded } from '../options.ts'
import { checkConfig } from './check-config.ts'
import { type ConfigSources, loadConfig, type LoadedConfig } from './load-config.ts'
import type { Layer } from './values.ts'

/** Settings that can change while an agent runs. */
const LIVE: readonly string[] = ['tags', 'logLevel']

/** The configuration of an agent that runs, which may be read again. */
export class LiveConfig {
  readonly #sources: ConfigSources
  /** By which the agent runs. */
  #running: Layer

  private constructor(sources: ConfigSources, running: Layer) {
    this.#sources = sources
    this.#running = running
  }

  /** @throws ConfigError */
  static async load(sources: ConfigSources): Promise<{ config: LiveConfig } & LoadedConfig> {
    const loaded = await loadConfig(sources)
    return { config: new LiveConfig(sources, loaded.settings), ...loaded }
  }

  /**
   * Reads it again and applies what can change now. If an agent could not begin with it, nothing changes.
   * @throws ConfigError, HearsayError ERR_CLOSED
   */
  async reload(node: HearsayNode, logger: AdjustableLogger): Promise<Reloaded> {
    const { settings } = await loadConfig(this.#sources)
    const { options, log } = checkConfig(settings, 'the configuration')
    const changed = changedKeys(this.#running, settings)
    const applied = changed.filter((key) => LIVE.includes(key))
    if (applied.includes('tags')) node.setTags(options.tags ?? {}) // the only step that may fail, so it comes first
    if (applied.includes('logLevel')) logger.level = log.level
    this.#running = withKeys(this.#running, settings, applied)
    return { applied, needRestart: changed.filter((key) => !LIVE.includes(key)) }
  }
}

function changedKeys(before: Layer, after: Layer): string[] {
  const textOf = (layer: Layer, key: string): string => JSON.stringify(layer.get(key)?.value) ?? ''
  const keys = new Set([...before.keys(), ...after.keys()])
  return [...keys].filter((key) => textOf(before, key) !== textOf(after, key)).sort()
}

/** `before`, with these keys as they are in `after`. */
function withKeys(before: Layer, after: Layer, keys: readonly string[]): Layer {
  const kept = [...before].filter(([key]) => !keys.includes(key))
  return new Map([...kept, ...[...after].filter(([key]) => keys.includes(key))])
}
