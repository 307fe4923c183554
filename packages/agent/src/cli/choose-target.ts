import { once } from 'node:events'
import { connect } from 'node:net'
import { DEFAULT_HTTP_ADDRESS } from '../default-address.ts'
import { localAddress } from './bind-host.ts'
import { CliError, EXIT } from './exit-codes.ts'
import type { FoundNode } from './find-node.ts'
import type { VisitFlags } from './visitor.ts'

/** How a command reaches the cluster. An agent without `http` is at the configured or the default address. */
export type Target =
  | { readonly via: 'agent'; readonly http?: string }
  | { readonly via: 'visit'; readonly local?: FoundNode | undefined }

/**
 * Chooses the first of these: `--http` or `--join`, `--data-dir`, the variable with an agent's address, the processes of
 * `HEARSAY_DATA_DIR`, the agent on the default address, `HEARSAY_JOIN`.
 *
 * @param mustVisit - Whether the command never calls an agent.
 * @throws {CliError} If the data directory leads to no node, and no other setting does.
 */
export async function chooseTarget(flags: VisitFlags, hasHttpFlag: boolean, mustVisit: boolean): Promise<Target> {
  const { HEARSAY_JOIN, HEARSAY_DATA_DIR, HEARSAY_HTTP_ADDR, CONSUL_HTTP_ADDR } = process.env
  const { dataDir: dataDirFlag, ...visitFlags } = flags
  const mayCallAgent = !mustVisit && Object.keys(visitFlags).length === 0
  const hasAgentVariable = Boolean(HEARSAY_HTTP_ADDR || CONSUL_HTTP_ADDR)
  if (hasHttpFlag || (mayCallAgent && hasAgentVariable && dataDirFlag === undefined)) return { via: 'agent' }

  const dataDir = dataDirFlag?.at(-1) ?? (HEARSAY_DATA_DIR || undefined)
  if (dataDir === '') throw new CliError(EXIT.usage, '--data-dir is empty: give it the path of the data directory')
  const found = dataDir === undefined ? undefined : await (await import('./find-node.ts')).findNode(dataDir)
  const local = found?.state === 'running' ? found : undefined
  if (flags['join'] !== undefined) {
    const isSeed = local?.contacts.some(({ address }) => flags['join']?.includes(address))
    return { via: 'visit', local: isSeed ? local : undefined } // any other seed may be in another cluster
  }
  if (local !== undefined) {
    const http = local.contacts[0]?.http
    return mayCallAgent && http !== undefined ? { via: 'agent', http: localAddress(http) } : { via: 'visit', local }
  }

  const missing = found?.state === 'running' ? undefined : found
  if (missing !== undefined && (dataDirFlag !== undefined || (missing.state === 'application-down' && !HEARSAY_JOIN)))
    throw missing.error
  // An agent's own container has both variables too.
  const hasAlternative = missing !== undefined || Boolean(HEARSAY_JOIN)
  if (mayCallAgent && (!hasAlternative || (await isDefaultAgentListening()))) return { via: 'agent' }
  if (HEARSAY_JOIN) return { via: 'visit' }
  if (missing !== undefined && !(mustVisit && process.env['HEARSAY_BIND'])) throw missing.error
  if (mustVisit) return { via: 'visit' }
  const advice = 'add --join or --data-dir, or set HEARSAY_JOIN or HEARSAY_DATA_DIR'
  throw new CliError(EXIT.usage, `--key-file, --bind and --advertise need a seed: ${advice}`)
}

async function isDefaultAgentListening(): Promise<boolean> {
  const { hostname, port } = new URL(`http://${DEFAULT_HTTP_ADDRESS}`)
  const socket = connect(Number(port), hostname)
  const isListening = await once(socket, 'connect', { signal: AbortSignal.timeout(1000) }).then(
    () => true,
    () => false,
  )
  socket.destroy()
  return isListening
}
