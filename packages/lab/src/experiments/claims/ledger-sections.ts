/** The topic of each section of the source document. Lists only the sections that the ledger covers. */
export const ledgerSections = {
  A1: 'history and theory',
  A2: 'Cassandra',
  A3: 'Consul',
  A4: 'Bitcoin and Lightning',
  A5: 'S3 and databases',
  A6: 'Ringpop',
  A7: 'Ethereum',
  A8: 'Indian services',
  A9: 'SWIM, caches and partitions',
} as const

/** A section of the source document. */
export type LedgerSection = keyof typeof ledgerSections
