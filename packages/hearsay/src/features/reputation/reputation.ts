import { badOption, checkOptions, checkString, checkText, HearsayError, listNames, TIMEOUT } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'
import { type SnapshotRecords, snapshotRecords } from '../../plugin-api/snapshot-records.ts'
import type { Finding } from '../../transport/ports.ts'
import type { QuarantinedMember, ReportOutcome, ReputationEvent, ReputationReport, ReputationStats } from './api.ts'
import type { ReputationOptions } from './protocol/options.ts'
import { QUARANTINE_PROTOCOL, type QuarantineRecord } from './protocol/protocol.ts'
import { Quarantines } from './protocol/quarantines.ts'
import { type ReputationScore, Scores } from './protocol/scores.ts'

const MAX_TEXT = 512
const MAX_EXEMPT = 10_000
const OUTCOMES: readonly ReportOutcome[] = ['accept', 'reject', 'ignore']
/** How long diagnostics report `ERR_MEMBER_QUARANTINED` after the `maxShare` limit has prevented a quarantine. */
const LIMIT_FINDING_MS = 60_000

/**
 * Scores members by the validity of their messages, and quarantines offenders. This node exchanges no application
 * traffic with a quarantined member. Available as `node.reputation`. Without strict mode, anyone who has the cluster
 * key can impersonate a member and get that member quarantined.
 *
 * @example
 * node.on('quarantine', ({ name, reason }) => console.log(`${name} is quarantined: ${reason}`))
 * node.reputation.report('web-3', 'orders', 'reject')
 */
export class Reputation {
  readonly #context: PluginContext<ReputationEvent, { readonly reputation: ReputationStats }>
  readonly #options: ReputationOptions
  readonly #isEnabled: boolean
  readonly #scores: Scores
  readonly #layer: Quarantines
  readonly #saved: SnapshotRecords['quarantines']
  readonly #exempt = new Set<string>()
  readonly #totals = { quarantines: 0, prevented: 0, rejected: 0 }
  #lastPrevented: { readonly name: string; readonly at: number } | undefined

