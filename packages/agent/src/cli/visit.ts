import { type Command, Option } from 'commander'
import type { Agent } from '../index.ts'
import { chooseTarget } from './choose-target.ts'
import { collect } from './repeatable-options.ts'
import type { Visit, VisitFlags } from './visitor.ts'

/** The commands that are about the cluster, and so need no agent of their own host. */
const COMMANDS = [
  ['members', 'doctor', 'diff-views', 'ping', 'reach', 'monitor', 'ui'],
  ['why', 'remove', 'take-over', 'bootstrap'],
  ['topics', 'subscribe', 'publish', 'stores', 'store', 'map', 'ring'],
].flat()
/** The subcommands of `store` that are about one agent's replica. */
const OWN_REPLICA = ['diff', 'repair', 'quarantine', 'accept-data-loss']

/** Each flag sets the agent's setting of the same name. */
const FLAGS = {
  dataDir: ['--data-dir <DIR>', 'reach the process that runs with this data directory (HEARSAY_DATA_DIR)'],
  join: ['--join <SEED>', 'join through this member for as long as the command runs (HEARSAY_JOIN); repeatable'],
  keyFile: ['--key-file <FILE>', 'file with the cluster key (HEARSAY_KEY_FILE or HEARSAY_KEY)'],
  bind: ['--bind <HOST:PORT>', 'gossip address of this command (default: a free port)'],
  advertise: ['--advertise <HOST:PORT>', 'address at which the members reach it'],
} as const

let visit: Visit | undefined
/** Starts another visit with the same flags. */
let revisit: (() => Promise<Visit>) | undefined

/** Lets a command join the cluster itself, if that suits it. Call {@link endVisit} after it has run. */
export function allowVisit(parent: Command): Command {
  if (!COMMANDS.includes(parent.name())) return parent
  const commands = parent.commands.length > 0 ? parent.commands : [parent]
  for (const command of commands.filter((one) => !OWN_REPLICA.includes(one.name()))) {
    for (const [flags, help] of Object.values(FLAGS)) {
      const option = new Option(flags, help).conflicts('http').helpGroup('Without an agent:')
      command.addOption(option.argParser((value, previous?: readonly string[]) => collect(value, previous ?? [])))
    }
    command.hook('preAction', async () => {
      const flags: VisitFlags = Object.fromEntries(Object.entries(command.opts()).filter(([name]) => name in FLAGS))
      const isLocal = command.name() === 'take-over' // it is for an application, and never calls an agent
      const target = await chooseTarget(flags, Boolean(command.opts()['http']), isLocal)
      if (target.via === 'agent') return void (target.http && command.setOptionValue('http', target.http))
      const { startVisit } = await import('./visitor.ts')
      visit = await startVisit(flags, target.local, isLocal)
      revisit = async () => {
        const next = await chooseTarget(flags, false, true) // restarted processes can have other addresses
        return startVisit(flags, next.via === 'visit' ? next.local : undefined, isLocal)
      }
      command.setOptionValue('visitor', visit.agent)
    })
  }
  return parent
}

/** Joins the cluster again, for a command whose visitor has closed because no member was left. @throws {CliError} */
export async function renewVisit(): Promise<Agent> {
  if (revisit === undefined) throw new Error('only a command that has joined the cluster can join it again')
  await endVisit().catch(() => {}) // it fails for that same reason
  visit = await revisit()
  return visit.agent
}

/** Leaves the cluster, if a command has joined one. */
export async function endVisit(): Promise<void> {
  await visit?.end().finally(() => (visit = undefined))
}
