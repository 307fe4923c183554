import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

const MAIN = fileURLToPath(new URL('./main.js', import.meta.url))

/** The addresses that a spawned agent reports over IPC once it is listening. */
export interface AgentAddresses {
  readonly address: string
  readonly http: string
  readonly dns: string
}

/** A spawned agent. */
export interface AgentProcess {
  readonly child: ChildProcess
  /** Resolves when the agent is listening. If the agent exits first, rejects with the agent's stderr output. */
  readonly started: Promise<AgentAddresses>
  /** Resolves when the process has exited. */
  readonly exited: Promise<void>
}

/**
 * Spawns an agent that cannot outlive this process. The agent exits when the IPC channel closes. On Linux, the kernel
 * also kills the agent when this process dies, even if the agent is paused.
 *
 * @param key - The cluster key. It is passed in the environment, because every user can read a command line.
 */
export function spawnAgent(args: readonly string[], key?: string): AgentProcess {
  const command = [...parentDeathWrapper(), process.execPath, MAIN, 'agent', ...args]
  const child = spawn(command[0] as string, command.slice(1), {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    env: { ...cleanEnvironment(), HEARSAY_KEY: key },
  })
  let stderr = ''
  child.stderr?.on('data', (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-2000)))
  const exited = new Promise<void>((resolve) => {
    child.once('error', () => resolve())
    child.once('close', () => resolve())
  })
  const started = new Promise<AgentAddresses>((resolve, reject) => {
    child.once('message', (message) => resolve(message as AgentAddresses))
    void exited.then(() => reject(new Error(`the agent exited during startup: ${stderr.trim() || 'no output'}`)))
  })
  started.catch(() => {}) // callers that await it still see the rejection
  return { child, started, exited }
}

/**
 * Returns a command prefix that makes the kernel kill the child when its parent dies. Empty if `setpriv` is
 * unavailable.
 */
function parentDeathWrapper(): readonly string[] {
  wrapper ??= spawnSync('setpriv', ['--pdeathsig', 'KILL', 'true']).status === 0 ? WRAPPER : []
  return wrapper
}

let wrapper: readonly string[] | undefined
const WRAPPER = ['setpriv', '--pdeathsig', 'KILL', '--']

/** Returns this process's environment without the HEARSAY_* variables. Only HEARSAY_TOKEN_DIR is kept. */
function cleanEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^HEARSAY_(?!TOKEN_DIR$)/.test(name)))
}
