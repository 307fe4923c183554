import { sha256 } from '../../base/sha256.ts'
import { encodeUtf8 } from '../../base/utf8.ts'
import type { StoreSetup } from '../../protocols/state/index.ts'
import type { CheckedOptions } from '../node-options.ts'

const SECRET_BYTES = 16

/** What a store is compared by. */
export type StoreSecrets = Pick<StoreSetup, 'secret' | 'otherSecrets'>

/**
 * By what the nodes of a cluster compare a store. It follows from each of the cluster's keys, since while these are
 * changed not all nodes have the same first one. Without a key it follows from the label, and is none.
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
