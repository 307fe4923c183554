import type { KeyAnswer } from '../../codec/index.ts'
import type { NodeWarning } from '../api.ts'
import { HearsayError } from '../errors.ts'
import { fingerprint, hasKey, type KeyInput, parseKey } from '../keyring.ts'
import type { NodeQueries } from '../queries/node-queries.ts'
import type { Runtime } from '../runtime.ts'
import type { KeyOptions, KeyReport, ListKeysOptions, RetiringKeys, RotateOptions, RotationStep } from './key-api.ts'
import type { KeyKeeper } from './key-keeper.ts'
import { type Answers, type AskingNode, KeySurvey } from './key-survey.ts'
import { Retirement } from './retirement.ts'
import { faultsOf, rotate } from './rotate.ts'

/** What the keys of a node need of it. */
export interface KeyParts {
  readonly node: AskingNode
  readonly runtime: Runtime
  readonly queries: NodeQueries
  /** Undefined without encryption. */
  readonly keeper: KeyKeeper | undefined
  readonly warn: (warning: NodeWarning) => void
  /** Is told when this node's keys have changed. */
  readonly onChange: () => void
}

/** How a key is named: by itself, or by its fingerprint if a member has it. */
const FINGERPRINT = /^[\da-f]{8}$/

/**
 * The keys by which the cluster is encrypted, on all its members, Serf's agents too. Every member can read what any of its
 * keys has sealed; one of them, the primary key, seals what it sends.
 */
export class NodeKeys {
  readonly #parts: KeyParts
  readonly #survey: KeySurvey
  readonly #retirement: Retirement | undefined
  #isRotating = false

  /** @internal */
  constructor(parts: KeyParts) {
    const { node, runtime, queries, keeper, warn, onChange } = parts
    this.#parts = parts
    this.#survey = new KeySurvey(node, queries)
    this.#retirement = keeper && new Retirement({ node, runtime, keeper, warn, survey: this.#survey })
    keeper?.onChange(onChange)
  }

  /** Fingerprints of this node's keys, primary first; none without encryption. */
  get ring(): readonly string[] {
    return this.#parts.keeper?.keyring.fingerprints ?? []
  }

  /** Old keys that this node will remove when all have the new one; undefined if there are none. */
  get retiring(): RetiringKeys | undefined {
    return this.#retirement?.state
  }

