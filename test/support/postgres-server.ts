import { chmodSync, cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { TestProcess } from './child-process.ts'
import { findPeer, libraryPath, missingPeer, PEER_ROOT } from './peers.ts'
import { runProgram } from './run-program.ts'
import { waitUntil } from './wait-until.ts'

/** PostgreSQL does not run as root. */
const AS_POSTGRES: readonly string[] =
  process.getuid?.() === 0 ? ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups'] : []

/** An empty PostgreSQL server. By default it listens only on a Unix socket. Over TCP, it requires a password. */
export class PostgresServer implements AsyncDisposable {
  /** The socket directory, to use as a client's `host`. The user and database are both `postgres`. */
  readonly host: string
  readonly dataDir: string
  readonly #program: string
  readonly #settings: readonly string[]
  readonly #onLine: ((line: string) => void) | undefined
  #process: TestProcess | undefined

  private constructor(folder: string, program: string, settings: readonly string[], onLine?: (line: string) => void) {
    this.#onLine = onLine
    this.host = folder
    this.dataDir = join(folder, 'data')
    this.#program = program
    this.#settings = ['listen_addresses=', 'fsync=off', ...settings]
  }

  /**
   * Starts a server in a temporary directory and waits until it is ready. Throws if PostgreSQL is not installed or
   * fails to start.
   *
   * @param settings - Settings of the server, such as `port=5433`.
   * @param onLine - Receives the server's log.
   */
  static async start(settings: readonly string[] = [], onLine?: (line: string) => void): Promise<PostgresServer> {
    const found = findPeer('postgresql')
    if (found === undefined) throw new Error(missingPeer('postgresql'))
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-postgres-'))
    chmodSync(folder, 0o1777) // the postgres user writes here
    const program = found.startsWith(PEER_ROOT) ? copyInto(folder, found) : found
    const server = new PostgresServer(folder, program, settings, onLine)
    const options = ['--username=postgres', '--auth=trust', '--no-locale', '--encoding=UTF8', '--no-sync']
    const initialize = [join(dirname(program), 'initdb'), ...options, '-D', server.dataDir]
    const { code, stderr } = await runProgram(
      'env',
      [`LD_LIBRARY_PATH=${libraryPath(folder)}`, ...AS_POSTGRES, ...initialize],
      { cwd: folder },
    )
    if (code !== 0) throw new Error(`initdb exited with ${code}: ${stderr.slice(-1000)}`)
    writeFileSync(join(server.dataDir, 'pg_hba.conf'), 'local all all trust\nhost all all all scram-sha-256\n')
    await server.resume()
    return server
  }

  /** Starts the stopped server with its data, and waits until it is ready. */
  async resume(settings: readonly string[] = []): Promise<void> {
    const flags = [...this.#settings, ...settings].flatMap((setting) => ['-c', setting])
    const command = [...AS_POSTGRES, this.#program, '-D', this.dataDir, '-k', this.host, ...flags]
    const running = new TestProcess('env', [`LD_LIBRARY_PATH=${libraryPath(this.host)}`, ...command], {}, this.#onLine)
    this.#process = running
    const isReady = (): boolean => /ready to accept (read-only )?connections/.test(running.output)
    await waitUntil('PostgreSQL is ready', isReady, { seen: () => running.output.slice(-500) })
  }

  /** Stops the server immediately with SIGQUIT. SIGKILL would leak shared memory. */
  async stop(): Promise<void> {
    this.#process?.signal('SIGQUIT')
    await this.#process?.closed
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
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
