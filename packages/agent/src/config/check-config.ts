import { OptionError } from '../../../hearsay/src/base/option-error.ts'
import { HearsayError } from '../../../hearsay/src/node/errors.ts'
import { checkOptions } from '../../../hearsay/src/node/node-options.ts'
import { checkStore } from '../../../hearsay/src/node/stores/check-store.ts'
import { DEFAULT_HTTP_ADDRESS } from '../default-address.ts'
import { checkListenAddress } from '../listen-address.ts'
import type { LogOptions } from '../log/agent-log.ts'
import { type AgentOptions, nodeOptionsOf } from '../options.ts'
import { agentOptions, logOptions } from './agent-options.ts'
import { ConfigError } from './config-error.ts'
import type { Layer } from './values.ts'

/** A configuration with which an agent could begin. */
export interface CheckedConfig {
  readonly options: AgentOptions
  readonly log: LogOptions
}

/**
 * Finds out whether an agent could begin with these settings; whether its ports are free is not looked at.
 * @param where what is blamed for a fault that lies in no single place
 * @throws ConfigError
 */
export function checkConfig(settings: Layer, where: string): CheckedConfig {
  const checked = { options: agentOptions(settings), log: logOptions(settings) }
  try {
    checkAgent(checked.options)
    return checked
  } catch (error) {
    if (error instanceof HearsayError || error instanceof OptionError) throw new ConfigError(where, error.message)
    throw error
  }
}

function checkAgent(options: AgentOptions): void {
  const { http = DEFAULT_HTTP_ADDRESS, monitor, rpc = false, insecure = false, stores = {}, partition } = options
  checkOptions(nodeOptionsOf(options))
  if (http !== false) checkListenAddress('http', http, insecure)
  if (monitor !== undefined) checkListenAddress('monitor', monitor, true)
  if (rpc !== false) checkListenAddress('rpc', rpc, insecure)
  for (const [name, store] of Object.entries(stores)) checkStore(name, store, partition)
}
