import type { KeyAnswer } from '../../codec/index.ts'
import type { NodeWarning } from '../api.ts'
import { HearsayError } from '../errors.ts'
import { fingerprint, Keyring } from '../keyring.ts'
import type { Runtime } from '../runtime.ts'
import type { RetiringKeys } from './key-api.ts'
import type { KeyKeeper } from './key-keeper.ts'
import { type AskingNode, faultOf, isLive, type KeySurvey } from './key-survey.ts'
import { readRetiring, writeRetiring } from './retiring-file.ts'

/** How often it is looked whether somebody is back, ms: before others find him dead, since he cannot read them. */
const LOOK_MS = 500
/** How long a member may take that has come back, ms. Our choice: it is asked under one key after the other. */
const ANSWER_MS = 1000
/** What did not succeed is tried again after this, ms. */
const RETRY_MS = 10_000
/** For how long an old key is kept for a member that is away, ms. Our choice, a long weekend. */
export const KEEP_MS = 259_200_000

/** What a retirement needs of its node. */
export interface RetirementParts {
  readonly node: AskingNode
  readonly runtime: Runtime
  readonly survey: KeySurvey
  readonly keeper: KeyKeeper
  readonly warn: (warning: NodeWarning) => void
}

/**
 * Old keys on their way out. They are removed once every member has the new one: who was away when it came can still join
 * by an old key, and is given the new one then.
 */
export class Retirement {
  readonly #parts: RetirementParts
  #state: RetiringKeys | undefined
  /** When something may be tried again, by member; '' is the removal. */
  readonly #notBefore = new Map<string, number>()
  #working: Promise<unknown> = Promise.resolve()
  #cancel: (() => void) | undefined
  /** Whether a rotation is under way, which will go on here. */
  #isHeld = false
  #isClosed = false

  constructor(parts: RetirementParts) {
    this.#parts = parts
  }

  get state(): RetiringKeys | undefined {
    return this.#state
  }

  /** Goes on where an earlier life of the node has ended. */
  start(): void {
    const { keeper, warn } = this.#parts
    try {
      this.#state = keeper.path === undefined ? undefined : readRetiring(keeper.path)
    } catch (error) {
      warn({ code: 'ERR_FILE', message: (error as Error).message })
    }
    this.#schedule()
  }

  close(): void {
    this.#isClosed = true
    this.#cancel?.()
  }

