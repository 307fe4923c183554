import { Command } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'

/** `hearsay ui`. */
export function uiCommand(): Command {
  const command = new Command('ui')
    .description("print the address of the agent's dashboard, signed in")
    .option('--read-only', 'sign in with the read-only token')
    .action(run)
  return examples(addClientOptions(command), [
    'hearsay ui',
    'hearsay ui --read-only',
    'hearsay ui --http 127.0.0.1:8501',
  ])
}

async function run(options: ClientOptions & { readonly readOnly?: boolean }): Promise<void> {
  const { client, output } = createContext(options)
  const { visitor } = options
  if ((await client.consul('/ui/', { method: 'HEAD', accept: [404] })).status === 404)
    throw new CliError(EXIT.notFound, 'this agent serves no dashboard: start it without "--ui no" or "ui: false"')
  // A browser keeps the address in its history, so it holds a token that signing out revokes, or that can only read.
  const token = await client.derivedToken(options.readOnly || visitor ? 'read-only-token' : 'session')
  const url = `${client.address.replace(/^(?!https:)/, 'http://')}/ui/#token=${token}`
  if (output.mode === 'json') output.json({ schema: 1, url })
  else output.line(url)
  if (visitor === undefined) return
  process.stderr.write('serving the dashboard read-only until you press Ctrl-C\n')
  for (const { name } of (await client.clusterStores()).stores)
    visitor.store(name).catch((error: Error) => process.stderr.write(`${escapeForTerminal(error.message)}\n`))
  await visitor.closed
}
