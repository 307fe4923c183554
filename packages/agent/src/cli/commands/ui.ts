import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'

/** `hearsay ui`. */
export function uiCommand(): Command {
  const command = new Command('ui').description("print the address of the agent's dashboard, signed in").action(run)
  return examples(addClientOptions(command), ['hearsay ui', 'hearsay ui --http 127.0.0.1:8501'])
}

async function run(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const token = await client.token()
  const url = `${client.address.replace(/^(?!https:)/, 'http://')}/ui/${token === undefined ? '' : `#token=${encodeURIComponent(token)}`}`
  const page = await fetch(url, { method: 'HEAD', signal: AbortSignal.timeout(5000) }).catch(() => undefined)
  if (page?.status === 404)
    throw new CliError(EXIT.notFound, 'this agent serves no dashboard: start it without "--ui no" or "ui: false"')
  if (output.mode === 'json') output.json({ schema: 1, url })
  else output.line(url)
}
