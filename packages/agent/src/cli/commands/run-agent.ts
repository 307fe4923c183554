import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { HearsayError } from 'hearsay'
import { DEFAULTS, nameServerFindings } from 'hearsay/unstable/admin'
import { readDns } from '../../config/read-dns.ts'
import { NO_KEY } from '../../diagnosis/doctor.ts'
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
import { CliError, EXIT, startupExitCode } from '../exit-codes.ts'
import { hasLostData, maxLeaveMs } from '../leave-outcome.ts'
import { isHostStopping, notifyServiceManager } from '../service-manager.ts'
import { STOP_SIGNALS } from '../termination-signals.ts'
import { type CollectedFlags, flagsBySetting } from './agent-flags.ts'

const JOIN_WAIT_MS = 5000
/** Prevents an endless loop if logging an uncaught exception causes another. */
const MAX_LOGGED_ERRORS = 100

/** Runs an agent until it is stopped. @throws {CliError} */
export async function runAgent(file: string | undefined, collected: CollectedFlags): Promise<void> {
  let isReloadDue = false
  let onHangup = (): void => void (isReloadDue = true) // the file may have changed since it was read
  process.on('SIGHUP', () => onHangup())
  const { options, logger } = await configure(file, collected)
  const demo = collected['demoWorkload'] === undefined ? undefined : await import('../up/demo-workload.ts')
  const starting = startAgent({ ...options, ...demo?.WORKLOAD_OPTIONS })
  const signals = leaveOnSignals(starting, options, logger)
  const agent = await starting
  const { node } = agent
  const isTlsOnly = options.tls !== undefined && (options.transport ?? 'udp+tcp') !== 'udp+tcp'
  if (node.keys.ring.length === 0 && !isTlsOnly) logger.warn({}, `${NO_KEY.message}. ${NO_KEY.advice}`)
  const { httpAddress: http = 'off', rpcAddress: rpc = 'off', dnsAddress: dns = 'off' } = agent
  logger.info({ member: node.name, address: node.address, http, https: agent.httpsAddress, rpc, dns }, 'agent started')
  process.send?.({ address: node.address, http: agent.httpAddress ?? '', dns: agent.dnsAddress ?? '' })
  stopWithParent(agent)
  demo?.runWorkload(agent).catch((error: Error) => logger.warn({ reason: error.message }, 'the demo workload stopped'))
  onHangup = () => void (signals.isLeaving || reload(agent, logger))
  if (isReloadDue) onHangup()
  if (!signals.isLeaving) notifySystemd(logger, 'READY=1', `STATUS=${node.name} on ${node.address}`)
  await agent.closed
  logger.info({ member: node.name }, 'agent stopped')
  process.once('exit', skipStuckLookups)
  if (agent.failure !== undefined) throw new CliError(EXIT.failed, agent.failure.message)
  if (signals.isLeaving && hasLostData(await agent.leave()))
    throw new CliError(EXIT.partial, 'the agent left with data that no peer confirmed: see the log')
  if (signals.errors > 0) throw new CliError(EXIT.failed, 'the agent had an uncaught exception: see the log')
}

/**
 * Node.js waits for running lookups before it exits, which takes longer than the restart grace period while the name
 * servers are mute. An unhandled SIGTERM ends the process at once, and systemd counts it as a clean exit.
 * Process 1 of a container ignores the signal, and exits once the lookups end.
 */
function skipStuckLookups(exitCode: number): void {
  const isStuck = nameServerFindings().length > 0 && process.getActiveResourcesInfo().includes('GetAddrInfoReqWrap')
  if (exitCode === EXIT.ok && isStuck) process.removeAllListeners('SIGTERM').kill(process.pid, 'SIGTERM')
}

