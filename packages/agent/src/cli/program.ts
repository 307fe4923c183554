import { Command, CommanderError } from 'commander'
import { VERSION } from '../version.ts'
import { agentCommand } from './commands/agent.ts'
import { alertmanagerCommand } from './commands/alertmanager.ts'
import { claimsCommand } from '../../../lab/src/cli/commands/claims.ts'
import { configCommand } from './commands/config.ts'
import { completionCommand } from './commands/completion.ts'
import { debugCommand } from './commands/debug.ts'
import { diffViewsCommand } from './commands/diff-views.ts'
import { doctorCommand } from './commands/doctor.ts'
import { eventCommand } from './commands/event.ts'
import { experimentCommand } from '../../../lab/src/cli/commands/experiment.ts'
import { infoCommand } from './commands/info.ts'
import { joinCommand } from './commands/join.ts'
import { keysCommand } from './commands/keys.ts'
import { leaveCommand } from './commands/leave.ts'
import { logLevelCommand } from './commands/log-level.ts'
import { maelstromCommand } from '../../../lab/src/cli/commands/maelstrom.ts'
import { membersCommand } from './commands/members.ts'
import { monitorCommand } from './commands/monitor.ts'
import { pingCommand } from './commands/ping.ts'
import { planCommand } from '../../../lab/src/cli/commands/plan.ts'
import { publishCommand } from './commands/publish.ts'
import { queryCommand } from './commands/query.ts'
import { removeCommand } from './commands/remove.ts'
import { rttCommand } from './commands/rtt.ts'
import { reachCommand } from './commands/reach.ts'
import { simCommand } from '../../../lab/src/cli/commands/sim.ts'
import { statusCommand } from './commands/status.ts'
import { storeCommand } from './commands/store.ts'
import { subscribeCommand } from './commands/subscribe.ts'
import { sweepCommand } from '../../../lab/src/cli/commands/sweep.ts'
import { tagsCommand } from './commands/tags.ts'
import { traceCommand } from './commands/trace.ts'
import { upCommand } from './commands/up.ts'
import { validateCommand } from './commands/validate.ts'
import { topCommand } from './commands/top.ts'
import { whyCommand } from './commands/why.ts'
import { CliError, EXIT } from './exit-codes.ts'
import { examples } from './help.ts'

/** Runs a command line and sets the process's exit code. */
export async function main(args: readonly string[]): Promise<void> {
  try {
    await program().parseAsync([...args], { from: 'user' })
  } catch (error) {
    process.exitCode = tell(error)
  }
}

function program(): Command {
  const root = new Command('hearsay')
    .description('Many machines that know the same thing, with nobody in charge.')
    .version(VERSION)
    .showSuggestionAfterError()
  const commands = [
    upCommand(),
    agentCommand(),
    membersCommand(),
    joinCommand(),
    leaveCommand(),
    removeCommand(),
    tagsCommand(),
    eventCommand(),
    queryCommand(),
    pingCommand(),
    rttCommand(),
    monitorCommand(),
    publishCommand(),
    subscribeCommand(),
    traceCommand(),
    storeCommand(),
    alertmanagerCommand(),
    keysCommand(),
    statusCommand(),
    infoCommand(),
    logLevelCommand(),
    configCommand(),
    validateCommand(),
    whyCommand(),
    doctorCommand(),
    diffViewsCommand(),
    reachCommand(),
    topCommand(),
    debugCommand(),
    simCommand(),
    planCommand(),
    experimentCommand(),
    claimsCommand(),
    sweepCommand(),
    maelstromCommand(),
    completionCommand(() => root),
  ]
  for (const command of commands) root.addCommand(command)
  throwInsteadOfExit(root)
  return examples(root, [
    'hearsay up                        a cluster on this machine, live',
    'hearsay agent --name web-1        one member',
    'hearsay members                   who is there',
    'hearsay status                    how it stands',
    'hearsay doctor                    what is wrong',
  ])
}

/** Commander would end the process, before anything could be said or cleared away. */
function throwInsteadOfExit(command: Command): void {
  command.exitOverride()
  for (const child of command.commands) throwInsteadOfExit(child)
}

/** Says on standard error what went wrong. @returns the exit code */
function tell(error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.ok : EXIT.usage // it has spoken itself
  if (error instanceof CliError) {
    process.stderr.write(`hearsay: ${error.message}\n`)
    return error.exitCode
  }
  process.stderr.write(`hearsay: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`)
  return EXIT.failed
}
