import {
  type AdjustableLogger,
  type Agent,
  agentOptions,
  type AgentOptions,
  ConfigError,
  createAgent,
  LiveConfig,
  logOptions,
  openLog,
} from '../../index.ts'
import { OptionError } from '../../../../hearsay/src/base/option-error.ts'
import { HearsayError } from '../../../../hearsay/src/node/errors.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { tellServiceManager } from '../service-manager.ts'
import { type CollectedFlags, givenFlags } from './agent-flags.ts'

/** A leave that takes longer is not waited for, ms. */
const LEAVE_LIMIT_MS = 10_000

/** Runs an agent until somebody ends it. @throws CliError */
export async function runAgent(file: string | undefined, collected: CollectedFlags): Promise<void> {
  const { options, logger } = await configure(file, collected)
  const starting = startAgent(options)
  endOnSignals(starting, logger)
  const agent = await starting
  const { node } = agent
  logger.info(
    { member: node.name, address: node.address, http: agent.httpAddress ?? 'off', rpc: agent.rpcAddress ?? 'off' },
    'agent started',
  )
  process.send?.({ address: node.address, http: agent.httpAddress ?? '' })
  endWithParent(agent)
  reloadOnSignal(agent, logger)
  tellSystemd(logger, 'READY=1', `STATUS=${node.name} on ${node.address}`)
  await agent.ended
  logger.info({ member: node.name }, 'agent ended')
}

async function configure(
  file: string | undefined,
  collected: CollectedFlags,
): Promise<{ options: AgentOptions; logger: AdjustableLogger }> {
  try {
    const sources = { flags: givenFlags(collected), environment: process.env, file }
    const { config, settings, warnings } = await LiveConfig.load(sources)
    const options = agentOptions(settings)
    const logger = openLog(logOptions(settings))
    for (const warning of warnings) logger.warn({}, warning)
    return { options: { ...options, logger, reload: (node) => config.reload(node, logger) }, logger }
  } catch (error) {
    if (error instanceof ConfigError) throw new CliError(EXIT.usage, error.message, { cause: error })
    throw error
  }
}

async function startAgent(options: AgentOptions): Promise<Agent> {
  try {
    return await createAgent(options)
  } catch (error) {
    if (error instanceof OptionError) throw new CliError(EXIT.usage, error.message, { cause: error })
    if (error instanceof HearsayError) throw new CliError(EXITS[error.code] ?? EXIT.usage, error.message)
    throw error
  }
}

/** What is not the command line's fault. */
const EXITS: Readonly<Record<string, number>> = {
  ERR_PORT_IN_USE: EXIT.failed,
  ERR_NO_ADVERTISE: EXIT.failed,
  ERR_INSECURE_BIND: EXIT.refused,
}

/** A parent that gave us a channel (as `hearsay up` does) takes us with it, whatever ends it. */
function endWithParent(agent: Agent): void {
  if (process.channel === undefined) return
  process.channel?.unref()
  process.once('disconnect', () => void agent.close())
}

/**
 * The first signal leaves the cluster, so that nobody takes it for a failure; the second does not wait. Others may know the
 * agent before it is done with starting, so signals are heeded from then on.
 */
function endOnSignals(starting: Promise<Agent>, logger: AdjustableLogger): void {
  let isLeaving = false
  const onSignal = (signal: NodeJS.Signals): void => {
    if (isLeaving) process.exit(EXIT.interrupted)
    isLeaving = true
    logger.info({ signal }, 'leaving the cluster')
    tellSystemd(logger, 'STOPPING=1', 'STATUS=leaving the cluster')
    setTimeout(() => process.exit(EXIT.failed), LEAVE_LIMIT_MS).unref()
    void starting.then(
      (agent) => agent.leave(),
      () => {}, // told by who waits for it
    )
  }
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, onSignal)
}

function reloadOnSignal(agent: Agent, logger: AdjustableLogger): void {
  process.on('SIGHUP', () => {
    agent.reload().then(
      (reloaded) => logger.info(reloaded, 'the configuration was read again'),
      (error: Error) => logger.error({ reason: error.message }, 'the new configuration was refused, the old one holds'),
    )
  })
}

function tellSystemd(logger: AdjustableLogger, ...states: readonly string[]): void {
  tellServiceManager(states, (reason) => logger.warn({ reason }, 'systemd could not be told'))
}
