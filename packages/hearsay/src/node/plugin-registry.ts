import { badOption, errorMessage, HearsayError, type NodeWarning } from 'hearsay-common'
import { forkSignal } from 'hearsay-common/io'
import type { Host } from '../host/host.ts'
import type { Finding } from '../transport/ports.ts'
import {
  ClosingHandles,
  DEFAULT_LEAVE_TIMEOUT_MS,
  type Drain,
  type LeaveOptions,
  type UnconfirmedState,
} from './leave.ts'
import type { AnyPlugin, PluginContext, PluginEvent } from './plugin.ts'

/** The part of a plugin's context that is the same for all plugins of a node. */
export type SharedContext = Omit<PluginContext<PluginEvent>, 'use' | 'hook' | 'stats' | 'diagnose' | 'closingHandles'>

const PHASES = ['start', 'leave', 'drain', 'closing', 'close'] as const
type Phase = (typeof PHASES)[number] | 'leaving'

interface Hook {
  readonly plugin: string
  readonly phase: Phase
  readonly action: (argument?: Partial<Drain>) => void | Promise<void>
}

/** The time limit for all `close` hooks together. */
const CLOSE_TIMEOUT_MS = 30_000
/** How long a `drain` hook may take to report its result after its signal aborts. */
const REPORT_TIMEOUT_MS = 500

/** Installs a node's plugins, and collects their hooks, statistics and findings. */
export class PluginRegistry {
  readonly #shared: SharedContext
  readonly #configured: ReadonlyMap<string, AnyPlugin>
  /** Each plugin's API, by name. The value is `undefined` while the plugin's `setup` is running. */
  readonly #installed = new Map<string, object | undefined>()
  /** The registered hooks. A plugin's hooks come after the hooks of the plugins that it uses. */
  readonly #hooks: Hook[] = []
  readonly #draining = new AbortController()
  readonly #closingHandles = new ClosingHandles()
  #onClosed = (): void => {}
  /**
   * Resolves when the node closes. Code that awaits a hook must race the hook against this promise, because timeouts
   * never fire on a closed node.
   */
  readonly #closed = new Promise<void>((resolve) => (this.#onClosed = resolve))
  readonly #stats: (() => object)[] = []
  readonly #checks: (() => readonly Finding[])[] = []

  /** @param plugins - If several have the same name, the last one is installed. */
  constructor(shared: SharedContext, plugins: readonly AnyPlugin[]) {
    this.#shared = shared
    this.#configured = new Map(plugins.map((plugin) => [plugin.name, plugin]))
    this.#draining.signal.addEventListener('abort', () => this.#closingHandles.abort())
  }

