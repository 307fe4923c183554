import { readFile } from 'node:fs/promises'
import { Command, Option } from 'commander'
import { didYouMean, errorMessage } from 'hearsay-common'
import type { ConsulRequestOptions } from '../agent-client.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { countUpTo, durationHelp, timerMs, timerSeconds } from '../numbers.ts'
import { collect, tagPairs } from '../repeatable-options.ts'

interface RegisterOptions extends ClientOptions {
  readonly file?: string
  readonly id?: string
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

/** `hearsay service register`. */
export function registerCommand(): Command {
  const command = new Command('register')
    .description('register a service instance with this agent, or replace it and its checks')
    .argument('[NAME]', 'the service')
    .option('--id <ID>', 'an id that is unique on this agent (default: NAME)')
    .option('--address <HOST>', "the instance's address (default: the agent's)")
    .option('--port <PORT>', "the instance's port", countUpTo(65_535))
    .option('--tag <TAG>', 'a tag; repeatable', collect)
    .option('--meta <KEY=VALUE>', 'metadata; repeatable', collect)
    .option('--check-http <URL>', 'add a check that passes on a 2xx response')
    .option('--check-tcp <HOST:PORT>', 'add a check that passes if a connection is accepted')
    .option('--check-ttl <DURATION>', durationHelp('add a check that fails unless updated this often'), timerSeconds)
    .option(
      '--check-interval <DURATION>',
      durationHelp('time between HTTP or TCP checks, by default 10s'),
      timerSeconds,
    )
  const file = new Option('--file <PATH>', 'read the JSON body of /v1/agent/service/register instead')
  command.addOption(file.conflicts(command.options.map((option) => option.attributeName())))
  return examples(addClientOptions(command).action(register), [
    'hearsay service register web --port 8080 --check-http http://127.0.0.1:8080/health',
    'hearsay service register --file web.json',
  ])
}

async function register(name: string | undefined, options: RegisterOptions): Promise<void> {
  const { file } = options
  if ((name === undefined) === (file === undefined)) throw new CliError(EXIT.usage, 'pass either NAME or --file')
  const body =
    file === undefined
      ? toDefinition(name, options)
      : await readFile(file).catch((cause: unknown) => {
          throw new CliError(EXIT.usage, `--file cannot be read: ${errorMessage(cause)}`, { cause })
        })
  const request = { body, query: { 'replace-existing-checks': 'true' } }
  await change(options, 'service/register', request, `registered ${options.id ?? name ?? `the service in ${file}`}`)
}

function toDefinition(name: string | undefined, options: RegisterOptions): object {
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
  return { Name: name, ID: id, Address: address, Port: port, Tags: tag, Meta, Checks }
}

/** `hearsay service deregister`. */
export function deregisterCommand(): Command {
  const command = new Command('deregister')
    .description('remove a service instance and its checks from this agent')
    .argument('<ID>', 'the id of the instance')
    .action(async (id: string, options: ClientOptions) => {
      await requireInstance(options, id) // as in Consul, deregistering an unknown id succeeds, which would hide a typo
      await change(options, `service/deregister/${encodeURIComponent(id)}`, {}, `deregistered ${id}`)
    })
  return examples(addClientOptions(command), ['hearsay service deregister web-1'])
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
