import { existsSync, realpathSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { HearsayError } from 'hearsay'
import { escapeForTerminal } from 'hearsay-common'
import { fileError } from 'hearsay-common/io'
import {
  isLocked,
  type NodeContact,
  readContact,
  readGeneratedKey,
  readRunningProcesses,
  readSavedKeys,
} from 'hearsay/unstable/admin'
import { AGENT_FILES, type AgentContact } from '../data-dir-files.ts'
import { CliError, EXIT } from './exit-codes.ts'

/** The running processes of a data directory. */
export interface FoundNode {
  readonly state: 'running'
  /** The directory's real path. */
  readonly dataDir: string
  /** At least one. */
  readonly contacts: readonly AgentContact[]
  /** Returns the keys that the directory has for these processes. */
  readKeys(): string | readonly Uint8Array[] | undefined
}

/**
 * Why a data directory leads to no node. The state is `application-down` only if an application has used the
 * directory and has stopped. Otherwise, the agent on the default address may still be the right node.
 */
export interface NoNode {
  readonly state: 'application-down' | 'unknown'
  readonly error: CliError
}

/** Looks for the application or the agent that runs with a data directory. Changes nothing in the directory. */
export async function findNode(path: string): Promise<FoundNode | NoNode> {
  const given = resolve(path)
  try {
    const stats = statSync(given, { throwIfNoEntry: false })
    if (stats?.isDirectory() !== true)
      return unknown(`the data directory ${given} ${stats ? 'is a file' : 'does not exist'}: ${PATH_ADVICE}`)
    const dataDir = realpathSync(given)
    const distrust = whyDistrusted(dataDir)
    if (distrust !== undefined) return unknown(distrust, EXIT.refused)
    const hasApplication = existsSync(join(dataDir, 'processes'))
    const hasAgent = existsSync(join(dataDir, AGENT_FILES.lock))
    if (hasAgent && (await isLocked(join(dataDir, AGENT_FILES.lock)))) return findAgent(dataDir)
    if (hasApplication) return await findApplication(dataDir)
    if (hasAgent) return unknown(`no running process uses the data directory ${dataDir}: its agent has stopped`)
    return unknown(`no application has used the data directory ${dataDir}: ${PATH_ADVICE}`)
  } catch (error) {
    if (error instanceof HearsayError) return unknown(error.message, EXIT.failed)
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') return unknown(fileError(error, given).message, EXIT.failed)
    return unknown(`this user cannot read the data directory ${given}: ${USER_ADVICE}`, EXIT.refused)
  }
}

const PATH_ADVICE = 'set HEARSAY_DATA_DIR or --data-dir to the path that the running application uses'
const USER_ADVICE = 'run this command as the user of the application'
const NO_ADDRESS = 'has not recorded its address: wait until it has started, or free space on that disk'

async function findApplication(dataDir: string): Promise<FoundNode | NoNode> {
  const distrust = whyDistrusted(join(dataDir, 'processes'))
  if (distrust !== undefined) return unknown(distrust, EXIT.refused)
  const running = await readRunningProcesses(dataDir)
  const contacts = running.filter((contact) => contact !== undefined)
  const [first] = contacts
  if (first !== undefined) return { state: 'running', dataDir, contacts, readKeys: () => keysOf(first, dataDir) }
  if (running.length > 0) return unknown(`the process that uses the data directory ${dataDir} ${NO_ADDRESS}`)
  const problem = `no running process uses the data directory ${dataDir}: start the application, because this command works through it`
  return { ...unknown(problem), state: 'application-down' }
}

function keysOf({ key }: NodeContact, dataDir: string): ReturnType<FoundNode['readKeys']> {
  return key === 'configured' ? readSavedKeys(dataDir, 'cluster') : readGeneratedKey(dataDir)
}

function findAgent(dataDir: string): FoundNode | NoNode {
  const contact = readContact(join(dataDir, AGENT_FILES.contact))
  if (contact === undefined) return unknown(`the agent that uses the data directory ${dataDir} ${NO_ADDRESS}`)
  return { state: 'running', dataDir, contacts: [contact], readKeys: () => readSavedKeys(dataDir, '.cluster.json') }
}

/** A user who can write to the folder could send the command, with the data of a restore, to any address. */
function whyDistrusted(folder: string): string | undefined {
  const user = process.geteuid?.()
  const { uid, mode } = statSync(folder)
  if (user === undefined) return undefined
  if (uid !== user) return `${folder} belongs to user ${uid}: ${USER_ADVICE}, for example with "sudo -u '#${uid}'"`
  if ((mode & 0o022) === 0) return undefined
  return `other users can write to ${folder}: check the path, and if you trust its contents, run "chmod go-w" on it`
}

function unknown(message: string, exitCode: number = EXIT.unreachable): NoNode {
  return { state: 'unknown', error: new CliError(exitCode, escapeForTerminal(message)) }
}
