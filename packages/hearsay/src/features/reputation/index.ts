import type { Overrides } from 'hearsay-common'
import type { Plugin } from '../../node/plugin.ts'
import type { ReputationEvent, ReputationStats } from './api.ts'
import { type ReputationOptions, reputationOptions } from './protocol/options.ts'
import { Reputation } from './reputation.ts'

export { REPUTATION_DEFAULTS } from './protocol/options.ts'
export type { ReputationOptions } from './protocol/options.ts'
export type * from './api.ts'
export type { Reputation } from './reputation.ts'

/** The API that {@link reputation} adds to a node. */
export interface ReputationApi {
  /** Manages this node's scores for other members, and its list of quarantined members. */
  readonly reputation: Reputation
}

/**
 * The default plugin that quarantines senders of invalid messages. If `settings` is `false`, only an operator can
 * quarantine a member.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if a setting is invalid.
 * @example
 * function setup(context: PluginContext): void {
 *   context.use(reputation()).reputation.report('web-3', 'orders', 'reject')
 * }
 */
export function reputation(
  settings: boolean | Overrides<ReputationOptions> = true,
): Plugin<ReputationApi, ReputationEvent, { readonly reputation: ReputationStats }> {
  const options = reputationOptions(typeof settings === 'object' ? settings : {})
  return {
    name: 'reputation',
    setup: (context) => ({ reputation: new Reputation(context, options, settings !== false) }),
  }
}
