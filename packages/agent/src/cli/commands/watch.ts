import { Command, Option } from 'commander'
import { parseBoolean } from 'hearsay-common'
import { HEALTH_STATUSES, healthPath } from '../catalog/catalog-client.ts'
import { addInstanceFilters, DC_OPTION, type InstanceFilters, instanceQuery } from '../catalog/catalog-options.ts'
import { runOnChange } from '../catalog/run-on-change.ts'
import { type ChangeFilter, changedResults, newEvents } from '../catalog/watch-results.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { addConsulOptions, addShellOptions, inShell } from '../consul-options.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { followConsul, type FollowConsulOptions } from '../follow-consul.ts'
import { WATCH_BY_TYPE } from '../go-flags.ts'
import { examples } from '../help.ts'
import { kvPath } from '../kv/kv-client.ts'
import { countUpTo, durationHelp, timerMs, timerSeconds } from '../numbers.ts'
import { collect } from '../repeatable-options.ts'
import { untilInterrupted } from '../until-interrupted.ts'

interface WatchOptions extends ClientOptions, InstanceFilters {
  readonly dc?: string
  readonly initial?: boolean
  readonly count?: number
  readonly runTimeout: number
  readonly status?: string
  readonly name?: string
  readonly service?: string
  readonly shell?: boolean
}

/** The options of `consul watch`. */
type ByTypeOptions = WatchOptions & Partial<Record<'type' | 'key' | 'prefix' | 'state' | 'passingonly', string>>

type TargetOf = (options: WatchOptions, name: string) => Target

/** The flags of `consul watch` that each type takes. If a type has an argument, the first flag stands for it. */
const TYPE_FLAGS: Readonly<Record<string, readonly (keyof ByTypeOptions)[]>> = {
  service: ['service', 'tag', 'passingonly'],
  services: [],
  nodes: [],
  checks: ['service', 'state'],
  key: ['key'],
  keyprefix: ['prefix'],
  event: ['name'],
}

/** The blocking query behind a watch. */
interface Target extends Pick<FollowConsulOptions, 'query' | 'accept'> {
  readonly path: string
  readonly filter?: ChangeFilter
}

/** `hearsay watch`. */
export function watchCommand(): Command {
  const watch = new Command('watch').description('run a command whenever services, checks, keys or events change')
  const targets = new Map<string, TargetOf>()
  const add = (command: Command, example: string, targetOf: TargetOf): void => {
    targets.set(command.name(), targetOf)
    addWatchOptions(command).action(() => {
      const options = command.opts<WatchOptions>()
      const args = command.processedArgs
      return run(targetOf(options, String(args[0])), args.at(-1) as string[], options)
    })
    watch.addCommand(examples(command, [`hearsay watch ${command.name()} ${example}`]))
  }
  const type = (name: string, description: string): Command => new Command(name).description(`watch ${description}`)
  const kv = (key: string): Target => ({ path: kvPath(key), accept: [404] })

  const service = addInstanceFilters(type('service', 'the instances of a service').argument('<NAME>', 'the service'))
  add(service, 'web --passing -- ./reload.sh', (options, name) => ({
    path: healthPath(name),
    query: instanceQuery(options),
  }))
  add(type('services', 'the names and tags of all services'), '-- ./reload.sh', () => ({
    path: '/v1/catalog/services',
  }))
  add(type('nodes', 'the nodes of the catalog'), '-- ./reload.sh', () => ({ path: '/v1/catalog/nodes' }))
  const status = new Option('--status <STATUS>', 'only checks with this status').choices(HEALTH_STATUSES)
  const checks = type('checks', 'health checks').addOption(status.conflicts('service'))
  checks.option('--service <NAME>', 'only the checks of this service')
  add(checks, '--status critical -- ./alert.sh', (options) => ({
    path: options.service
      ? `/v1/health/checks/${encodeURIComponent(options.service)}`
      : `/v1/health/state/${options.status ?? 'any'}`,
  }))
  add(type('key', 'one key').argument('<KEY>', 'the key'), 'app/config -- ./reload.sh', (_, key) => ({
    ...kv(key),
    filter: changedResults((list) => list.slice(1, -1) || 'null'),
  }))
  const keyprefix = type('keyprefix', 'the keys with a prefix').argument('<PREFIX>', 'the prefix')
  add(keyprefix, 'app/ -- ./reload.sh', (_, prefix) => ({ ...kv(prefix), query: { recurse: '' } }))
  const event = type('event', 'for user events').option('--name <NAME>', 'only events with this name')
  add(event, '--name deploy -- ./deploy.sh', ({ name }) => ({
    path: '/v1/event/list',
    query: { name },
    filter: newEvents(),
  }))
  watch.addCommand(byTypeCommand(targets), { hidden: true })
  return examples(watch, [
    'hearsay watch service web --passing --initial -- ./write-upstreams.sh',
    'hearsay watch key app/config      print each change as a line of JSON',
    'hearsay watch -type=service -service=web ./reload.sh      with the arguments of "consul watch"',
  ])
}

