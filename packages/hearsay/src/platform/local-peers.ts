/** Lets the processes of one machine know of each other, through small files in a private temporary folder. */
import cluster from 'node:cluster'
import { createHash } from 'node:crypto'
import { existsSync, lstatSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { formatHostPort, type HostPort } from 'hearsay-common'
import { safely } from 'hearsay-common/io'
import { errorCode, setTimeout, type Timeout } from 'hearsay-common/node'
import type { SeedSource } from '../host/seed-source.ts'
import type { Plugin } from '../node/plugin.ts'
import { discoveryError } from './discovery/discovery-error.ts'

/** How often a worker checks that its files in the temporary folder still exist, because the system may delete them. */
export const CHECK_MS = 1000
/** The warnings about the packets of another cluster. */
const FOREIGN_CODES = ['ERR_FOREIGN_LABEL', 'ERR_WRONG_KEY', 'ERR_ENCRYPTED', 'ERR_NOT_ENCRYPTED']

/**
 * Returns an id for the application that this worker (a PM2 or `node:cluster` process) belongs to, or undefined if the
 * process is not a worker.
 *
 * Under PM2, all applications have the same parent process and may have the same name, so the id includes the script's
 * path. Reloading the application from a new release folder does not change the id, because PM2 keeps reporting the
 * original path until the application is deleted.
 */
export function applicationId(): string | undefined {
  const { pm_id: pm2, PM2_HOME: home, namespace, name, pm_exec_path: script, pm_cwd: folder } = process.env
  if (pm2 !== undefined) return digestOf([hostname(), home, namespace, name, script, folder])
  return cluster.isWorker ? digestOf([hostname(), process.ppid]) : undefined
}

/**
 * Finds the other workers of an application on this machine. Each worker writes its own file before it reads the other
 * files. If two workers start together, at least one therefore finds the other.
 */
export class WorkerSeedSource implements SeedSource {
  readonly text = 'the other workers'
  readonly #prefix: string
  #self: HostPort | undefined
  #path: string | undefined
  #timer: Timeout | undefined

  /** @param group - What the nodes have in common, apart from their application. */
  constructor(application: string, group: unknown) {
    this.#prefix = `worker-${digestOf([application, group])}-`
  }

  announce(self: HostPort): void {
    this.#self = self
    this.#timer = setTimeout(() => {
      if (!existsSync(this.#path ?? '')) this.find().catch(() => {})
      this.announce(self)
    }, CHECK_MS).unref()
  }

  async find(): Promise<readonly HostPort[]> {
    if (this.#self === undefined) return []
    const { host, port } = this.#self
    try {
      const folder = privateFolder()
      this.#path = join(folder, `${this.#prefix}${process.pid}-${port}`)
      writeFileSync(this.#path, '')
      return readdirSync(folder).flatMap((name) => {
        const [pid, other] = name.startsWith(this.#prefix) ? name.slice(this.#prefix.length).split('-').map(Number) : []
        if (pid === undefined || other === undefined || other === port) return []
        if (isRunning(pid)) return { host, port: other }
        rmSync(join(folder, name), { force: true })
        return []
      })
    } catch (error) {
      throw discoveryError(this.text, error, 'set TMPDIR to a folder that this user can write to')
    }
  }

  close(): void {
    const path = this.#path
    this.#self = undefined
    this.#timer?.close()
    if (path !== undefined) safely(() => rmSync(path, { force: true }))
  }
}

/**
 * Returns whether other members may still be running from the cluster of the previous node at a loopback address. Those
 * members may have the address as their seed, so a new node at the address must give them time to find it before it
 * starts a cluster.
 */
export function mayHaveMembers(address: HostPort): boolean {
  try {
    return existsSync(membersFile(address))
  } catch {
    return true
  }
}

/** Returns a plugin that keeps the file which {@link mayHaveMembers} looks for. */
export function membersMarker(address: HostPort): Plugin {
  return {
    name: 'members-marker',
    setup(context) {
      const { node, joined } = context
      let isMarked = mayHaveMembers(address)
      /** Whether the members of another cluster are looking for their seed at this address. */
      let isSought = false
      const update = (): void => {
        if (isMarked === (isSought || node.members().some(({ self, status }) => !self && status !== 'left'))) return
        isMarked = !isMarked
        try {
          if (isMarked) writeFileSync(membersFile(address), '')
          else rmSync(membersFile(address), { force: true })
        } catch {
          // Safe to ignore: if the folder is unusable, `mayHaveMembers` returns true, so a starting node waits.
        }
      }
      context.onEvent((event) => {
        if (event.type !== 'warning' || !FOREIGN_CODES.includes(event.warning.code)) return
        isSought = true
        update()
      })
      context.onEvent(({ type }) => (isMarked ? type === 'leave' || type === 'reap' : type === 'join') && update())
      context.hook('start', () => void joined.then(() => node.isClosed || update()))
      return {}
    },
  }
}

function membersFile({ host, port }: HostPort): string {
  return join(privateFolder(), `members-${digestOf(formatHostPort(host, port))}`)
}

/**
 * Returns a private temporary folder. It falls back to `/dev/shm`, which is writable even in a read-only container.
 *
 * @throws If there is no folder that only this user can change.
 */
export function privateFolder(): string {
  const user = process.getuid?.()
  let failure: unknown
  for (const parent of [tmpdir(), '/dev/shm']) {
    const folder = join(parent, `hearsay-${user ?? 'peers'}`)
    try {
      if (!existsSync(folder)) mkdirSync(folder, { recursive: true, mode: 0o700 })
      const stats = lstatSync(folder)
      if (stats.isDirectory() && (user === undefined || (stats.uid === user && (stats.mode & 0o022) === 0)))
        return folder
      failure ??= new Error(`${folder} is not a private folder of this user`)
    } catch (error) {
      failure ??= error
    }
  }
  throw failure
}

function isRunning(pid: number): boolean {
  try {
    return pid > 0 && process.kill(pid, 0)
  } catch (error) {
    return errorCode(error) !== 'ESRCH' && errorCode(error) !== 'EPERM'
  }
}

function digestOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 12)
}