  /** Which keys the live members have. @throws HearsayError ERR_UNSUPPORTED without encryption, ERR_ABORTED, ERR_CLOSED */
  async list({ reveal = false, signal }: ListKeysOptions = {}): Promise<KeyReport> {
    this.#assertEncrypted()
    return report(await this.#survey.ask('list', undefined, optional(signal)), reveal)
  }

  /**
   * Lets every live member read what this key seals. Nobody uses it yet.
   * @throws HearsayError ERR_BAD_KEY, ERR_UNSUPPORTED, ERR_ABORTED, ERR_CLOSED
   */
  async install(key: KeyInput, { signal }: KeyOptions = {}): Promise<KeyReport> {
    this.#assertEncrypted()
    return report(await this.#survey.ask('install', parseKey(key), optional(signal)))
  }

  /**
   * Makes every live member seal with this key, which all must have.
   * @param key itself, or its fingerprint
   * @throws HearsayError ERR_BAD_KEY if a member does not have it, ERR_UNSUPPORTED, ERR_ABORTED, ERR_CLOSED
   */
  async use(key: KeyInput, { signal }: KeyOptions = {}): Promise<KeyReport> {
    const { bytes, text, answers } = await this.#find(key, signal)
    const without = namesOf(answers, ({ isDone, message, keys }) => isDone && message === '' && !keys.includes(text))
    if (without.length === 0) return report(await this.#survey.ask('use', bytes, optional(signal)))
    const advice = 'install it first, or they would be cut off'
    throw new HearsayError('ERR_BAD_KEY', `key ${fingerprint(bytes)} is not on ${without.join(', ')}: ${advice}`)
  }

  /**
   * Takes a key from every live member. A member that is away and has no other key cannot come back.
   * @param key itself, or its fingerprint
   * @throws HearsayError ERR_KEY_IN_USE if a member seals with it, ERR_BAD_KEY, ERR_UNSUPPORTED, ERR_ABORTED, ERR_CLOSED
   */
  async remove(key: KeyInput, { signal }: KeyOptions = {}): Promise<KeyReport> {
    const { bytes, text, answers } = await this.#find(key, signal)
    const users = namesOf(answers, ({ primaryKey }) => primaryKey === text)
    if (users.length === 0) return report(await this.#survey.ask('remove', bytes, optional(signal)))
    const advice = 'use another one first, or they would be cut off'
    throw new HearsayError('ERR_KEY_IN_USE', `${users.join(', ')} encrypt with key ${fingerprint(bytes)}: ${advice}`)
  }

  /**
   * Gives the cluster a new key, and removes the old one once every member has the new one, those too that are away now.
   * Iterate over it: it goes on as you read.
   * @throws HearsayError ERR_UNAVAILABLE, naming them, if a live member does not take the new key, ERR_BUSY, ERR_BAD_KEY,
   *   ERR_UNSUPPORTED, ERR_ABORTED, ERR_CLOSED
   */
  async *rotate(options: RotateOptions = {}): AsyncGenerator<RotationStep, void, undefined> {
    const { node } = this.#parts
    const keeper = this.#assertEncrypted()
    if (this.#isRotating) throw new HearsayError('ERR_BUSY', `node ${node.name} is changing the key already`)
    this.#isRotating = true
    try {
      yield* rotate({ node, keeper, survey: this.#survey, retirement: this.#retirement as Retirement }, options)
    } finally {
      this.#isRotating = false
    }
  }

  /** @internal */
  start(): void {
    this.#retirement?.start()
  }

  /** @internal */
  close(): void {
    this.#retirement?.close()
  }

  /** What is meant by a key, and what all members have. */
  async #find(
    key: KeyInput,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly bytes: Uint8Array; readonly text: string; readonly answers: Answers }> {
    const { keyring } = this.#assertEncrypted()
    const isNamed = typeof key === 'string' && FINGERPRINT.test(key)
    const given = isNamed ? undefined : parseKey(key)
    const answers = await this.#survey.ask('list', undefined, optional(signal))
    const theirs = [...answers.values()].flatMap((answer) => answer?.keys ?? []).map(bytesOf)
    const bytes = given ?? [...keyring.keys, ...theirs].find((known) => fingerprint(known) === key)
    if (bytes !== undefined && (given === undefined || hasKey([...keyring.keys, ...theirs], bytes))) {
      return { bytes, text: Buffer.from(bytes).toString('base64'), answers }
    }
    throw new HearsayError('ERR_BAD_KEY', `no member has key ${isNamed ? key : fingerprint(parseKey(key))}`)
  }

  #assertEncrypted(): KeyKeeper {
    const { keeper, node } = this.#parts
    if (keeper !== undefined) return keeper
    throw new HearsayError('ERR_UNSUPPORTED', `node ${node.name} has no keys: its cluster is not encrypted`)
  }
}

function optional(signal: AbortSignal | undefined): KeyOptions {
  return signal === undefined ? {} : { signal }
}

function namesOf(answers: Answers, is: (answer: KeyAnswer) => boolean): string[] {
  return [...answers].filter(([, answer]) => answer !== undefined && is(answer)).map(([name]) => name)
}

function bytesOf(text: string): Uint8Array {
  return Buffer.from(text, 'base64')
}

function report(answers: Answers, reveal = false): KeyReport {
  const heard = [...answers.values()].filter((answer) => answer !== undefined)
  const nameOf = (text: string): string => (reveal ? text : fingerprint(bytesOf(text)))
  return {
    answered: heard.length,
    expected: answers.size,
    errors: faultsOf(answers),
    keys: counts(heard.flatMap(({ keys }) => keys).map(nameOf)),
    primaryKeys: counts(heard.flatMap(({ primaryKey }) => (primaryKey === '' ? [] : nameOf(primaryKey)))),
  }
}

function counts(names: readonly string[]): Record<string, number> {
  const numbers = new Map<string, number>()
  for (const name of names) numbers.set(name, (numbers.get(name) ?? 0) + 1)
  return Object.fromEntries([...numbers].toSorted(([, a], [, b]) => b - a))
}
