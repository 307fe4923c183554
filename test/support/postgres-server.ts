import { chmodSync, cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { TestProcess } from './child-process.ts'
import { findPeer, libraryPath, missingPeer, PEER_ROOT } from './peers.ts'
import { runProgram } from './run-program.ts'
import { waitUntil } from './wait-until.ts'

/** PostgreSQL does not run as root. */
const AS_POSTGRES: readonly string[] =
  process.getuid?.() === 0 ? ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups'] : []

/** An empty PostgreSQL server that listens only on a Unix socket. */
export class PostgresServer implements AsyncDisposable {
  /** The socket directory, to use as a client's `host`. The user and database are both `postgres`. */
  readonly host: string
  readonly #process: TestProcess

  private constructor(folder: string, program: string) {
    this.host = folder
    const settings = ['listen_addresses=', 'fsync=off'].flatMap((setting) => ['-c', setting])
    const args = [
      `LD_LIBRARY_PATH=${libraryPath(folder)}`,
      ...AS_POSTGRES,
      program,
      '-D',
      join(folder, 'data'),
      '-k',
      folder,
      ...settings,
    ]
    this.#process = new TestProcess('env', args)
  }

  /**
   * Starts a server in a temporary directory and waits until it is ready. Throws if PostgreSQL is not installed or
   * fails to start.
   */
  static async start(): Promise<PostgresServer> {
    const found = findPeer('postgresql')
    if (found === undefined) throw new Error(missingPeer('postgresql'))
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-postgres-'))
    chmodSync(folder, 0o1777) // the postgres user writes here
    const program = found.startsWith(PEER_ROOT) ? copyInto(folder, found) : found
    const options = ['--username=postgres', '--auth=trust', '--no-locale', '--encoding=UTF8', '--no-sync']
    const initialize = [join(dirname(program), 'initdb'), ...options, '-D', join(folder, 'data')]
    const { code, stderr } = await runProgram(
      'env',
      [`LD_LIBRARY_PATH=${libraryPath(folder)}`, ...AS_POSTGRES, ...initialize],
      { cwd: folder },
    )
    if (code !== 0) throw new Error(`initdb exited with ${code}: ${stderr.slice(-1000)}`)
    const server = new PostgresServer(folder, program)
    const isReady = (): boolean => server.#process.output.includes('ready to accept connections')
    await waitUntil('PostgreSQL is ready', isReady, { seen: () => server.#process.output.slice(-500) })
    return server
  }

  /** Stops the server immediately with SIGQUIT. SIGKILL would leak shared memory. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.signal('SIGQUIT')
    await this.#process.closed
    rmSync(this.host, { recursive: true, force: true })
  }
}

/** Copies a fetched PostgreSQL out of the checkout, which its unprivileged user may not be allowed to read. */
function copyInto(folder: string, program: string): string {
  for (const part of ['lib', 'usr/lib', 'usr/share/postgresql'].filter((path) => existsSync(join(PEER_ROOT, path)))) {
    cpSync(join(PEER_ROOT, part), join(folder, part), { recursive: true, verbatimSymlinks: true })
  }
  return program.replace(PEER_ROOT, folder)
}
