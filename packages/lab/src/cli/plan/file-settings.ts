import type { SwimOptions } from 'hearsay'
import { agentOptions, ConfigError, loadConfig } from 'hearsay-agent'
import { HearsayError } from 'hearsay-common'
import { type AccrualOptions, accrualOptions, swimOptions } from 'hearsay/unstable'
import type { NodeSettings } from '../../experiments/plan/processes.ts'

/** The settings that a simulated node takes from a configuration file, with defaults applied. */
export interface FileSettings extends NodeSettings {
  readonly swim: SwimOptions
  /** Absent if heartbeats are disabled. */
  readonly accrual?: AccrualOptions
}

type AgentSettings = ReturnType<typeof agentOptions>

/** The simulation supports only the default values of these settings. */
const FIXED = {
  dialect: 'serf',
  transport: 'udp+tcp',
  admission: true,
  compress: true,
  maxDatagramBytes: 1400,
  serf: undefined,
} as const

/** Reads the settings to simulate. @throws ConfigError if the file is invalid or uses unsupported settings */
export async function readFileSettings(file: string): Promise<FileSettings> {
  const { settings } = await loadConfig({ flags: {}, environment: {}, file })
  const options = agentOptions(settings)
  rejectUnsupported(file, options)
  try {
    return simulated(options)
  } catch (error) {
    if (error instanceof HearsayError && error.option !== undefined)
      throw new ConfigError(settings.get(error.option.replace(/\..*/, ''))?.origin ?? file, error.message)
    throw error
  }
}

function simulated({
  profile,
  swim,
  pauseToleranceMs = swim?.pauseToleranceMs,
  accrual,
  broadcasts,
}: AgentSettings): FileSettings {
  return {
    swim: swimOptions(profile, { ...swim, pauseToleranceMs }),
    ...(accrual && { accrual: accrualOptions(accrual) }),
    ...(broadcasts !== undefined && { broadcasts }),
  }
}

/** Rejects settings that the simulation does not model. Ignoring them would give misleading results. */
function rejectUnsupported(file: string, options: AgentSettings): void {
  const keys = (Object.keys(FIXED) as (keyof typeof FIXED)[]).filter(
    (key) => options[key] !== undefined && options[key] !== FIXED[key],
  )
  if (keys.length === 0) return
  throw new ConfigError(file, `only the default values of these settings can be simulated; remove ${keys.join(', ')}`)
}
