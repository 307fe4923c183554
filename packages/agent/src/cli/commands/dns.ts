import { Command } from 'commander'
import type { DnsRecordLine } from '../../index.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'

/** `hearsay dns`. */
export function dnsCommand(): Command {
  const command = new Command('dns')
    .description('show the answer to a DNS query, and why each other instance is left out')
    .argument('<NAME>', 'domain name, such as web.service.consul')
    .argument('[TYPE]', 'record type, such as SRV', 'A')
    .action(run)
  return examples(addClientOptions(command), [
    'hearsay dns web.service.consul',
    'hearsay dns v2.web.service.consul SRV',
  ])
}

async function run(name: string, type: string, options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.dns(name, type.toUpperCase())
  const { server, status, reason, answers, additional, omitted } = response
  if (answers.length === 0) process.exitCode = EXIT.failed
  if (output.mode === 'json') return output.json(response)
  output.rows(
    [],
    [
      ['server', server ?? 'off: start the agent with --dns HOST:PORT'],
      ['status', reason === null ? status : `${status}: ${reason}`],
      ...answers.map((record) => ['answer', describe(record)]),
      ...additional.map((record) => ['additional', describe(record)]),
      ...omitted.map((instance) => ['left out', `${instance.id} on ${instance.node}: ${instance.reason}`]),
    ],
  )
}

function describe({ name, ttlSeconds, type, data }: DnsRecordLine): string {
  return `${name} ${ttlSeconds} ${type} ${data}`
}
