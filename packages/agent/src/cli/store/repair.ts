import { setTimeout as sleep } from 'node:timers/promises'
import { Command } from 'commander'
import { plural } from 'hearsay-common'
import type { AgentClient } from '../agent-client.ts'
import { createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { durationHelp, timerMs, timerSeconds } from '../numbers.ts'
import { addStoreOptions, storeParameter, type StoreCommandOptions } from './store-options.ts'

interface RepairOptions extends StoreCommandOptions {
  readonly timeout: number
}

interface RepairProgress {
  /** The number of records that the agent was missing. */
  fetched: number
  /** The number of members found to be in sync with the agent so far in this repair pass. */
  equal: number
  members: number
}

/** The pause between repair passes, which gives peers time to fetch missing records. */
const ROUND_INTERVAL_MS = 500

/** `hearsay store repair`. */
export function repairCommand(): Command {
  const command = new Command('repair')
    .description('sync with other members now, and repeat until all replicas are equal')
    .argument('[NODE]', 'sync only with this member (default: all members that have the store open)')
    .option('--timeout <DURATION>', durationHelp('timeout'), timerSeconds, 30)
    .action(run)
  return examples(addStoreOptions(command), ['hearsay store repair', 'hearsay store repair web-2 --timeout 5s'])
}

async function run(member: string | undefined, { timeout: seconds, ...options }: RepairOptions): Promise<void> {
  const { client, output } = createContext(options)
  const timeout = AbortSignal.timeout(timerMs(seconds))
  const { name, peers } = await findStore(client, options)
  const members = member === undefined ? peers : [member]
  if (members.length === 0) throw new CliError(EXIT.notFound, `no other member is known to have store "${name}" open`)
  const progress = { fetched: 0, equal: 0, members: members.length }
  const isEqual = await repair(client, { store: name, members, timeout }, progress)
  if (output.mode === 'json') output.json({ schema: 1, store: name, ...progress })
  else output.fields({ store: name, fetched: progress.fetched, 'in sync': progress.equal, members: progress.members })
  if (!isEqual) throw new CliError(EXIT.timeout, `the replicas did not converge within ${seconds} s`)
}

async function findStore(
  client: AgentClient,
  options: StoreCommandOptions,
): Promise<{ readonly name: string; readonly peers: readonly string[] }> {
  const { defaultStore, stores } = await client.stores()
  const { store: name = defaultStore } = storeParameter(options)
  const store = stores.find((candidate) => candidate.name === name)
  if (store === undefined) throw new CliError(EXIT.notFound, `store "${name}" is not open on the agent`)
  return store
}

/** Repairs a store repeatedly, until one pass finds all members in sync. Returns false on timeout. */
async function repair(
  client: AgentClient,
  {
    members,
    timeout,
    store,
  }: { readonly members: readonly string[]; readonly timeout: AbortSignal; readonly store: string },
  progress: RepairProgress,
): Promise<boolean> {
  const { ProgressBar } = await import('../output/progress.ts')
  const bar = new ProgressBar()
  try {
    for (;;) {
      progress.equal = 0
      for (const member of members) {
        const missing = await countMissing(client, { store, with: member }, timeout)
        progress.fetched += missing.local
        progress.equal += Number(missing.local + missing.remote === 0)
        bar.update(`${plural(progress.fetched, 'record')} fetched, in sync with ${progress.equal} of ${members.length}`)
      }
      if (progress.equal === members.length) return true
      await sleep(ROUND_INTERVAL_MS, undefined, { signal: timeout })
    }
  } catch (error) {
    if (timeout.aborted) return false
    throw error
  } finally {
    bar[Symbol.dispose]()
  }
}

/**
 * Compares the agent's replica with a member's replica, and counts the records that each side lacks. A member that does
 * not respond is considered out of sync.
 */
async function countMissing(
  client: AgentClient,
  query: { readonly store: string; readonly with: string },
  timeout: AbortSignal,
): Promise<{ readonly local: number; readonly remote: number }> {
  try {
    const { missingLocally, missingRemotely } = await client.compareStore(query, timeout)
    return { local: missingLocally, remote: missingRemotely }
  } catch (error) {
    if (error instanceof CliError && error.exitCode === EXIT.partial) return { local: 0, remote: Infinity }
    throw error
  }
}
