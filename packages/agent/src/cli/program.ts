import { Command } from 'commander'
import { VERSION } from '../version.ts'
import { CliError, EXIT } from './exit-codes.ts'
import { examples } from './help.ts'
import { runCommandLine } from './run-command-line.ts'
import { allowVisit, endVisit } from './visit.ts'

type CommandLoader = () => Promise<Command>

const OTHER_GROUP = 'Other commands:'

/**
 * The commands, grouped by their heading in `--help`. Each command is imported on demand, so that the CLI starts
 * quickly.
 */
const COMMAND_GROUPS: Readonly<Record<string, Readonly<Record<string, CommandLoader>>>> = {
  'Run agents:': {
    up: async () => (await import('./commands/up.ts')).upCommand(),
    agent: async () => (await import('./commands/agent.ts')).agentCommand(),
    witness: async () => (await import('./commands/witness.ts')).witnessCommand(),
    config: async () => (await import('./commands/config.ts')).configCommand(),
    validate: async () => (await import('./commands/validate.ts')).validateCommand(),
    token: async () => (await import('./commands/token.ts')).tokenCommand(),
    'log-level': async () => (await import('./commands/log-level.ts')).logLevelCommand(),
  },
  'Manage the cluster:': {
    members: async () => (await import('./commands/members.ts')).membersCommand(),
    bootstrap: async () => (await import('./commands/bootstrap.ts')).bootstrapCommand(),
    join: async () => (await import('./commands/join.ts')).joinCommand(),
    leave: async () => (await import('./commands/leave.ts')).leaveCommand(),
    remove: async () => (await import('./commands/remove.ts')).removeCommand(),
    'take-over': async () => (await import('./commands/take-over.ts')).takeOverCommand(),
    quarantine: async () => (await import('./commands/quarantine.ts')).quarantineCommand(),
    tags: async () => (await import('./commands/tags.ts')).tagsCommand(),
    keys: async () => (await import('./commands/keys.ts')).keysCommand(),
    identity: async () => (await import('./commands/identity.ts')).identityCommand(),
    revoke: async () => (await import('./commands/evidence.ts')).revokeCommand(),
    evidence: async () => (await import('./commands/evidence.ts')).evidenceCommand(),
  },
  'Discover services:': {
    services: async () => (await import('./commands/services.ts')).servicesCommand(),
    service: async () => (await import('./commands/service.ts')).serviceCommand(),
    checks: async () => (await import('./commands/checks.ts')).checksCommand(),
    watch: async () => (await import('./commands/watch.ts')).watchCommand(),
  },
  'Send and receive messages:': {
    topics: async () => (await import('./commands/lists.ts')).topicsCommand(),
    publish: async () => (await import('./commands/publish.ts')).publishCommand(),
    subscribe: async () => (await import('./commands/subscribe.ts')).subscribeCommand(),
    event: async () => (await import('./commands/event.ts')).eventCommand(),
    query: async () => (await import('./commands/query.ts')).queryCommand(),
    monitor: async () => (await import('./commands/monitor.ts')).monitorCommand(),
  },
  'Read and write shared state:': {
    stores: async () => (await import('./commands/lists.ts')).storesCommand(),
    store: async () => (await import('./commands/store.ts')).storeCommand(),
    map: async () => (await import('./commands/map.ts')).mapCommand(),
    kv: async () => (await import('./commands/kv.ts')).kvCommand(),
    lock: async () => (await import('./commands/lock.ts')).lockCommand(),
    alertmanager: async () => (await import('./commands/alertmanager.ts')).alertmanagerCommand(),
  },
  'Inspect and diagnose:': {
    ui: async () => (await import('./commands/ui.ts')).uiCommand(),
    status: async () => (await import('./commands/status.ts')).statusCommand(),
    info: async () => (await import('./commands/info.ts')).infoCommand(),
    doctor: async () => (await import('./commands/doctor.ts')).doctorCommand(),
    why: async () => (await import('./commands/why.ts')).whyCommand(),
    'diff-views': async () => (await import('./commands/diff-views.ts')).diffViewsCommand(),
    ping: async () => (await import('./commands/ping.ts')).pingCommand(),
    reach: async () => (await import('./commands/reach.ts')).reachCommand(),
    rtt: async () => (await import('./commands/rtt.ts')).rttCommand(),
    ring: async () => (await import('./commands/ring.ts')).ringCommand(),
    dns: async () => (await import('./commands/dns.ts')).dnsCommand(),
    trace: async () => (await import('./commands/trace.ts')).traceCommand(),
    top: async () => (await import('./commands/top.ts')).topCommand(),
    debug: async () => (await import('./commands/debug.ts')).debugCommand(),
  },
  [OTHER_GROUP]: {
    completion: async () => (await import('./commands/completion.ts')).completionCommand(createFullProgram),
  },
}

