import { at, type LedgerEntry } from './ledger-entry.ts'

/** The claims about Byzantine members in section A9 of the source document, with their assessments. */
export const byzantineClaims: readonly LedgerEntry[] = [
  {
    ...at('A9', 2094),
    statement:
      'How soon the lying nodes of a blockchain were identified, and how much their quarantine reduced the impact.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'The document names neither the network nor how often the nodes lied. Its point system works against frequent lies, and is faster than hearsay against frequent forgers. It misses rare lies: a score rises on average below 17% conflicts, or 9% bad signatures.',
    provenance: 'unsourced',
    study: { name: 'byzantine', claim: 'points-in-five-minutes' },
  },
]
