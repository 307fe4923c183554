import { Command, Option } from 'commander'
import { examples, seedNumber } from 'hearsay-agent/internal'
import { ledgerSections } from '../../experiments/claims/ledger-sections.ts'
import type { ClaimsOptions } from '../experiments/command-options.ts'

/** Creates the `claims` command. */
export function claimsCommand(): Command {
  const command = new Command('claims')
    .description('fact-check common claims about gossip protocols and the systems that use them')
    .addOption(new Option('--section <NAME>', 'print only this section').choices(Object.keys(ledgerSections)))
    .option('--check', 'recompute the claims that have a check, and print the results')
    .option('--seed <S>', 'random seed for --check', seedNumber, 1)
    .option('--json', 'print JSON')
    .action(async (options: ClaimsOptions) => {
      const { printClaims } = await import('../experiments/print-claims.ts')
      printClaims(options)
    })
  return examples(command, [
    'hearsay-lab claims',
    'hearsay-lab claims --section A1 --check',
    'hearsay-lab claims --json | jq .entries[].id',
  ])
}
