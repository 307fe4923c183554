import { at, type LedgerEntry } from './ledger-entry.ts'

/** The claims about Byzantine members in section A9 of the research notes, with their assessments. */
export const byzantineClaims: readonly LedgerEntry[] = [
  {
    ...at('A9', 2094),
    statement:
      'When 15% of a blockchain’s nodes sent conflicting data, reputation points identified them in five minutes and cut the impact by 95%.',
    method: 'simulation',
    verdict: 'dubious',
    reason:
      'The notes name no network, and we know of no such event. Their point system never quarantines an attacker whose lies are a small share of its messages: the score rises on average below 17% conflicts, or 9% bad signatures. At higher rates it works, and against frequent forgers it is faster than hearsay. A signed proof of one conflict is enough at any rate.',
    provenance: 'pilot',
    study: { name: 'byzantine', claim: 'points-in-five-minutes' },
  },
]
