import { existsSync } from 'node:fs'
import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { OPERATOR_KEY_OPTION, type OperatorOptions, readStrictFile, withFile } from '../keys/operator-key.ts'
import { inspect } from './identity.ts'

/** `hearsay revoke`. */
export function revokeCommand(): Command {
  const command = new Command('revoke')
    .description('revoke a member’s key on all members, in strict mode; this cannot be undone')
    .argument('<TARGET>', 'a member’s name, public key or key file, or a revocation that was signed with --offline')
    .option(...OPERATOR_KEY_OPTION)
    .option('--offline', 'print the revocation instead of submitting it; a public key needs no agent')
    .action(revoke)
  return examples(addClientOptions(command), ['hearsay revoke web-3 --operator-key operator.key'])
}

/** `hearsay evidence`. */
export function evidenceCommand(): Command {
  const lister = new Command('list').description('list the revoked keys and the proofs of equivocation').action(list)
  const verifier = new Command('verify')
    .description('check the proofs in a file, without an agent')
    .argument('<FILE>', 'the output of "hearsay evidence list --json", or "-" for standard input')
    .requiredOption('--operator <KEY...>', 'the operators’ public keys, or files that contain them')
    .action(verify)
  const lines = [
    'hearsay evidence list --json > proofs.json',
    'hearsay evidence verify proofs.json --operator operator.pub',
  ]
  const command = new Command('evidence').description('show revocations and proofs of equivocation, in strict mode')
  command.addCommand(examples(addClientOptions(lister), lines.slice(0, 1)))
  return examples(command.addCommand(examples(verifier, lines.slice(1))), lines)
}

async function revoke(target: string, options: OperatorOptions & { readonly offline?: boolean }): Promise<void> {
  const { client, output } = createContext(options)
  let revocation = target
  if (!target.startsWith('hs-revocation-')) {
    if (options.operatorKey === undefined)
      throw new CliError(EXIT.usage, 'an operator must sign: add --operator-key FILE')
    // A file that happens to have a member's name must not redirect the revocation.
    const isKey = target.startsWith('hs-pub-') || (/[/\\]|\.(?:pub|cert|key)$/.test(target) && existsSync(target))
    const publicKey = isKey ? (await inspect(target)).publicKey : (await client.evidence()).publicKeys[target]
    if (typeof publicKey !== 'string')
      throw new CliError(
        EXIT.notFound,
        `the agent knows no key for "${target}": pass the public key, or the path of its file`,
      )
    revocation = await withFile(options.operatorKey, (hearsay, operatorKey) =>
      hearsay.createRevocation({ publicKey, operatorKey }),
    )
  }
  if (options.offline === true) return output.line(revocation)
  const response = await client.revoke(revocation)
  if (output.mode === 'json') output.json(response)
  else output.rows(['REVOKED'], [[response.publicKey]])
}

async function list(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.evidence()
  if (output.mode === 'json') return output.json(response)
  const names = new Map(Object.entries(response.publicKeys).map(([name, publicKey]) => [publicKey, name]))
  output.rows(
    ['KIND', 'NAME', 'PUBLIC KEY', 'DETAIL'],
    [
      ...response.revocations.map(({ name, publicKey, operator }) => [
        'revoked',
        name ?? names.get(publicKey) ?? '-',
        publicKey,
        `by ${operator}`,
      ]),
      ...response.proofs.map(({ name, publicKey, stream, position }) => [
        'proof',
        name,
        publicKey,
        `${stream} at ${position}`,
      ]),
    ],
  )
}

async function verify(path: string, { operator }: { readonly operator: string[] }): Promise<void> {
  const operators = (await Promise.all(operator.map(inspect))).map(({ publicKey }) => publicKey)
  const proofs = await withFile(
    path,
    (hearsay, text) => (text.match(/hs-proof-\w*/g) ?? []).map((proof) => hearsay.verifyProof(proof, { operators })),
    readStrictFile,
  )
  if (proofs.length === 0) throw new CliError(EXIT.failed, `${path} contains no proofs`)
  const rows = proofs.flatMap((one) => (one ? [[one.name, one.publicKey, `${one.stream} at ${one.position}`]] : []))
  createContext({}).output.rows(['NAME', 'PUBLIC KEY', 'SIGNED TWO VERSIONS OF'], rows)
  if (rows.length < proofs.length)
    throw new CliError(
      EXIT.failed,
      `proofs in ${path} that are not valid for these operators: ${proofs.length - rows.length} of ${proofs.length}`,
    )
}
