import type { Command } from 'commander'
import { DEFAULT_HTTP_ADDRESS } from '../default-address.ts'
import { AgentClient } from './agent-client.ts'
import { Output, outputMode } from './output/output.ts'

/** The agent client and output writer of a command. */
export interface CommandContext {
  readonly client: AgentClient
  readonly output: Output
}

/** The options that {@link addClientOptions} adds. */
export interface ClientOptions {
  readonly http?: string
  readonly json?: boolean
}

/** Adds the options shared by all commands that call an agent. */
export function addClientOptions(command: Command): Command {
  return command
    .option(
      '--http <HOST:PORT>',
      `address of the agent's HTTP API (HEARSAY_HTTP_ADDR, default ${DEFAULT_HTTP_ADDRESS})`,
    )
    .option('--json', 'print JSON')
}

/** Creates the client and output writer from a command's options. */
export function createContext({ http, json = false }: ClientOptions): CommandContext {
  const configured = [http, process.env['HEARSAY_HTTP_ADDR']].find((text) => text !== undefined && text !== '')
  const address = (configured ?? DEFAULT_HTTP_ADDRESS).replace(/^http:\/\//, '').replace(/\/+$/, '')
  return { client: new AgentClient(address), output: new Output(outputMode(json)) }
}