  /** @internal */
  constructor(
    context: PluginContext<ReputationEvent, { readonly reputation: ReputationStats }>,
    options: ReputationOptions,
    isEnabled: boolean,
  ) {
    const mounted = context.mount(QUARANTINE_PROTOCOL, (env, peers) => new Quarantines(env, peers, options))
    const { active, notices } = mounted.layer
    const apply = (name: string): void => context.membership.exclude(name, active.has(name) || notices.has(name))
    this.#context = context
    this.#options = options
    this.#isEnabled = isEnabled
    this.#scores = new Scores(options)
    this.#layer = mounted.layer
    this.#saved = context.use(snapshotRecords()).quarantines
    context.hook('start', () => this.#restore())
    mounted.on('notified', ({ name }) => apply(name))
    mounted.on('quarantined', ({ record }) => {
      const { name, reason } = record
      this.#totals.quarantines++
      this.#scores.clear(name)
      apply(name)
      context.warn({ code: 'ERR_MEMBER_QUARANTINED', message: `quarantined ${name}: ${reason}`, peer: name })
      context.emit({ type: 'quarantine', quarantine: this.#describe(record) })
    })
    mounted.on('released', ({ name, isExpired }) => {
      apply(name)
      context.emit({ type: 'release', release: { name, isExpired } })
    })
    context.trust?.onForgery((name) => {
      if (!this.#isScored(name)) return
      this.#totals.rejected++
      this.#judge(name, this.#scores.addForgery(name, context.host.now()))
    })
    context.stats(() => ({ reputation: { quarantined: active.size, quarantinedBy: notices.size, ...this.#totals } }))
    context.diagnose(() => this.#findings())
  }

  /**
   * Records this node's verdict on `count` messages that a member has authored. Report valid messages too, because
   * quarantine depends on the ratio of invalid to valid messages. After a timeout or a local failure, report
   * `'ignore'`, which has no effect. Reports about this node, or about an unknown, exempt or quarantined member, also
   * have no effect.
   *
   * @param scope - The kind of message, such as a topic. Valid messages in one scope do not offset invalid messages in
   *   another scope.
   * @throws {HearsayError} `ERR_BAD_OPTION`
   */
  report(name: string, scope: string, outcome: ReportOutcome, count = 1): void {
    checkString('a member name', name)
    if (checkString('a scope', scope).length > MAX_TEXT) throw badOption(`a scope has at most ${MAX_TEXT} characters`)
    if (!OUTCOMES.includes(outcome)) throw badOption(`the outcome must be one of: ${OUTCOMES.join(', ')}`)
    if (!Number.isSafeInteger(count) || count < 0) throw badOption('the count must be an integer, 0 or more')
    const isRejected = outcome === 'reject'
    const isRelevant = isRejected ? this.#isScored(name) : outcome === 'accept' && this.#scores.has(name)
    if (!isRelevant || count === 0) return
    if (isRejected) this.#totals.rejected += count
    this.#judge(name, this.#scores.add(name, scope, isRejected, count, this.#context.host.now()))
  }

  /**
   * Quarantines a member for `maxDurationMs`, unless the member is exempt. This method ignores the limit on the number
   * of quarantined members. Call it only when this node has verified a proof of misbehavior, such as two conflicting
   * signed messages.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION`
   */
  convict(name: string, reason: string): void {
    checkString('a member name', name)
    const text = checkString('a reason', reason).slice(0, MAX_TEXT)
    const { maxDurationMs } = this.#options
    const { cause, endsAt = 0 } = this.#layer.active.get(name) ?? {}
    const isCovered = cause === 'proof' || endsAt > this.#context.host.now() + maxDurationMs
    if (this.#mayQuarantine(name) && !isCovered)
      this.#context.run(() => this.#layer.add(name, 'proof', text, maxDurationMs))
  }

  /** Returns whether this node has quarantined a member. */
  isQuarantined(name: string): boolean {
    return this.#layer.active.has(checkString('a member name', name))
  }

  /** Returns the quarantines, scores and exemptions on this node. */
  list(): ReputationReport {
    const { active, notices, limit } = this.#layer
    return {
      quarantined: [...active.values()].map((record) => this.#describe(record)),
      scores: this.#scores.list(this.#context.host.now()),
      threshold: this.#options.threshold,
      limit,
      exempt: [...this.#exempt],
      quarantinedBy: [...notices.keys()],
    }
  }

  /**
   * Quarantines a member on this node. The quarantine applies regardless of the member's score, any exemption, or the
   * limit on the number of quarantined members. With the `snapshot` option, it outlasts a restart.
   *
   * @param options - `durationMs` defaults to `maxDurationMs`.
   * @throws {HearsayError} `ERR_NO_SUCH_MEMBER`; `ERR_BAD_OPTION` if an argument is invalid or `name` is this node;
   *   `ERR_CLOSED`.
   */
  quarantine(name: string, options: { durationMs?: number | undefined; reason?: string | undefined } = {}): void {
    const { node } = this.#context
    this.#context.assertOpen()
    checkOptions(options, { durationMs: TIMEOUT, reason: 'string' })
    const { durationMs = this.#options.maxDurationMs, reason = 'requested by an operator' } = options
    checkText('reason', reason, MAX_TEXT)
    if (name === node.name) throw badOption(`${name} cannot quarantine itself: do that on the other members`)
    if (node.member(name) === undefined) throw new HearsayError('ERR_NO_SUCH_MEMBER', `no member is named "${name}"`)
    this.#context.run(() => this.#layer.add(name, 'operator', reason, durationMs))
    this.#save()
  }

  /**
   * Ends a member's quarantine, and forgets its scores and earlier quarantines. Returns whether it was quarantined.
   *
   * @throws {HearsayError} `ERR_CLOSED`
   */
  release(name: string): boolean {
    this.#context.assertOpen()
    this.#scores.clear(checkString('a member name', name))
    const wasQuarantined = this.#context.run(() => this.#layer.release(name))
    this.#save()
    return wasQuarantined
  }

  /**
   * Releases a member from quarantine, and exempts it from automatic quarantine. With the `snapshot` option, the
   * exemption outlasts a restart. To end it, pass `false` as `isExempt`.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_CLOSED`.
   */
  exempt(name: string, isExempt = true): void {
    this.#context.assertOpen()
    checkText('member name', name, MAX_TEXT)
    if (typeof isExempt !== 'boolean') throw badOption('the second argument of exempt() must be true or false')
    if (!isExempt) {
      this.#exempt.delete(name)
      return this.#save()
    }
    if (this.#exempt.size >= MAX_EXEMPT) throw badOption(`${MAX_EXEMPT} members are exempt: set reputation to false`)
    this.#exempt.add(name)
    this.release(name)
  }

  #save(): void {
    const { quarantined, exempt } = this.list()
    const manual = quarantined.filter(({ cause }) => cause === 'operator')
    this.#saved.save?.({ quarantined: manual.map(({ name, reason, endsAt }) => ({ name, reason, endsAt })), exempt })
  }

  #restore(): void {
    const { quarantined = [], exempt = [] } = this.#saved.restored ?? {}
    for (const name of exempt) this.#exempt.add(name)
    for (const { name, reason, endsAt } of quarantined) {
      const durationMs = endsAt - this.#context.host.wallClock()
      if (durationMs > 0) this.#context.run(() => this.#layer.add(name, 'operator', reason, durationMs))
    }
  }

  #mayQuarantine(name: string): boolean {
    const { node } = this.#context
    return this.#isEnabled && name !== node.name && !this.#exempt.has(name) && !node.isClosed
  }

  #isScored(name: string): boolean {
    const isMember = this.#context.membership.peerOf(name) !== undefined
    return isMember && this.#mayQuarantine(name) && !this.#layer.active.has(name)
  }

  #judge(name: string, reached: ReputationScore | undefined): void {
    if (reached === undefined || this.#context.run(() => this.#layer.addForScore(name, reached))) return
    this.#totals.prevented++
    this.#lastPrevented = { name, at: this.#context.host.now() }
  }

  #describe(record: QuarantineRecord): QuarantinedMember {
    const { host } = this.#context
    return { ...record, endsAt: Math.round(host.wallClock() + record.endsAt - host.now()) }
  }

  #findings(): Finding[] {
    const { active, notices, limit } = this.#layer
    const findings: Finding[] = []
    const last = this.#lastPrevented
    const { trust } = this.#context
    const unrevoked = new Map([...active].filter(([name]) => trust?.isRevoked(trust.publicKeyOf(name) ?? '') !== true))
    if (unrevoked.size > 0) {
      const advice = 'run "hearsay why NAME" for the evidence, and repair or revoke the member'
      findings.push({
        code: 'ERR_MEMBER_QUARANTINED',
        message: `this node has quarantined ${listNames([...unrevoked.keys()])}`,
        advice,
      })
    }
    if (notices.size > 0) {
      const advice = 'run "hearsay why" with the name of this node on those members: either side may be at fault'
      findings.push({
        code: 'ERR_MEMBER_QUARANTINED',
        message: `this node is quarantined by ${listNames([...notices.keys()])}`,
        advice,
      })
    }
    if (last !== undefined && this.#context.host.now() - last.at < LIMIT_FINDING_MS) {
      const message = `${last.name} is not quarantined, because scores may quarantine only ${limit} member(s) here`
      const advice = "check this node's validators first: if many members seem faulty, the fault is probably local"
      findings.push({ code: 'ERR_MEMBER_QUARANTINED', message, advice })
    }
    return findings
  }
}