/** The commands that replace one of Consul's or Serf's. */
const GO_FLAG_COMMANDS = ['service', 'watch', 'kv', 'lock', 'event', 'remove']
const LAB_COMMANDS = ['sim', 'plan', 'sweep', 'experiment', 'claims', 'maelstrom']

/** Runs the `hearsay` CLI and sets `process.exitCode`. */
export async function main(args: readonly string[]): Promise<void> {
  // Consul's name for these two is `services register` and `services deregister`.
  const line = args[0] === 'services' && /^(?:de)?register$/.test(args[1] ?? '') ? args.with(0, 'service') : args
  const program = await createProgram(line)
  const takesGoFlags = GO_FLAG_COMMANDS.includes(line[0] ?? '')
  await runCommandLine(
    program,
    takesGoFlags ? (await import('./go-flags.ts')).fromGoFlags(program, line) : line,
    endVisit,
  )
}

/**
 * Creates a program that contains only the command given in `args`. If `args` has no command, creates the full program.
 */
async function createProgram(args: readonly string[]): Promise<Command> {
  const [name = ''] = args
  if (name === '--version') return createRoot()
  if (LAB_COMMANDS.includes(name)) return createRoot().addCommand(labCommandStub(name))
  const load = Object.values(COMMAND_GROUPS).find((group) => Object.hasOwn(group, name))?.[name]
  return load === undefined ? createFullProgram() : createRoot().addCommand(allowVisit(await load()))
}

/** Creates the program with all of its commands. */
export async function createFullProgram(): Promise<Command> {
  const root = createRoot()
  for (const [heading, loaders] of Object.entries(COMMAND_GROUPS)) {
    const commands = await Promise.all(Object.values(loaders).map((load) => load()))
    for (const command of commands) root.addCommand(allowVisit(command).helpGroup(heading))
  }
  root.commandsGroup(OTHER_GROUP).helpCommand('help [command]', 'show the help of a command')
  root.addHelpText('after', '\nThe simulator and the experiments are in a separate package, hearsay-lab.')
  return examples(root, [
    'hearsay up                        start a local cluster with a live view',
    'hearsay agent --name web-1        run one agent',
    'hearsay members                   list the members',
    'hearsay status                    summarize the cluster',
    'hearsay ui                        print the address of the dashboard',
    'hearsay doctor                    check the cluster for problems',
  ])
}

function createRoot(): Command {
  return new Command('hearsay')
    .description('Cluster membership, failure detection, pub/sub and replicated state, without a broker.')
    .version(VERSION, '--version') // without `-V`, which would match the start of a value
    .showSuggestionAfterError()
}

/**
 * Returns a placeholder for a `hearsay-lab` command. It accepts any arguments, and fails with installation
 * instructions.
 */
function labCommandStub(name: string): Command {
  return new Command(name)
    .helpOption(false)
    .allowUnknownOption()
    .allowExcessArguments()
    .action(() => {
      const advice = `install it with "npm install --global hearsay-lab", then run "hearsay-lab ${name}"`
      throw new CliError(EXIT.usage, `"${name}" is a command of hearsay-lab: ${advice}`)
    })
}
