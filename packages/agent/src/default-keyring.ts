import type { Logger, NodeOptions } from 'hearsay'
import { isDiskFailure } from 'hearsay-common/io'
import { findKeyring } from 'hearsay/unstable/admin'

/** Returns the path of the keyring file in a data directory, after applying any change of the configured keys to it. */
export async function defaultKeyring(
  dataDir: string | undefined,
  name: '.keyring' | '.wan-keyring',
  key: NodeOptions['key'],
  log: Logger,
): Promise<string | undefined> {
  const keyring = findKeyring(dataDir, name, key)
  if (keyring?.warning !== undefined) log.warn({ code: 'ERR_BAD_KEY' }, keyring.warning)
  await keyring?.save().catch((error: unknown) => {
    if (!isDiskFailure(error)) throw error // the next start saves it
  })
  return keyring?.path
}
