import { type Command, Option } from 'commander'
import { DEFAULT_HTTP_ADDRESS } from '../default-address.ts'
import type { Agent } from '../index.ts'
import { AgentClient } from './agent-client.ts'
import { accessFromEnvironment } from './agent-connection.ts'
import { booleanVariable } from './boolean-variable.ts'
import { type ClientTls, TLS_OPTIONS } from './client-tls.ts'
import type { ConsulOptions } from './consul-options.ts'
import { Output, outputMode } from './output/output.ts'

/** The agent client and output writer of a command. */
export interface CommandContext {
  readonly client: AgentClient
  readonly output: Output
}

/** The options that {@link addClientOptions} adds. */
export interface ClientOptions extends ClientTls, ConsulOptions {
  readonly http?: string
  readonly json?: boolean
  /** The agent in this process, if the command has joined the cluster itself. */
  readonly visitor?: Agent
}

/** Adds the options shared by all commands that call an agent. */
export function addClientOptions(command: Command): Command {
  command
    .option(
      '--http <HOST:PORT>',
      `address of the agent's HTTP API, or https://HOST:PORT (HEARSAY_HTTP_ADDR, default ${DEFAULT_HTTP_ADDRESS})`,
    )
    .option('--json', 'print JSON')
  for (const [flags, variable, help] of TLS_OPTIONS)
    command.addOption(new Option(flags, help).env(variable).helpGroup('HTTPS options:'))
  return command
}

/** Creates the client and output writer from a command's options. */
export function createContext(options: ClientOptions): CommandContext {
  const { http, json = false, visitor, token, tokenFile, datacenter, stale, namespace, partition, ...tls } = options
  const output = new Output(outputMode(json))
  if (visitor?.httpAddress !== undefined)
    return { client: new AgentClient(visitor.httpAddress, undefined, { token: visitor.token, verify: true }), output }
  const { HEARSAY_HTTP_ADDR, CONSUL_HTTP_ADDR } = process.env
  const own = http || HEARSAY_HTTP_ADDR
  const configured = own || CONSUL_HTTP_ADDR || DEFAULT_HTTP_ADDRESS
  const scheme = !own && booleanVariable('CONSUL_HTTP_SSL') && !configured.includes('://') ? 'https://' : ''
  const address = scheme + configured.replace(/^http:\/\//, '').replace(/(?<!\/)\/+$/, '')
  const access = { ...accessFromEnvironment(), ...((token || tokenFile) && { token, tokenFile }), tls }
  const scope = { dc: datacenter || undefined, stale: stale ? '' : undefined, ns: namespace, partition }
  return { client: new AgentClient(address, undefined, access, scope), output }
}
