import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'

/** `hearsay token`. */
export function tokenCommand(): Command {
  const command = new Command('token')
    .description('print the token for other clients of the agent')
    .option('--read-only', 'print a token that can only view the dashboard')
    .action(run)
  return examples(addClientOptions(command), [
    'hearsay token | sed "s/^/Authorization: Bearer /" | curl -H @- 127.0.0.1:8500/v1/hearsay/members',
  ])
}

async function run(options: ClientOptions & { readonly readOnly?: boolean }): Promise<void> {
  const { client, output } = createContext(options)
  const token = await (options.readOnly ? client.derivedToken('read-only-token') : client.token())
  if (token === undefined)
    throw new CliError(EXIT.notFound, 'a generated token is used only for a verified agent: unset HEARSAY_HTTP_VERIFY')
  if (output.mode === 'json') output.json({ schema: 1, token })
  else output.line(token)
}
