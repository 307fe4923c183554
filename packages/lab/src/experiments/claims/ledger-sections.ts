/** The sections of the research notes that the ledger covers, with their topics. */
export const ledgerSections = {
  A1: 'history and theory',
  A2: 'Cassandra',
  A3: 'Consul',
  A9: 'SWIM',
} as const

/** A section of the research notes. */
export type LedgerSection = keyof typeof ledgerSections
