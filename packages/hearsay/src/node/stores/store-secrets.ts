import { sha256 } from '../../base/sha256.ts'
import { encodeUtf8 } from '../../base/utf8.ts'
import type { StoreReplicaSetup } from '../../protocols/state/index.ts'
import type { CheckedOptions } from '../node-options.ts'

const SECRET_BYTES = 16

/** The secrets that key a store's reconciliation hashes. */
export type StoreSecrets = Pick<StoreReplicaSetup, 'secret' | 'otherSecrets'>

/**
 * Derives one reconciliation secret from each cluster key, because nodes may have different primary keys during a key
 * rotation. Without a keyring, the value is derived from the cluster label and is not secret.
 */
export function storeSecrets(
  { keyring, label = '' }: Pick<CheckedOptions, 'keyring' | 'label'>,
  name: string,
): StoreSecrets {
  const purpose = `store ${name}`
  const secrets = keyring?.secretsFor(purpose) ?? [sha256(encodeUtf8(`${label}/${purpose}`))]
  const [secret, ...otherSecrets] = secrets.map((bytes) => bytes.subarray(0, SECRET_BYTES))
  return { secret: secret as Uint8Array, otherSecrets }
}
