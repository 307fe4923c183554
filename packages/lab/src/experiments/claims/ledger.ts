import { cassandraClaims } from './cassandra-claims.ts'
import { consulClaims } from './consul-claims.ts'
import type { LedgerEntry } from './ledger-entry.ts'
import { swimClaims } from './swim-claims.ts'
import { theoryClaims } from './theory-claims.ts'

/**
 * An assessment of each statement in the research notes on gossip protocols from which this project started. The notes
 * cite no sources, so each statement is checked here.
 */
export const ledger: readonly LedgerEntry[] = [...theoryClaims, ...cassandraClaims, ...consulClaims, ...swimClaims]