  installAll(): void {
    for (const plugin of this.#configured.values()) this.#use(plugin)
  }

  stats(): object {
    return Object.assign({}, ...this.#stats.map((collect) => collect())) as object
  }

  findings(): Finding[] {
    return this.#checks.flatMap((check) => check())
  }

  /** Runs the start hooks in order. Rejects if one fails. */
  async start(): Promise<void> {
    for (const { phase, action } of this.#hooks) {
      const result = phase === 'start' ? action() : undefined
      if (result !== undefined) await result
    }
  }

  /** Runs the `closing` hooks in reverse order, synchronously. */
  closing(): void {
    this.#draining.abort()
    this.#notify('closing')
  }

  #notify(phase: 'leaving' | 'closing'): void {
    for (const hook of this.#hooks.filter((other) => other.phase === phase).reverse()) {
      const run = async (): Promise<void> => hook.action()
      run().catch((error: unknown) => this.#shared.warn(hookWarning(hook, error)))
    }
  }

  /**
   * Runs the `leave` hooks, and then runs all `drain` hooks concurrently. The `leave` hooks get at most half of
   * `timeoutMs`.
   * @param preparation - Work that precedes the hooks. It gets at most a fifth of `timeoutMs`.
   */
  async leave(
    { timeoutMs = DEFAULT_LEAVE_TIMEOUT_MS, signal }: LeaveOptions,
    preparation?: Promise<void>,
  ): Promise<UnconfirmedState[]> {
    const { host, warn } = this.#shared
    this.#notify('leaving')
    const abort = (): void => this.#draining.abort()
    const cancelTimeout = host.schedule(timeoutMs, abort)
    if (signal?.aborted === true) abort()
    signal?.addEventListener('abort', abort)
    const unconfirmed: UnconfirmedState[] = []
    // a feature and its handle may both report a state
    const ofHandles = new Set<string>()
    const keyOf = ({ kind, name }: UnconfirmedState): string => `${kind} ${name}`
    this.#closingHandles.onLeave((state) => {
      if (unconfirmed.some((other) => keyOf(other) === keyOf(state))) return
      ofHandles.add(keyOf(state))
      unconfirmed.push(state)
    })
    if (preparation !== undefined)
      await withTimeout(host, Promise.race([preparation, this.#closed]), timeoutMs / 5).catch(() => {})
    const wrapUp = new AbortController()
    const cancelWrapUp = host.schedule(0.4 * timeoutMs, () => wrapUp.abort())
    await this.#runInReverse('leave', timeoutMs / 2, wrapUp.signal)
    cancelWrapUp()
    const report = (state: UnconfirmedState): void => {
      if (ofHandles.delete(keyOf(state))) return
      unconfirmed.push(state)
      // The remaining members of a map read this disk or have backups, and warn themselves if keys are missing.
      if (state.kind === 'sharded map' && state.isOnDisk && state.reason === 'timeout') return
      warn({ code: 'ERR_UNCONFIRMED', message: state.message, subject: `${state.kind} "${state.name}"` })
    }
    await this.#drain({ signal: this.#draining.signal, report })
    cancelTimeout()
    signal?.removeEventListener('abort', abort)
    return unconfirmed
  }

  /** Runs the `close` hooks. */
  async close(): Promise<void> {
    await this.#runInReverse('close', CLOSE_TIMEOUT_MS)
    this.#onClosed()
  }

  async #drain(drain: Drain): Promise<void> {
    const { host, warn } = this.#shared
    const { signal } = drain
    const aborted = new Promise<void>((resolve) =>
      signal.aborted ? resolve() : signal.addEventListener('abort', () => resolve()),
    )
    const run = async (hook: Hook): Promise<void> => {
      try {
        const work = Promise.resolve(hook.action({ ...drain, signal: forkSignal(signal) }))
        await Promise.race([work, aborted])
        await withTimeout(host, Promise.race([work, this.#closed]), REPORT_TIMEOUT_MS)
      } catch (error) {
        warn(hookWarning(hook, error))
      }
    }
    await Promise.all(this.#hooks.filter(({ phase }) => phase === 'drain').map(run))
    const closing = this.#closingHandles.settled()
    if (closing !== undefined)
      await run({ plugin: 'handles', phase: 'drain', action: async () => void (await closing) })
  }

  /** Runs a phase's hooks in reverse order. A hook that fails or is too slow causes a warning. */
  async #runInReverse(phase: Phase, timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const { host, warn } = this.#shared
    const deadline = host.now() + timeoutMs
    for (const hook of this.#hooks.filter((other) => other.phase === phase).reverse()) {
      try {
        const result = hook.action(signal && { signal })
        if (result !== undefined) await withTimeout(host, Promise.race([result, this.#closed]), deadline - host.now())
      } catch (error) {
        warn(hookWarning(hook, error))
      }
    }
  }

  #use(requested: AnyPlugin): object {
    const plugin = this.#configured.get(requested.name) ?? requested
    const { name } = plugin
    const known = this.#installed.get(name)
    if (known !== undefined) return known
    if (this.#installed.has(name)) throw badPlugin(name, 'uses itself, directly or through another plugin')
    this.#installed.set(name, undefined)
    const hooks: Hook[] = []
    let api: unknown
    try {
      api = plugin.setup(this.#contextFor(name, hooks) as never) ?? {}
    } finally {
      this.#hooks.push(...hooks) // even after a failure, so that the close hooks release what it has opened
    }
    if (typeof api !== 'object' || api === null || 'then' in api)
      throw badPlugin(name, 'must return an object from setup, synchronously: use a start hook for asynchronous work')
    this.#installed.set(name, api)
    if (plugin.isInternal !== true) this.#extendNode(name, api)
    return api
  }

  #contextFor(name: string, hooks: Hook[]): PluginContext<PluginEvent> {
    return {
      ...this.#shared,
      closingHandles: this.#closingHandles,
      use: (other) => this.#use(other) as never,
      hook: (phase: Phase, action: (drain: never) => void | Promise<void>) => {
        if (this.#installed.get(name) !== undefined) throw badPlugin(name, 'must register its hooks during setup')
        if (phase !== 'leaving' && !PHASES.includes(phase))
          throw badPlugin(name, `has a hook for "${phase}", but the phases are ${PHASES.join(', ')}`)
        hooks.push({ plugin: name, phase, action: action as Hook['action'] })
      },
      stats: (collect) => void this.#stats.push(collect),
      diagnose: (check) => void this.#checks.push(check),
    }
  }

  /** Adds a plugin's API to the node. Copies property descriptors rather than values, so that getters keep working. */
  #extendNode(name: string, api: object): void {
    const { node } = this.#shared
    if (!isPlainObject(api))
      throw badPlugin(name, 'must return a plain object from setup: put an instance in a property, as in { cache }')
    const descriptors = Object.getOwnPropertyDescriptors(api)
    for (const [key, descriptor] of Object.entries(descriptors)) {
      if (key in node) throw badPlugin(name, `adds "${key}", which the node already has: rename it`)
      Object.defineProperty(node, key, { ...descriptor, enumerable: false })
    }
  }
}

/** Returns whether a value is a plain object, including an object literal from another realm. */
function isPlainObject(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

function withTimeout(host: Host, work: Promise<void>, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const cancel = host.schedule(Math.max(0, timeoutMs), () => reject(new Error('it did not finish in time')))
    void Promise.resolve(work).then(resolve, reject).finally(cancel)
  })
}

function hookWarning({ plugin, phase }: Hook, error: unknown): NodeWarning {
  return {
    code: 'ERR_CALLBACK',
    message: `the ${phase} hook of plugin "${plugin}" failed: ${errorMessage(error)}`,
    peer: plugin,
  }
}

function badPlugin(name: string, problem: string): HearsayError {
  return badOption(`plugin "${name}" ${problem}`, 'plugins')
}
