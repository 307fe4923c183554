import { setTimeout as sleep } from 'node:timers/promises'
import { Command } from 'commander'
import type { AgentClient } from '../agent-client.ts'
import { contextOf } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { timerMs, timerSeconds } from '../numbers.ts'
import { showStatus } from '../output/status-line.ts'
import { addStoreOptions, storeOf, type StoreOptions } from './store-options.ts'

interface RepairOptions extends StoreOptions {
  readonly seconds: number
}

/** How far a repair is. */
interface Progress {
  /** Records that were missing on the agent. */
  fetched: number
  /** With how many of the members the copy was equal in this round. */
  equal: number
  members: number
}

/** Others need a moment to fetch what was missing there, ms. */
const ROUND_MS = 500

/** `hearsay store repair`. */
export function repairCommand(): Command {
  const command = new Command('repair')
    .description('compares with other members at once, and again until all copies are equal')
    .argument('[NODE]', 'only with this member (default: with all that have the store open)')
    .option('--seconds <S>', 'how long that may take', timerSeconds, 30)
    .action(run)
  return examples(addStoreOptions(command), ['hearsay store repair', 'hearsay store repair web-2 --seconds 5'])
}

async function run(member: string | undefined, { seconds, ...options }: RepairOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const limit = AbortSignal.timeout(timerMs(seconds))
  const { name, partners } = await storeAndPartners(client, options)
  const members = member === undefined ? partners : [member]
  if (members.length === 0) throw new CliError(EXIT.notFound, `no other member is known to have store "${name}" open`)
  const progress = { fetched: 0, equal: 0, members: members.length }
  const isEqual = await repair(client, { store: name, members, limit }, progress)
  showStatus('')
  if (output.mode === 'json') output.json({ schema: 1, store: name, ...progress })
  else output.rows(['STORE', 'FETCHED', 'EQUAL WITH', 'OF'], [[name, ...Object.values(progress).map(String)]])
  if (!isEqual) throw new CliError(EXIT.timeout, `not all copies were equal within ${seconds} s`)
}

async function storeAndPartners(
  client: AgentClient,
  options: StoreOptions,
): Promise<{ readonly name: string; readonly partners: readonly string[] }> {
  const { usual, stores } = await client.stores()
  const { store: name = usual } = storeOf(options)
  const store = stores.find((one) => one.name === name)
  if (store === undefined) throw new CliError(EXIT.notFound, `the agent has no store "${name}" open`)
  return store
}

/** @returns whether all copies were equal in one round, before the limit */
async function repair(
  client: AgentClient,
  {
    members,
    limit,
    store,
  }: { readonly members: readonly string[]; readonly limit: AbortSignal; readonly store: string },
  progress: Progress,
): Promise<boolean> {
  try {
    for (;;) {
      progress.equal = 0
      for (const member of members) {
        const missing = await missingBeside(client, { store, with: member }, limit)
        progress.fetched += missing.here
        progress.equal += Number(missing.here + missing.there === 0)
        showStatus(`${progress.fetched} records fetched, equal with ${progress.equal} of ${members.length}`)
      }
      if (progress.equal === members.length) return true
      await sleep(ROUND_MS, undefined, { signal: limit })
    }
  } catch (error) {
    if (limit.aborted) return false
    throw error
  }
}

/** Who does not answer has something else, for all we know. */
async function missingBeside(
  client: AgentClient,
  query: { readonly store: string; readonly with: string },
  limit: AbortSignal,
): Promise<{ readonly here: number; readonly there: number }> {
  try {
    const { missingHere, missingThere } = await client.compareStore(query, limit)
    return { here: missingHere, there: missingThere }
  } catch (error) {
    if (error instanceof CliError && error.exitCode === EXIT.partial) return { here: 0, there: Infinity }
    throw error
  }
}
