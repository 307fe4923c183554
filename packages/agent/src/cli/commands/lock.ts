import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import { Command, InvalidArgumentError, Option } from 'commander'
import { errorMessage, parseDuration } from 'hearsay-common'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { addConsulOptions, addShellOptions, inShell } from '../consul-options.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { ConsulLock } from '../kv/consul-lock.ts'
import { durationHelp, timerMs, timerSeconds } from '../numbers.ts'
import { onTerminationSignals } from '../termination-signals.ts'

interface LockOptions extends ClientOptions {
  readonly timeout?: number
  readonly name?: string
  readonly shell?: boolean
  readonly verbose?: boolean
}

/** Consul's flags for what this command always does. */
const ALWAYS_ON = ['--child-exit-code', '--pass-stdin', '--monitor-retry <COUNT>']

/** `hearsay lock`. */
export function lockCommand(): Command {
  const command = new Command('lock')
    .description('run a command while holding a cluster-wide lock; needs a strong store')
    .argument('<KEY>', 'the name of the lock, as for "consul lock"')
    .argument('<COMMAND...>', 'the program and its arguments, after "--"; it gets HEARSAY_FENCING_TOKEN')
    .option('--timeout <DURATION>', durationHelp('give up if the lock is not acquired in this time'), (text) =>
      parseDuration(text, 's') === 0 ? 0 : timerSeconds(text),
    )
    .option('--name <NAME>', 'the name of the session')
    .option('--verbose', 'report on standard error when the lock is awaited and acquired')
    .addOption(new Option('-n <COUNT>').argParser(onlyOne).hideHelp())
    .showHelpAfterError('Put "--" before the command, as in: hearsay lock KEY -- ls -l')
    .action(run)
  for (const flags of ALWAYS_ON) command.addOption(new Option(flags).hideHelp())
  return examples(addConsulOptions(addClientOptions(addShellOptions(command))), [
    'hearsay lock jobs/backup -- ./backup.sh --full',
    'hearsay lock jobs/backup --timeout 10s -- ./backup.sh',
  ])
}

function onlyOne(text: string): string {
  if (text === '1') return text
  throw new InvalidArgumentError('hearsay has no semaphores: use "consul lock", which works with the agent.')
}

async function run(key: string, command: string[], options: LockOptions): Promise<void> {
  if (/^\/*$/.test(key)) throw new CliError(EXIT.usage, 'the key is empty')
  const { timeout, name, shell, verbose } = options
  const note = (text: string): unknown => verbose && process.stderr.write(`hearsay: ${text}\n`)
  const lock = new ConsulLock(createContext(options).client, key)
  const giveUp = (): void => lock.cancel(new CliError(EXIT.timeout, `${lock.key} was not acquired in ${timeout}s`))
  const timer = timeout ? setTimeout(giveUp, timerMs(timeout)) : undefined
  let onSignal: (signal: NodeJS.Signals) => void = () => lock.cancel(new CliError(EXIT.interrupted, 'interrupted'))
  const stopListening = onTerminationSignals((signal) => onSignal(signal))
  try {
    note(`waiting for ${lock.key}`)
    const token = await lock.acquire(name || `hearsay lock at '${lock.key}'`).finally(() => clearTimeout(timer))
    note(`acquired ${lock.key}`)
    const env = { HEARSAY_FENCING_TOKEN: String(token), HEARSAY_LOCK_SESSION: lock.session, CONSUL_LOCK_HELD: 'true' }
    process.exitCode = await runUntil(
      lock.signal,
      shell ? inShell(command) : command,
      env,
      (child) => (onSignal = (signal) => void child.kill(signal)),
    )
  } finally {
    await lock.release().catch((error: unknown) => {
      process.stderr.write(`hearsay: the lock's session is left to expire: ${errorMessage(error)}\n`)
    })
    stopListening()
  }
}

/**
 * Runs a command, and terminates it if the `lost` signal aborts. Returns the exit code once all of the command's
 * processes have ended.
 * @throws The abort reason of `lost`.
 */
async function runUntil(
  lost: AbortSignal,
  [program = '', ...args]: string[],
  env: object,
  onSpawn: (child: ChildProcess) => void,
): Promise<number> {
  const { ProcessGroup } = await import('hearsay-common/node')
  lost.throwIfAborted()
  process.on('SIGTSTP', () => {}) // Ctrl-Z would stop the renewals, but not the command
  // If this process is killed, the pipe closes, and the watchdog kills the command before its session expires. The
  // watchdog starts first, because the command would otherwise run unguarded for as long as a start takes.
  const watchdog = spawn('/bin/sh', ['-c', 'read pid || exit; read _; kill -KILL -$pid'], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  })
  for (const source of [watchdog, watchdog.stdin]) source.on('error', () => {}) // a system without a shell
  const child = spawn(program, args, { stdio: 'inherit', detached: true, env: { ...process.env, ...env } })
  if (child.pid === undefined) {
    watchdog.stdin.end()
    throw new CliError(EXIT.usage, `${program} cannot be run: ${errorMessage((await once(child, 'error'))[0])}`)
  }
  watchdog.stdin.write(`${child.pid}\n`)
  const group = new ProcessGroup(child.pid)
  onSpawn(child)
  lost.addEventListener('abort', () => void group.terminate())
  const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals]
  await group.terminate()
  watchdog.kill()
  lost.throwIfAborted()
  return code ?? 128 + constants.signals[signal]
}
