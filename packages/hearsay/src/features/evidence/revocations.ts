import { concatBytes } from '@noble/hashes/utils.js'
import {
  BoundedMap,
  checkOptions,
  checkString,
  errorMessage,
  HearsayError,
  isVisitor,
  plural,
  toHex,
} from 'hearsay-common'
import { formatPublicKey } from '../../node/identity.ts'
import type { Drain } from '../../node/leave.ts'
import type { PluginContext } from '../../node/plugin.ts'
import type { Trust } from '../../node/trust.ts'
import { fileWriter, readJson, writeSecretJson } from '../../plugin-api/json-file.ts'
import { handOver, rpc } from '../rpc/index.ts'
import { type QueryEngine, queryEngine } from '../serf/index.ts'
import type { EvidenceEvent, Revocation } from './api.ts'
import { parseText, PREFIXES, REVOCATION_BYTES, readRevocation, signRevocation } from './formats.ts'
import type { Spreader } from './proofs.ts'
import { idOf } from './protocol/proof.ts'

const MAX_REVOCATIONS = 16_384
const MAX_VISITORS = 256
const RETRY_MS = 10_000
/** The method with which a leaving node passes on its revocations, and the number of them in one request. */
const HANDOVER = { method: 'hearsay.revocations', batch: 128 }
/**
 * The notice sent to a member whose key has been revoked. It travels as a datagram, because the member's connections
 * are about to be closed.
 */
const NOTICE = '_hearsay_revoked'
const REVOKED = {
  code: 'ERR_REVOKED',
  message: 'an operator has revoked the key of this node, so the other members refuse it',
  advice: 'restart it with a new key and certificate',
} as const

/** Applies, stores and saves revocations. */
export class Revocations {
  readonly #context: PluginContext<EvidenceEvent>
  readonly #trust: Trust
  readonly #spreader: Spreader
  readonly #queries: QueryEngine
  readonly #path: string | undefined
  readonly #byId = new Map<string, Revocation>()
  /**
   * The public keys of the latest visitors (nodes that join briefly to run a command), by name. A visitor is removed
   * from the member list within seconds, so its key is kept here to let an operator still revoke it by name.
   */
  readonly #visitors = new BoundedMap<string, string | undefined>(MAX_VISITORS)
  #saving: Promise<void> = Promise.resolve()
  #savedCount = 0
  #isRetrying = false
  #isLeaving = false

