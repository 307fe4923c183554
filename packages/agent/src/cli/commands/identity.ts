import { writeFileSync } from 'node:fs'
import { Command } from 'commander'
import { errorMessage } from 'hearsay-common'
import type { IdentityContents } from 'hearsay/unstable/admin'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { readKeyFile } from '../keys/operator-key.ts'
import { Output, outputMode } from '../output/output.ts'

const KEY_HELP = 'the member’s public key, or a file with its public or private key'

/** `hearsay identity`. Does not need an agent. */
export function identityCommand(): Command {
  const create = new Command('create')
    .description('save a new private key for a member or an operator, and print its public key')
    .argument('<FILE>', 'the file to create')
    .action(createKey)
  const issue = new Command('issue')
    .description('print a certificate that binds a member’s key to its name')
    .argument('<NAME>', 'the member’s name')
    .argument('<KEY>', KEY_HELP)
    .requiredOption('--operator-key <FILE>', 'file containing the operator’s private key')
    .action(printCertificate)
  const allow = new Command('allow')
    .description('print a member’s line for an allow-list file')
    .argument('<NAME>', 'the member’s name')
    .argument('<KEY>', KEY_HELP)
    .action(async (name: string, key: string) =>
      new Output(outputMode(false)).line(`${name} ${(await inspect(key)).publicKey}`),
    )
  const show = new Command('show')
    .description('print the public contents of a key or a certificate')
    .argument('<VALUE>', 'a public key, a certificate, or a file with one of them or with a private key')
    .option('--operator <KEY>', 'exit with 1 unless this operator has issued the certificate')
    .option('--json', 'print JSON')
    .action(printContents)
  const command = new Command('identity')
    .description('create the keys and certificates of strict mode')
    .addCommand(examples(create, ['hearsay identity create web-1.key > web-1.pub']))
    .addCommand(examples(issue, ['hearsay identity issue web-1 web-1.pub --operator-key operator.key > web-1.cert']))
    .addCommand(examples(allow, ['hearsay identity allow web-1 web-1.pub >> members.allow']))
    .addCommand(examples(show, ['hearsay identity show web-1.cert --operator operator.pub']))
  return examples(command, ['hearsay identity create operator.key > operator.pub'])
}

async function createKey(file: string): Promise<void> {
  const { publicKey, privateKey } = (await import('hearsay')).createKeyPair()
  attempt('the key was not saved', () =>
    writeFileSync(file, `${privateKey}\n`, { mode: 0o600, flag: 'wx', flush: true }),
  )
  new Output(outputMode(false)).line(publicKey)
}

async function printCertificate(name: string, key: string, options: { operatorKey: string }): Promise<void> {
  const [{ issueCertificate }, { publicKey }] = await Promise.all([import('hearsay'), inspect(key)])
  const request = { name, publicKey, operatorKey: await readKeyFile(options.operatorKey) }
  new Output(outputMode(false)).line(attempt('no certificate was issued', () => issueCertificate(request)))
}

async function printContents(value: string, options: { operator?: string; json?: boolean }): Promise<void> {
  const operator = options.operator === undefined ? undefined : (await inspect(options.operator)).publicKey
  const { isIssuedBy, ...contents } = await inspect(value)
  const output = new Output(outputMode(options.json ?? false))
  if (output.mode === 'json') output.json({ schema: 1, ...contents })
  else output.fields(contents)
  if (operator !== undefined && !isIssuedBy(operator))
    throw new CliError(EXIT.failed, `this is not a certificate that ${operator} has issued`)
}

/**
 * Decodes a key or a certificate.
 *
 * @param value - A public key, a certificate, or the path of a file that contains either one. A private key is accepted
 *   only in a file.
 */
export async function inspect(value: string): Promise<IdentityContents> {
  const { inspectIdentity } = await import('hearsay/unstable/admin')
  const text = /^hs-(?:pub|cert)-[0-9a-f]+$/.test(value) ? value : await readKeyFile(value)
  return attempt(`cannot use ${value}`, () => inspectIdentity(text))
}

function attempt<T>(failure: string, action: () => T): T {
  try {
    return action()
  } catch (cause) {
    throw new CliError(EXIT.usage, `${failure}: ${errorMessage(cause)}`, { cause })
  }
}