async function configure(
  file: string | undefined,
  collected: CollectedFlags,
): Promise<{ options: AgentOptions; logger: AdjustableLogger }> {
  try {
    const sources = { flags: flagsBySetting(collected), environment: process.env, file }
    const { config, settings, warnings } = await LiveConfig.load(sources)
    const options = { ...agentOptions(settings), dns: readDns(settings) } // unlike in createAgent(), on by default
    const logger = openLog(logOptions(settings))
    process.removeAllListeners('warning').on('warning', ({ name, message }) => logger.warn({ code: name }, message))
    for (const warning of warnings) logger.warn({}, warning)
    if ((collected['key'] ?? collected['wanKey']) !== undefined) hideFlags(logger, '--key', '--key-file or HEARSAY_KEY')
    const hasWitnessPassword = /@|password=/.test(String(collected['witness']))
    if (hasWitnessPassword) hideFlags(logger, '--witness', '--witness-file or HEARSAY_WITNESS')
    return { options: { ...options, logger, reload: (node, target) => config.reload(node, logger, target) }, logger }
  } catch (error) {
    if (error instanceof ConfigError) throw new CliError(EXIT.usage, error.message, { cause: error })
    throw error
  }
}

/** Hides a secret from the process list by setting the process title, which overwrites the visible command line. */
function hideFlags(logger: AdjustableLogger, secretFlag: string, alternatives: string): void {
  process.title = 'hearsay agent'
  logger.warn({}, `${secretFlag} was visible in the process list during startup: use ${alternatives}`)
}

async function startAgent(options: AgentOptions): Promise<Agent> {
  try {
    return await createAgent(options)
  } catch (error) {
    if (error instanceof HearsayError) throw new CliError(startupExitCode(error.code), error.message)
    throw error
  }
}

/** Stops the agent when the IPC channel to its parent process, such as `hearsay up`, closes. */
function stopWithParent(agent: Agent): void {
  if (process.channel === undefined) return
  process.channel?.unref()
  process.once('disconnect', () => void agent.close())
}

/**
 * Installs signal handlers: on the first signal the agent leaves the cluster gracefully, and on the second it exits
 * immediately. The handlers also work while the agent is still starting. An uncaught exception acts like SIGTERM, but
 * never interrupts a leave.
 *
 * After SIGTERM, the agent's services stay in the catalog, because the agent might just be restarting. If the host is
 * shutting down, however, the services are removed.
 */
function leaveOnSignals(
  starting: Promise<Agent>,
  { leaveTimeoutMs = DEFAULTS.leaveTimeoutMs }: AgentOptions,
  logger: AdjustableLogger,
): { readonly isLeaving: boolean; readonly errors: number } {
  const state = { isLeaving: false, errors: 0 }
  const leave = (signal: NodeJS.Signals | undefined): void => {
    if (state.isLeaving) return
    state.isLeaving = true
    logger.info({ signal }, 'leaving the cluster')
    notifySystemd(logger, 'STOPPING=1', 'STATUS=leaving the cluster')
    setTimeout(() => {
      logger.error({}, 'the leave is stuck, exiting')
      process.exit(EXIT.failed)
    }, maxLeaveMs(leaveTimeoutMs)).unref()
    void Promise.all([starting, (signal ?? 'SIGTERM') !== 'SIGTERM' || isHostStopping()]).then(
      async ([agent, isStop]) => {
        // A seed may have admitted the agent already, and must be known to be notified of the leave.
        if (agent.node.members().length === 1) await Promise.race([agent.node.seedsTried, sleep(JOIN_WAIT_MS)])
        return agent.leave({ restart: true, keepServices: !isStop })
      },
      () => {}, // reported by runAgent()
    )
  }
  let signals = 0
  const onSignal = (signal: NodeJS.Signals): void => (++signals > 1 ? process.exit(EXIT.interrupted) : leave(signal))
  for (const signal of STOP_SIGNALS) process.on(signal, onSignal)
  process.on('uncaughtException', (error) => {
    if (++state.errors <= MAX_LOGGED_ERRORS) logger.error({ reason: inspect(error) }, 'uncaught exception')
    process.exitCode = EXIT.failed
    leave(undefined)
  })
  return state
}

function reload(agent: Agent, logger: AdjustableLogger): Promise<void> {
  return agent.reload().then(
    (reloaded) => logger.info(reloaded, 'configuration reloaded'),
    (error: Error) => logger.error({ reason: error.message }, 'reload failed, in part or as a whole'),
  )
}

function notifySystemd(logger: AdjustableLogger, ...states: readonly string[]): void {
  void notifyServiceManager(states).then((reason) => reason && logger.warn({ reason }, 'could not notify systemd'))
}
