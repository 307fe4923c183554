import type { KeyChange } from 'hearsay/unstable/admin'
import { errorMessage, unquote, withoutComments } from 'hearsay-common'
import type { AgentClient } from '../agent-client.ts'
import type { ClientOptions } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'

/** The options of a command that lists or changes keys. */
export interface PoolOptions extends ClientOptions {
  readonly wan?: boolean
}

/** The flag and help text of `--wan`. */
export const WAN_OPTION = ['--wan', 'the keys of the WAN pool; the agent must be a gateway'] as const

/** The options of a command whose request is signed with an operator's key. */
export interface OperatorOptions extends PoolOptions {
  readonly operatorKey?: string
}

/** The flag and the help text for the operator key file option. */
export const OPERATOR_KEY_OPTION = [
  '--operator-key <FILE>',
  'in strict mode: the operator’s private key; it signs here, and is not sent to the agent',
] as const

/**
 * Reads a key or a certificate of strict mode, without its comments. "-" reads standard input.
 * @throws {CliError} Also if `path` is a private key, which a "file not found" error would reveal.
 */
export async function readKeyFile(path: string): Promise<string> {
  return unquote(withoutComments(await readStrictFile(path)))
}

/** Like {@link readKeyFile}, but returns the whole text. */
export async function readStrictFile(path: string): Promise<string> {
  if (path.includes('hs-sec-'))
    throw new CliError(EXIT.usage, 'every user can read a command line: pass the file that contains the private key')
  try {
    const { readTextInput } = await import('hearsay-common/node')
    return await readTextInput(path, 'identities')
  } catch (cause) {
    throw new CliError(EXIT.usage, `the file cannot be read: ${errorMessage(cause)}`, { cause })
  }
}

/**
 * Reads the file at `path`, imports the `hearsay` library, and passes both to `use`. A `HearsayError` from `use` is
 * rethrown as a usage error.
 */
export async function withFile<T>(
  path: string,
  use: (hearsay: typeof import('hearsay'), text: string) => T,
  read: (path: string) => Promise<string> = readKeyFile,
): Promise<T> {
  const [hearsay, text] = await Promise.all([import('hearsay'), read(path)])
  try {
    return use(hearsay, text)
  } catch (cause) {
    throw cause instanceof hearsay.HearsayError ? new CliError(EXIT.usage, cause.message, { cause }) : cause
  }
}

/**
 * Returns the request body for a key change. If `path` is given, the change is signed with the operator key in that
 * file.
 */
export async function signedChange(
  client: AgentClient,
  operation: KeyChange['operation'],
  key: string,
  path: string | undefined,
): Promise<{ key: string; authorization?: string }> {
  if (path === undefined) return { key }
  const { ring } = (await client.status()).keys
  const authorization = await withFile(path, (hearsay, operatorKey) =>
    hearsay.authorizeKeyChange({ operation, key, ring, operatorKey }),
  )
  return { key, authorization }
}
