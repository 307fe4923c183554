import { bitcoinClaims } from './bitcoin-claims.ts'
import { byzantineClaims } from './byzantine-claims.ts'
import { cacheClaims } from './cache-claims.ts'
import { cassandraClaims } from './cassandra-claims.ts'
import { commerceClaims } from './commerce-claims.ts'
import { consulClaims } from './consul-claims.ts'
import { contentClaims } from './content-claims.ts'
import { ethereumClaims } from './ethereum-claims.ts'
import { messagingClaims } from './messaging-claims.ts'
import { partitionClaims } from './partition-claims.ts'
import { ringpopClaims } from './ringpop-claims.ts'
import { storageClaims } from './storage-claims.ts'
import { swimClaims } from './swim-claims.ts'
import { theoryClaims } from './theory-claims.ts'
import type { LedgerEntry } from './ledger-entry.ts'

/**
 * The assessment of each statement in the source document. That document is an overview of gossip protocols and the
 * systems that use them, from which hearsay started. It cites no sources, and is not distributed with hearsay.
 */
export const ledger: readonly LedgerEntry[] = [
  ...theoryClaims,
  ...cassandraClaims,
  ...consulClaims,
  ...bitcoinClaims,
  ...storageClaims,
  ...ringpopClaims,
  ...ethereumClaims,
  ...messagingClaims,
  ...contentClaims,
  ...commerceClaims,
  ...swimClaims,
  ...cacheClaims,
  ...partitionClaims,
  ...byzantineClaims,
].toSorted((a, b) => a.section.localeCompare(b.section) || a.line - b.line)
