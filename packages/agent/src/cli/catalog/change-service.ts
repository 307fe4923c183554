import { existsSync } from 'node:fs'
import { Command, Option } from 'commander'
import { didYouMean, errorMessage, escapeForTerminal } from 'hearsay-common'
import { CONFIG_FILE_NAME } from '../../config/file-name.ts'
import type { ConsulRequestOptions } from '../agent-client.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { addConsulOptions } from '../consul-options.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { countUpTo, durationHelp, timerMs, timerSeconds } from '../numbers.ts'
import { collect, tagPairs } from '../repeatable-options.ts'
import type { Registration } from './service-files.ts'

interface RegisterOptions extends ClientOptions {
  readonly file?: string
  readonly name?: string
  readonly id?: string
  readonly kind?: string
  readonly taggedAddress?: readonly string[]
  readonly address?: string
  readonly port?: number
  readonly tag?: readonly string[]
  readonly meta?: readonly string[]
  readonly checkHttp?: string
  readonly checkTcp?: string
  readonly checkTtl?: number
  readonly checkInterval?: number
}

const DEFAULT_INTERVAL_SECONDS = 10
const REPLACE = { 'replace-existing-checks': 'true' }

/** `hearsay service register`. */
export function registerCommand(): Command {
  const command = new Command('register')
    .description('register a service instance with this agent, or replace it and its checks')
    .argument('[NAME|FILE...]', 'the service, or YAML, JSON or HCL files that define services and checks')
    .option('--name <NAME>', 'the service, instead of the argument')
    .option('--id <ID>', 'an id that is unique on this agent (default: NAME)')
    .option('--address <HOST>', "the instance's address (default: the agent's)")
    .option('--port <PORT>', "the instance's port", countUpTo(65_535))
    .option('--tag <TAG>', 'a tag; repeatable', collect)
    .option('--meta <KEY=VALUE>', 'metadata; repeatable', collect)
    .option('--tagged-address <NAME=HOST:PORT>', 'another address, such as wan=203.0.113.7:80; repeatable', collect)
    .addOption(new Option('--kind <KIND>').hideHelp()) // for the agent to refuse by name
    .option('--check-http <URL>', 'add a check that passes on a 2xx response')
    .option('--check-tcp <HOST:PORT>', 'add a check that passes if a connection is accepted')
    .option('--check-ttl <DURATION>', durationHelp('add a check that fails unless updated this often'), timerSeconds)
    .option(
      '--check-interval <DURATION>',
      durationHelp('time between HTTP or TCP checks, by default 10s'),
      timerSeconds,
    )
  const file = new Option('--file <PATH>', 'a file or directory with any name; "-" reads JSON from standard input')
  const fields = command.options.map((option) => option.attributeName())
  command.addOption(file.conflicts(fields)).action((args: string[], options: RegisterOptions) => {
    const files = options.file === undefined ? args : [...args, options.file]
    if (files.length === 0 || !args.every(isFile)) return registerFromFlags(args, options)
    if (fields.some((field) => field in options))
      throw new CliError(EXIT.usage, 'pass either files or flags; for a service that is named like a file, use --name')
    return changeFromFiles(files, options, 'register')
  })
  return examples(addConsulOptions(addClientOptions(command)), [
    'hearsay service register web --port 8080 --check-http http://127.0.0.1:8080/health',
    'hearsay service register web.hcl db.json',
  ])
}

/** Tells a file from the name or id of a service. */
function isFile(argument: string): boolean {
  return (
    argument === '-' || CONFIG_FILE_NAME.test(argument) || (/^\.{0,2}\/|\/$/.test(argument) && existsSync(argument))
  )
}

function registerFromFlags(args: readonly string[], options: RegisterOptions): Promise<void> {
  const [name, other] = [...args, ...[options.name, options.file].filter((each) => each !== undefined)]
  if (name === undefined || other !== undefined) throw new CliError(EXIT.usage, 'pass either NAME or --file')
  const request = { body: toDefinition(name, options), query: REPLACE }
  return change(options, 'service/register', request, `registered ${options.id ?? name}`)
}

/** Validates all files, and then registers or deregisters their definitions one by one. */
async function changeFromFiles(
  files: readonly string[],
  options: ClientOptions,
  verb: 'register' | 'deregister',
): Promise<void> {
  const all = await (await import('./service-files.ts')).readRegistrations(files)
  const { client, output } = createContext(options)
  const send = ({ kind, id, body }: Registration): Promise<unknown> =>
    verb === 'register'
      ? client.consul(`/v1/agent/${kind}/register`, { method: 'PUT', body, query: REPLACE })
      : client.consul(`/v1/agent/${kind}/deregister/${encodeURIComponent(id)}`, { method: 'PUT', accept: [404] })
  // A check is registered after its service, and removed before it.
  for (const [done, each] of (verb === 'register' ? all : all.toReversed()).entries()) {
    const label = escapeForTerminal(each.kind === 'check' ? `the check ${each.id}` : each.id)
    await send(each).catch((cause: unknown) => {
      const exitCode = done === 0 && cause instanceof CliError ? cause.exitCode : EXIT.partial
      throw new CliError(exitCode, `${verb}ed ${done} of ${all.length}, then ${label}: ${errorMessage(cause)}`, {
        cause,
      })
    })
    if (output.mode !== 'json') output.line(`${verb}ed ${label}`)
  }
  if (output.mode === 'json') output.json({ schema: 1, ok: true })
}