  /** @throws {HearsayError} `ERR_FILE` */
  constructor(context: PluginContext<EvidenceEvent>, trust: Trust, spreader: Spreader) {
    this.#context = context
    this.#trust = trust
    this.#spreader = spreader
    const { strict, dataDir } = context.settings
    this.#path = strict?.revocations ?? (dataDir === undefined ? undefined : `${dataDir}/.revocations`)
    this.#queries = context.use(queryEngine())
    this.#queries.handle(NOTICE, (payload) => void this.receive(payload))
    context.diagnose(() => (trust.isRevoked(trust.publicKey) ? [REVOKED] : []))
    context.use(rpc()).handle(HANDOVER.method, (batch) => this.#takeOver(batch))
    context.membership.serf.on('join', ({ member: { node } }) => {
      if (isVisitor(node)) this.#visitors.set(node, trust.publicKeyOf(node))
    })
    context.hook('drain', (drain) => this.#handOver(drain))
    context.hook('close', () => this.#saving)
    if (this.#path !== undefined) this.#load(this.#path)
  }

  has(id: string): boolean {
    return this.#byId.has(id)
  }

  list(): Revocation[] {
    return [...this.#byId.values()]
  }

  /**
   * Handles a revocation that a member sent. Returns `'invalid'` if the signature is bad, or `'untrusted'` if this node
   * does not know the operator who signed it. An untrusted revocation does not prove that the sender is dishonest.
   */
  receive(bytes: Uint8Array): 'invalid' | 'untrusted' | undefined {
    const revocation = readRevocation(this.#context.host.crypto, bytes)
    if (revocation === undefined) return 'invalid'
    if (!this.#isOperator(revocation.operator)) return 'untrusted'
    if (this.#byId.size >= MAX_REVOCATIONS) this.#context.countDrop('ERR_TABLE_FULL')
    else if (this.#add(this.#withName(revocation))) this.#save().catch(() => {}) // it warns and retries
    return undefined
  }

  /** Implements `node.revoke()`. */
  async submit(target: string, options: { readonly operatorKey?: string | undefined }): Promise<Revocation> {
    const { node, host } = this.#context
    this.#context.assertOpen()
    checkOptions(options, { operatorKey: 'string' })
    const { operatorKey } = options
    const isSigned = checkString('the target of revoke()', target).trimStart().startsWith(PREFIXES.revocation)
    const text = isSigned || operatorKey === undefined ? target : this.#sign(target, operatorKey)
    const bytes = parseText('revocation', text)
    const revocation = readRevocation(host.crypto, bytes)
    if (revocation === undefined)
      throw new HearsayError(
        'ERR_OPERATOR_KEY',
        "the revocation's signature is invalid: have an operator sign it again",
      )
    if (!this.#isOperator(revocation.operator)) {
      const problem = `its public key, ${revocation.operator}, is not among the operators of ${node.name}`
      throw new HearsayError('ERR_OPERATOR_KEY', `the key that signed the revocation is not an operator's: ${problem}`)
    }
    if (this.#byId.size >= MAX_REVOCATIONS)
      throw new HearsayError('ERR_TOO_LARGE', `${MAX_REVOCATIONS} keys are revoked: start over with a new operator key`)
    const named = this.#withName(revocation)
    if (named.name === undefined && this.#isOperator(named.publicKey))
      throw new HearsayError('ERR_BAD_KEY', "an operator's key cannot be revoked: remove it from strict.operators")
    if (named.name !== undefined && named.name !== node.name)
      this.#queries.sendUnchecked(NOTICE, bytes, { nodes: [named.name], ack: false })
    this.#add(named)
    await this.#save()
    return named
  }

  /** Makes sure that a member that stays has every revocation, because gossip is not acknowledged. */
  async #handOver({ signal, report }: Drain): Promise<void> {
    this.#isLeaving = true
    const all = this.list().filter(({ operator }) => this.#isOperator(operator))
    if (all.length === 0 || this.#trust.isRevoked(this.#trust.publicKey)) return
    const batches: Uint8Array[] = []
    for (let i = 0; i < all.length; i += HANDOVER.batch)
      batches.push(concatBytes(...all.slice(i, i + HANDOVER.batch).map(({ text }) => parseText('revocation', text))))
    if (await handOver(this.#context, HANDOVER.method, batches, signal)) return
    const isOnDisk = this.#path !== undefined && this.#savedCount === this.#byId.size
    const advice = isOnDisk ? 'restart this node, or revoke the keys again' : 'revoke the keys again'
    const message = `no member has confirmed ${plural(all.length, 'revocation')}: if the others do not list them, ${advice}`
    report({ kind: 'revocations', name: '', reason: signal.aborted ? 'timeout' : 'no-peer', isOnDisk, message })
  }

  /** Applies and saves a batch of a leaving member's revocations. */
  async #takeOver(batch: Uint8Array): Promise<string> {
    const known = new Set(this.list().map(({ text }) => text))
    let isAccepted = !this.#isLeaving && batch.length <= HANDOVER.batch * REVOCATION_BYTES
    for (let at = 0; isAccepted && at < batch.length; at += REVOCATION_BYTES) {
      const bytes = batch.subarray(at, at + REVOCATION_BYTES)
      if (known.has(PREFIXES.revocation + toHex(bytes))) continue
      isAccepted = this.#byId.size < MAX_REVOCATIONS && this.receive(bytes) === undefined
    }
    if (!isAccepted)
      throw new HearsayError('ERR_UNAVAILABLE', `${this.#context.node.name} cannot take over the revocations`)
    await this.#save()
    return ''
  }

  #withName(revocation: Revocation): Revocation {
    const holder = this.#context.node
      .members()
      .find(({ name }) => this.#trust.publicKeyOf(name) === revocation.publicKey)
    return holder === undefined ? revocation : { ...revocation, name: holder.name }
  }

  #sign(target: string, operatorKey: string): string {
    const known = this.#trust.publicKeyOf(target) ?? this.#visitors.get(target)
    const publicKey = known ?? (target.trim().startsWith('hs-') ? target.trim() : undefined)
    if (publicKey !== undefined) return signRevocation(this.#context.host.crypto, publicKey, operatorKey)
    throw new HearsayError('ERR_NO_SUCH_MEMBER', `no member is named "${target}": pass its public key instead`)
  }

  #isOperator(publicKey: string): boolean {
    return this.#context.settings.strict?.operators.some((key) => formatPublicKey(key) === publicKey) === true
  }

  /** Adds a revocation, and returns whether it is new. */
  #add(revocation: Revocation): boolean {
    const id = idOf(this.#trust, `${revocation.publicKey} ${revocation.operator}`)
    if (this.#byId.has(id)) return false
    this.#byId.set(id, revocation)
    this.#spreader.add(id, parseText('revocation', revocation.text))
    this.#trust.revoke(revocation.publicKey)
    this.#context.emit({ type: 'revocation', revocation })
    if (revocation.publicKey === this.#trust.publicKey)
      this.#context.warn({ code: REVOKED.code, message: `${REVOKED.message}: ${REVOKED.advice}` })
    return true
  }

  /**
   * Loads the saved revocations. A revocation stays in effect even if the operator who signed it is no longer trusted.
   */
  #load(path: string): void {
    const { files, crypto } = this.#context.host
    const texts = readJson(files, path, [])
    const all = Array.isArray(texts) ? texts.map((text) => readRevocation(crypto, parseText('revocation', text))) : []
    if (!Array.isArray(texts) || all.includes(undefined))
      throw new HearsayError('ERR_FILE', `${path} is not a JSON array of revocations: copy the file of another member`)
    for (const revocation of all) this.#add(revocation as Revocation)
    this.#savedCount = this.#byId.size
  }

  #save(): Promise<void> {
    const done = this.#saving.then(() => this.#write())
    this.#saving = done.catch((error: unknown) => {
      this.#context.warn({ code: 'ERR_FILE', message: `revocations are not saved yet: ${errorMessage(error)}` })
      if (this.#isRetrying) return
      this.#isRetrying = true
      this.#context.host.schedule(RETRY_MS, () => {
        this.#isRetrying = false
        this.#save().catch(() => {})
      })
    })
    return done
  }

  async #write(): Promise<void> {
    const texts = this.list().map(({ text }) => text)
    if (texts.length === this.#savedCount) return
    const message =
      'revocations last only as long as one member keeps running: set dataDir, or set strict.revocations to a file'
    if (this.#path === undefined) this.#context.warn({ code: 'ERR_BAD_OPTION', message })
    else await writeSecretJson(fileWriter(this.#context), this.#path, texts)
    this.#savedCount = texts.length
  }
}
