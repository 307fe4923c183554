import { randomBytes } from 'node:crypto'
import { Command, Option } from 'commander'
import { examples } from '../help.ts'

/** `hearsay keys generate`. Does not need an agent. */
export function generateCommand(): Command {
  const command = new Command('generate')
    .description('print a new random key in base64')
    .addOption(new Option('--bytes <N>', 'key length').choices(['16', '24', '32']).default('32'))
    .action(({ bytes }: { readonly bytes: string }) => {
      process.stdout.write(`${randomBytes(Number(bytes)).toString('base64')}\n`)
    })
  return examples(command, ['hearsay keys generate > key'])
}