/** `hearsay watch -type=TYPE`. As in Consul, it runs the command in a shell and at once, or prints one result. */
function byTypeCommand(targets: ReadonlyMap<string, TargetOf>): Command {
  const command = new Command(WATCH_BY_TYPE)
    .description('take the arguments of "consul watch"')
    .addOption(new Option('--type <TYPE>', 'what to watch').choices(Object.keys(TYPE_FLAGS)).makeOptionMandatory())
    .option('--key <KEY>', 'the key, for the type key')
    .option('--prefix <PREFIX>', 'the prefix, for the type keyprefix')
    .option('--service <NAME>', 'the service, for the types service and checks')
    .option('--tag <TAG>', 'only instances with this tag; repeatable', collect)
    .option('--passingonly <BOOLEAN>', 'only instances whose checks all pass')
    .addOption(
      new Option('--state <STATUS>', 'only such checks').choices(['any', ...HEALTH_STATUSES]).conflicts('service'),
    )
    .option('--name <NAME>', 'only events with this name')
  addWatchOptions(command).action((child: string[], options: ByTypeOptions) => {
    const { type = '', state, passingonly = 'false' } = options
    const flags = TYPE_FLAGS[type] ?? []
    const stray = Object.values(TYPE_FLAGS)
      .flat()
      .find((flag) => flag in options && !flags.includes(flag))
    if (stray !== undefined) throw new CliError(EXIT.usage, `-type=${type} does not take -${stray}`)
    const argument = options.key ?? options.prefix ?? options.service ?? ''
    if (argument === '' && /^(?:service|key|keyprefix)$/.test(type))
      throw new CliError(EXIT.usage, `-type=${type} needs -${flags[0]}`)
    const passing = parseBoolean(passingonly)
    if (passing === undefined) throw new CliError(EXIT.usage, '-passingonly must be true or false')
    const defaults = { shell: true, initial: true, ...(child.length === 0 && { count: 1 }) }
    const all = { ...defaults, ...options, passing, status: state ?? 'any' }
    const { filter = changedResults(), ...target } = (targets.get(type) as TargetOf)(all, argument)
    let replies = 0
    const withEmptyStart: ChangeFilter = (reply) => (replies++ === 0 ? (filter(reply) ?? '[]') : filter(reply))
    return run({ ...target, filter: withEmptyStart }, child, all)
  })
  return examples(command, ['hearsay watch -type=key -key=app/config ./reload.sh'])
}

function addWatchOptions(command: Command): Command {
  return addConsulOptions(
    addClientOptions(
      addShellOptions(command)
        .argument('[COMMAND...]', 'after "--", the command that gets the JSON on standard input (default: print it)')
        .option('--initial', 'also run for the state at the start')
        .option('--count <N>', 'exit after this many runs', countUpTo(Number.MAX_SAFE_INTEGER))
        .option('--run-timeout <DURATION>', durationHelp('kill a run after this time'), timerSeconds, 300)
        .option(...DC_OPTION),
    ),
  )
}

function run(target: Target, command: readonly string[], options: WatchOptions): Promise<void> {
  const { path, filter = changedResults(), ...request } = target
  const { client, output } = createContext(options)
  const query = { ...request.query, dc: options.dc }
  return untilInterrupted(async (signal) => {
    let isFirst = true
    let remaining = options.count ?? Infinity
    for await (const reply of followConsul(client, path, { ...request, query, signal })) {
      const input = filter(reply)
      const isWanted = !isFirst || options.initial === true
      if (isFirst) process.stderr.write('hearsay: watching for changes\n')
      isFirst = false
      if (input === undefined || !isWanted) continue
      if (command.length === 0) output.line(input)
      else
        await runOnChange(options.shell ? inShell(command) : command, {
          input,
          index: reply.index,
          timeoutMs: timerMs(options.runTimeout),
          signal,
        })
      if (--remaining === 0) return
    }
  })
}
