import { mkdir } from 'node:fs/promises'
import { homedir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode, handleShutdown, HearsayError, type HearsayNode, optionsFromEnv } from 'hearsay'
import { escapeForTerminal } from 'hearsay-common'
import { fileError } from 'hearsay-common/io'
import { ConfigError, readVariables } from 'hearsay-common/settings'
import { type QuorumApi, witness } from 'hearsay/plugins'
import { logOptions } from '../../config/agent-options.ts'
import { SETTINGS } from '../../config/settings.ts'
import { nameVoter } from '../../diagnosis/quorum-survey.ts'
import { openLog } from '../../index.ts'
import { bindHostFor, DEFAULT_GOSSIP_PORT } from '../bind-host.ts'
import { CliError, EXIT, startupExitCode } from '../exit-codes.ts'

/** The variable that each flag overrides. */
const VARIABLES = {
  join: 'HEARSAY_JOIN',
  keyFile: 'HEARSAY_KEY_FILE',
  dataDir: 'HEARSAY_DATA_DIR',
  bind: 'HEARSAY_BIND',
  advertise: 'HEARSAY_ADVERTISE',
  name: 'HEARSAY_NAME',
} as const
const POLL_MS = 500

/** The flags of `hearsay witness`. */
export type WitnessFlags = Readonly<Partial<Record<keyof typeof VARIABLES, string | readonly string[]>>>

type Witness = HearsayNode & QuorumApi

/** Runs a witness until a signal ends the process, and prints each change of its standing. @throws {CliError} */
export async function runWitness(flags: WitnessFlags): Promise<void> {
  const node = await start(flags).catch((cause: unknown) => {
    if (cause instanceof ConfigError) throw new CliError(EXIT.usage, cause.message, { cause })
    if (!(cause instanceof HearsayError)) throw cause
    const advice = 'pass the cluster key with --key-file or HEARSAY_KEY, or set HEARSAY_INSECURE_GOSSIP=yes'
    throw new CliError(startupExitCode(cause.code), cause.code === 'ERR_INSECURE_BIND' ? advice : cause.message)
  })
  const stopping = new AbortController()
  handleShutdown(node, { server: [], beforeLeave: () => stopping.abort() })
  let printed = ''
  while (!node.isClosed && !stopping.signal.aborted) {
    const status = describeStatus(node)
    if (status !== printed) process.stdout.write(`${escapeForTerminal(status)}\n`)
    printed = status
    await sleep(POLL_MS)
  }
  if (!stopping.signal.aborted) throw new CliError(EXIT.failed, 'the witness has stopped: see the log')
}

/** Creates the node from the same variables as an application, so that both accept the same settings. */
async function start(flags: WitnessFlags): Promise<Witness> {
  const environment = { ...process.env, ...(flags.keyFile === undefined ? {} : { HEARSAY_KEY: undefined }) }
  const overrides = Object.entries(flags).map(([flag, value]) => [VARIABLES[flag as keyof WitnessFlags], String(value)])
  const options = optionsFromEnv({ ...environment, ...Object.fromEntries(overrides) })
  const seeds = [options.join ?? []].flat()
  if (seeds.length === 0)
    throw new CliError(EXIT.usage, 'a witness needs the addresses of the servers: add --join, or set HEARSAY_JOIN')
  const logSettings = SETTINGS.filter(({ key }) => key === 'logLevel' || key === 'logFormat')
  return createNode({
    bind: `${bindHostFor(seeds)}:${DEFAULT_GOSSIP_PORT}`,
    ...options,
    dataDir: resolve(options.dataDir ?? (await defaultDataDir())),
    logger: openLog(logOptions(new Map(readVariables(logSettings, environment)))),
    plugins: [witness()],
  })
}

/** The directory does not follow the working directory, because a witness that starts in another one is a new voter. */
async function defaultDataDir(): Promise<string> {
  const path = join(homedir(), '.hearsay', 'witness')
  await mkdir(dirname(path), { recursive: true, mode: 0o700 }).catch((error: unknown) => {
    throw new CliError(EXIT.failed, `${fileError(error, dirname(path)).message}; choose a directory with --data-dir`)
  })
  return path
}

function describeStatus(node: Witness): string {
  const { voters } = node.quorum.status()
  const others = node.members().filter(({ self, status }) => !self && (status === 'alive' || status === 'suspect'))
  // The voters may know this machine by an earlier name, but every other live voter goes by that of a live member.
  const machines = voters.filter(({ isRecord }) => !isRecord)
  const own = machines.find(
    ({ name, isLive, isWitness }) => isLive && isWitness && others.every((x) => x.name !== name),
  )
  if (others.length === 0) return `${node.name} on ${node.address} is waiting for the servers`
  if (own !== undefined)
    return `${node.name} is a voter, with ${voters.flatMap((one) => (one === own ? [] : nameVoter(one))).join(', ')}`
  if (voters.length === 0) return `${node.name} has joined, and waits to hear from a member with a map or a singleton`
  return `${node.name} has no vote, and gets one once two servers run`
}
