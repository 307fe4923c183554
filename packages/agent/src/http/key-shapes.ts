import type { KeyReport, RetiringKeys, RotationStep } from '../../../hearsay/src/node/keys/key-api.ts'
import type { Versioned } from './shapes.ts'

/** `GET keys`, `POST keys/install`, `POST keys/use` and `POST keys/remove`. */
export interface KeysAnswer extends Versioned, KeyReport {}

/** One line of `POST keys/rotate`. */
export type RotationLine = RotationStep

/** The agent's own keys, in `GET status`. */
export interface OwnKeys {
  /** Fingerprints, primary first; none without encryption. */
  readonly ring: readonly string[]
  /** Old keys that this agent is going to remove; null if there are none. */
  readonly retiring: RetiringKeys | null
}
