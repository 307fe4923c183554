import { type ChildProcess, fork } from 'node:child_process'
import { tracked } from '../../test/support/tracked-child.ts'

/** A message to the child process. */
interface Request<Command> {
  readonly id: number
  readonly command: Command
}

/** A message from the child process. */
type Reply<Result, Event> =
  | { readonly event: Event }
  | { readonly id: number; readonly result: Result }
  | { readonly id: number; readonly error: string }

interface Pending<Result> {
  readonly resolve: (result: Result) => void
  readonly reject: (error: Error) => void
}

/**
 * A child process that responds to commands and may emit events in between. Its script must be compiled code that calls
 * {@link serveParent}.
 */
export class ForkedProcess<Command, Result, Event = never> {
  readonly #child: ChildProcess
  readonly #exited: Promise<void>
  readonly #pending = new Map<number, Pending<Result>>()
  #lastId = 0

  /** @param wrapper - A command that runs the rest of its arguments, such as `ip netns exec NAME`. */
  constructor(
    script: string,
    args: readonly string[] = [],
    onEvent: (event: Event) => void = () => {},
    wrapper: readonly string[] = [],
  ) {
    const [execPath, ...execArgv] = [...wrapper, process.execPath, '--expose-gc']
    this.#child = tracked(fork(script, args, { execPath, execArgv }))
    this.#exited = new Promise((resolve) => this.#child.once('exit', () => resolve()))
    this.#child.on('message', (message: Reply<Result, Event>) => {
      if ('event' in message) onEvent(message.event)
      else this.#onReply(message)
    })
    this.#child.once('exit', (code) => {
      for (const { reject } of this.#pending.values()) reject(new Error(`${script} exited with code ${code}`))
    })
  }

  get pid(): number {
    return this.#child.pid as number
  }

  request(command: Command): Promise<Result> {
    const request: Request<Command> = { id: ++this.#lastId, command }
    return new Promise((resolve, reject) => {
      this.#pending.set(request.id, { resolve, reject })
      this.#child.send(request)
    })
  }

  /** Disconnects the child, which then exits together with any processes it started. */
  close(): Promise<void> {
    this.#child.disconnect()
    return this.#exited
  }

  /** Kills the child with SIGKILL. */
  kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    return this.#exited
  }

  #onReply(message: Exclude<Reply<Result, Event>, { event: Event }>): void {
    const pending = this.#pending.get(message.id)
    this.#pending.delete(message.id)
    if ('error' in message) pending?.reject(new Error(message.error))
    else pending?.resolve(message.result)
  }
}

/** Handles commands in the script of a {@link ForkedProcess} until the parent disconnects. */
export function serveParent<Command, Result>(handle: (command: Command) => Promise<Result>): void {
  process.on('message', ({ id, command }: Request<Command>) => {
    handle(command).then(
      (result) => process.send?.({ id, result }),
      (error: Error) => process.send?.({ id, error: error.message }),
    )
  })
  process.on('disconnect', () => process.exit())
}

/** Sends an event to the parent process. */
export function emitToParent<Event>(event: Event): void {
  process.send?.({ event })
}