  /**
   * An old key is to go, and these members may have nothing else. Nothing is done about it before {@link finish}.
   * @throws HearsayError if that cannot be written down
   */
  async begin(old: Uint8Array, away: readonly string[], keepMs: number): Promise<void> {
    this.#isHeld = true
    await this.#working
    const keys = [...new Set([...(this.#state?.keys ?? []), fingerprint(old)])]
    await this.#save({ keys, awaited: this.#awaiting(away, keepMs) })
  }

  /** These members are to get the new key too. */
  async await(names: readonly string[], keepMs: number): Promise<void> {
    if (this.#state === undefined || names.length === 0) return
    await this.#save({ ...this.#state, awaited: this.#awaiting(names, keepMs) })
  }

  /**
   * Removes the old keys now, if nobody is awaited, or later.
   * @returns how many members have removed them; undefined if they are still there
   */
  async finish(): Promise<number | undefined> {
    const removed = await this.#exclusively(() => this.#remove())
    this.resume()
    return removed
  }

  /** Whatever became of a rotation, what was begun is brought to an end. */
  resume(): void {
    this.#isHeld = false
    this.#schedule()
  }

  #awaiting(names: readonly string[], keepMs: number): Readonly<Record<string, number>> {
    const until = this.#parts.runtime.wallClock() + keepMs
    return { ...Object.fromEntries(names.map((name) => [name, until])), ...this.#state?.awaited }
  }

  #schedule(): void {
    if (this.#state === undefined || this.#cancel !== undefined || this.#isClosed) return
    this.#cancel = this.#parts.runtime.later(LOOK_MS, () => void this.#lookThenAgain())
  }

  async #lookThenAgain(): Promise<void> {
    await this.#exclusively(() => this.#look())
    this.#cancel = undefined
    this.#schedule()
  }

  #exclusively<T>(work: () => Promise<T>): Promise<T | undefined> {
    const done = this.#working.then(work).catch((error: unknown) => this.#onFault(error))
    this.#working = done
    return done
  }

  #onFault(error: unknown): undefined {
    if (this.#isClosed) return undefined
    if (!(error instanceof HearsayError)) throw error
    this.#parts.warn({ code: error.code, message: `old keys are not removed yet: ${error.message}` })
    return undefined
  }

  async #look(): Promise<void> {
    const { node, runtime } = this.#parts
    if (this.#state === undefined || this.#isHeld) return
    const waiting = Object.entries(this.#state.awaited).filter(([, until]) => until > runtime.wallClock())
    const left: [string, number][] = []
    for (const [name, until] of waiting) {
      if (!isLive(node.member(name))) this.#notBefore.delete(name)
      else if (this.#isDue(name) && (await this.#teach(name))) continue
      left.push([name, until])
    }
    if (left.length < Object.keys(this.#state.awaited).length) {
      await this.#save({ ...this.#state, awaited: Object.fromEntries(left) })
    }
    if (left.length === 0 && this.#isDue('')) await this.#remove()
  }

  /** Whether something may be tried; if so, it may not for a while. */
  #isDue(what: string): boolean {
    const now = this.#parts.runtime.wallClock()
    if ((this.#notBefore.get(what) ?? 0) > now) return false
    this.#notBefore.set(what, now + RETRY_MS)
    return true
  }

  /** Gives a member the present key. It is told under each key that it may have, since it can read no other. */
  async #teach(name: string): Promise<boolean> {
    const { node, runtime, keeper } = this.#parts
    const member = node.member(name)
    const peer = member && runtime.book.internText(member.host, member.port)
    const [primary, ...others] = keeper.keyring.keys as [Uint8Array, ...Uint8Array[]]
    if (peer === undefined) return false
    try {
      for (const key of [...others, primary]) {
        runtime.sealFor(peer, new Keyring([key]))
        if ((await this.#does('install', primary, name)) && (await this.#does('use', primary, name))) return true
      }
      return false
    } finally {
      runtime.sealFor(peer, undefined)
    }
  }

  async #does(deed: 'install' | 'use', key: Uint8Array, name: string): Promise<boolean> {
    const answers = await this.#parts.survey.ask(deed, key, { nodes: [name], timeoutMs: ANSWER_MS, tries: 1 })
    return answers.get(name)?.isDone === true
  }

  /** Looks first whether somebody still encrypts with an old key, whom the removal would cut off. */
  async #remove(): Promise<number | undefined> {
    const { survey, keeper } = this.#parts
    const old = this.#oldKeys()
    if (Object.keys(this.#state?.awaited ?? {}).length > 0) return undefined
    const primary = Buffer.from(keeper.keyring.keys[0] as Uint8Array).toString('base64')
    const listed = await survey.ask('list')
    const late = [...listed].filter(([, answer]) => !encryptsWith(answer, primary)).map(([name]) => name)
    await this.await(late, KEEP_MS)
    if (late.length > 0) return undefined
    for (const key of old) {
      const faults = [...(await survey.ask('remove', key)).values()].filter((answer) => faultOf(answer) !== undefined)
      if (faults.length > 0) return undefined
    }
    await this.#save(undefined)
    return listed.size
  }

  /** Those that are still there, without the one that encrypts: it was chosen again. */
  #oldKeys(): readonly Uint8Array[] {
    const [, ...others] = this.#parts.keeper.keyring.keys
    return others.filter((key) => this.#state?.keys.includes(fingerprint(key)))
  }

  async #save(state: RetiringKeys | undefined): Promise<void> {
    const { keeper, runtime } = this.#parts
    if (keeper.path !== undefined) await runtime.outside(writeRetiring(keeper.path, state))
    this.#state = state
    if (state === undefined) this.#notBefore.clear()
  }
}

/** Serf up to 0.9.2 does not say which one it is. */
function encryptsWith(answer: KeyAnswer | undefined, key: string): boolean {
  return answer?.isDone === true && (answer.primaryKey === key || answer.primaryKey === '')
}