function toDefinition(name: string, options: RegisterOptions): object {
  const { id, address, port, tag, meta = [], checkHttp, checkTcp, checkTtl, checkInterval } = options
  if (checkInterval !== undefined && (checkHttp ?? checkTcp) === undefined)
    throw new CliError(EXIT.usage, '--check-interval needs --check-http or --check-tcp')
  const Interval = `${timerMs(checkInterval ?? DEFAULT_INTERVAL_SECONDS)}ms`
  const Checks = [
    ...(checkHttp === undefined ? [] : [{ HTTP: checkHttp, Interval }]),
    ...(checkTcp === undefined ? [] : [{ TCP: checkTcp, Interval }]),
    ...(checkTtl === undefined ? [] : [{ TTL: `${timerMs(checkTtl)}ms` }]),
  ]
  const Meta = Object.fromEntries(tagPairs(meta, '--meta'))
  const TaggedAddresses = Object.fromEntries(
    tagPairs(options.taggedAddress ?? [], '--tagged-address').map(toTaggedAddress),
  )
  return {
    Name: name,
    ID: id,
    Address: address,
    Port: port,
    Tags: tag,
    Meta,
    Checks,
    Kind: options.kind,
    TaggedAddresses,
  }
}

function toTaggedAddress([name, text]: [string, string]): [string, object] {
  const [, ipv6, host, port = 0] = /^(?:\[(.+)\]|([^:]*))(?::(\d+))?$/.exec(text) ?? []
  return [name, { Address: ipv6 ?? host ?? text, Port: Number(port) }]
}

/** `hearsay service deregister`. */
export function deregisterCommand(): Command {
  const command = new Command('deregister')
    .description('remove a service instance and its checks from this agent')
    .argument('[ID|FILE...]', 'the id of the instance, or the files that define services and checks')
    .option('--id <ID>', 'the id, instead of the argument')
    .action(async (args: string[], options: ClientOptions & { id?: string }) => {
      const [id, other] = options.id === undefined ? args : [...args, options.id]
      if (id !== undefined && options.id === undefined && args.every(isFile))
        return changeFromFiles(args, options, 'deregister')
      if (id === undefined || other !== undefined) throw new CliError(EXIT.usage, 'pass either one ID or files')
      await requireInstance(options, id) // as in Consul, deregistering an unknown id succeeds, which would hide a typo
      await change(options, `service/deregister/${encodeURIComponent(id)}`, {}, `deregistered ${id}`)
    })
  return examples(addConsulOptions(addClientOptions(command)), [
    'hearsay service deregister web-1',
    'hearsay service deregister web.hcl',
  ])
}

/** `hearsay service maint`. */
export function maintCommand(): Command {
  const command = new Command('maint')
    .description('put an instance in maintenance mode, which makes it critical')
    .argument('[ID]', 'the id of an instance on this agent')
    .option('--all', 'apply to the node, and so to all of its instances')
    .option('--reason <TEXT>', 'shown in the output of the check')
    .option('--disable', 'end maintenance mode')
    .action(
      async (id: string | undefined, options: ClientOptions & { all?: true; reason?: string; disable?: true }) => {
        const { all, reason, disable = false } = options
        if ((id === undefined) === (all === undefined)) throw new CliError(EXIT.usage, 'pass either ID or --all')
        if (id !== undefined) await requireInstance(options, id)
        const path = id === undefined ? 'maintenance' : `service/maintenance/${encodeURIComponent(id)}`
        const done = `${disable ? 'disabled' : 'enabled'} maintenance mode for ${id ?? 'the node'}`
        return change(options, path, { query: { enable: String(!disable), reason } }, done)
      },
    )
  return examples(addClientOptions(command), [
    'hearsay service maint web-1 --reason "deploying v2"',
    'hearsay service maint web-1 --disable',
  ])
}

/** @throws {CliError} If the agent has no instance with this id. */
async function requireInstance(options: ClientOptions, id: string): Promise<void> {
  const ids = Object.keys((await createContext(options).client.consul('/v1/agent/services')).json<object>())
  if (ids.includes(id)) return
  const advice = 'To change an instance on another node, run the command there or pass --http'
  throw new CliError(
    EXIT.notFound,
    `this agent has no instance with the id "${id}"${didYouMean(id, ids, '.')} ${advice}`,
  )
}

async function change(
  options: ClientOptions,
  path: string,
  request: ConsulRequestOptions,
  done: string,
): Promise<void> {
  const { client, output } = createContext(options)
  await client.consul(`/v1/agent/${path}`, { method: 'PUT', ...request })
  if (output.mode === 'json') output.json({ schema: 1, ok: true })
  else output.line(done)
}
