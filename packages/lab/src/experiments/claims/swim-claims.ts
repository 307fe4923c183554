import { at, type LedgerEntry } from './ledger-entry.ts'
import { fixedSuspicionRun } from './runs/swim-settings-runs.ts'

/** The assessments of the statements about SWIM in section A9 of the source document. */
export const swimClaims: readonly LedgerEntry[] = [
  {
    ...at('A9', 1184),
    statement: 'A suspicion timeout of 5 seconds with a one-second protocol period suits large deployments.',
    method: 'formula',
    verdict: 'dubious',
    reason:
      'The timeout must grow with log n, or refutations arrive too late: memberlist exceeds 5 s at 18 members and uses 12 s at 1,000. The study swim-at-scale runs these settings as its sketch.',
    provenance: 'formula',
    experiment: 'swim',
    run: fixedSuspicionRun,
  },
  {
    ...at('A9', 1296),
    statement:
      'Netflix runs SWIM on more than 2,500 nodes, with a period of 500 ms, a suspicion multiplier of 3 and messages of 4,096 bytes.',
    method: 'simulation',
    verdict: 'dubious',
    reason:
      'We know of no such deployment: Netflix’s published membership system is Eureka. The settings can be read in several ways. If a suspicion lasts only three periods, a node that pauses for a few seconds is declared dead. A datagram of that size is fragmented.',
    provenance: 'memory',
    study: { name: 'swim-at-scale', claim: 'three-periods' },
  },
  {
    ...at('A9', 1315),
    statement: 'That deployment detects a failed node within 15 seconds on average.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'It holds if the settings are read as memberlist would: the multiplier sets the timeout of a confirmed suspicion, and 60 seconds is the limit for an unconfirmed one. With a fixed timeout of 60 seconds, it would not.',
    provenance: 'pilot',
    study: { name: 'swim-at-scale', claim: 'fifteen-seconds' },
  },
  {
    ...at('A9', 1316),
    statement: 'The false positive rate in normal operation.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'No source or unit is given. In the model, false positives depend on how long nodes pause.',
    provenance: 'source',
    study: { name: 'swim-at-scale', claim: 'defaults-tolerate-pauses' },
  },
  {
    ...at('A9', 1317),
    statement: 'SWIM uses 0.05 % of a cluster’s bandwidth.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'The figure has no source and cannot be confirmed. It is possible: probes and push/pull exchanges stay far below that share of a 1 Gbit/s link.',
    provenance: 'pilot',
    study: { name: 'swim-at-scale', claim: 'bandwidth' },
  },
  {
    ...at('A9', 1318),
    statement: 'Load grows linearly with cluster size, up to 5,000 nodes.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'True of the total number of probes, since the load per member is constant (SWIM, section 3). The bytes of push/pull exchanges per member do grow with the cluster.',
    provenance: 'source',
    experiment: 'swim',
    study: { name: 'swim-at-scale', claim: 'linear' },
  },
]
