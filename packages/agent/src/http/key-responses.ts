import type { KeyReport } from 'hearsay'
import type { RetiringKeys, RotationStep } from 'hearsay/unstable/admin'
import type { Versioned } from './responses.ts'

/** `GET keys`, `POST keys/install`, `POST keys/use` and `POST keys/remove`. */
export interface KeysResponse extends Versioned, KeyReport {}

/** One line of `POST keys/rotate`. */
export type RotationLine = RotationStep

/** The agent's own keys, in `GET status`. */
export interface OwnKeys {
  /** Key fingerprints, primary key first. Empty without encryption. */
  readonly ring: readonly string[]
  /** Old keys that this agent will remove, or null if there are none. */
  readonly retiring: RetiringKeys | null
}
