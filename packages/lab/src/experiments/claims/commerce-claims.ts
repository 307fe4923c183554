import { at, type LedgerEntry } from './ledger-entry.ts'
import { coverageRun, falseContactsRun } from './runs/tracing-runs.ts'

/** Our assessment of the claims about flash sales and contact tracing in section A8 of the source document. */
export const commerceClaims: readonly LedgerEntry[] = [
  {
    ...at('A8', 990),
    statement: 'Flipkart serves over 50 million concurrent users during a sale.',
    method: 'public record',
    verdict: 'dubious',
    reason:
      'Reports count visits over a whole event of several days. The peak concurrency reported for earlier years is below two million.',
    provenance: 'memory',
  },
  {
    ...at('A8', 1056),
    statement: "Most legitimate purchase attempts in Flipkart's sale succeed.",
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'No source is given, and only the operator could measure it.',
    provenance: 'unsourced',
  },
  {
    ...at('A8', 1057),
    statement: 'In Flipkart’s sale of 2023, 99.7% of the nodes started within 100 ms of the target time.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'No source is given, but the study reaches the figure by gossiping an absolute time and estimating clock offsets. The sample countdown alone does not, because it adds the latency and up to 100 ms of polling.',
    provenance: 'pilot',
    study: { name: 'flash-sale', claim: 'start-together' },
  },
  {
    ...at('A8', 1058),
    statement: 'Distributing the stock keeps overselling below 0.1%.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      "With escrowed rights nothing is oversold. The document’s own code oversells whenever its forecast ratios add up to more than 1. Flipkart's actual rate is unknown.",
    provenance: 'guarantee',
    study: { name: 'flash-sale', claim: 'never-oversold' },
  },
  {
    ...at('A8', 1061),
    statement: 'The sale keeps working when 15% of the nodes fail.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'The other nodes keep selling. The document does not say what happens to the stock of the failed ones: with fixed quotas it stays unsold, and a Stock recovers most of it.',
    provenance: 'pilot',
    study: { name: 'flash-sale', claim: 'unsold-after-failures' },
  },
  {
    ...at('A8', 1064),
    statement: "Gossip greatly reduced the cost of Flipkart's coordination infrastructure.",
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'No source is given, and only the operator could measure it.',
    provenance: 'unsourced',
  },
  {
    ...at('A8', 1072),
    statement: 'Aarogya Setu had over 230 million users.',
    method: 'public record',
    verdict: 'plausible',
    reason: 'It is close to the 215 to 220 million registrations that we recall.',
    provenance: 'memory',
  },
  {
    ...at('A8', 1140),
    statement: 'Aarogya Setu had tens of millions of daily users.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'No source is given, and only the operator could measure it.',
    provenance: 'unsourced',
  },
  {
    ...at('A8', 1141),
    statement: 'Aarogya Setu processed billions of contacts.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'No source is given, and only the operator could measure it.',
    provenance: 'unsourced',
  },
  {
    ...at('A8', 1142),
    statement: 'No leak of personal data from Aarogya Setu was reported.',
    method: 'public record',
    verdict: 'wrong',
    reason: 'In April 2020, the government disclosed that the app had leaked the precise locations of users to Google.',
    provenance: 'source',
    sources: ['https://www.medianama.com/2020/04/223-aarogya-setu-vulnerability-google/'],
  },
  {
    ...at('A8', 1145),
    statement: 'Aarogya Setu covered 85% of the urban and 60% of the rural population.',
    method: 'formula',
    verdict: 'dubious',
    reason:
      'The document does not define coverage. If it means users, it would take about 950 million, four times as many as the document reports.',
    provenance: 'formula',
    run: coverageRun,
  },
  {
    ...at('A8', 1146),
    statement: 'Aarogya Setu alerted high-risk contacts within a few hours.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'No source is given. Without internet, the delay depends on when people next meet, which the study measures.',
    provenance: 'unsourced',
    study: { name: 'contact-tracing', claim: 'alerts-within-hours' },
  },
  {
    ...at('A8', 1147),
    statement: 'Fewer than 5% of the high-risk classifications were false.',
    method: 'simulation',
    verdict: 'dubious',
    reason:
      'Signal strength is a poor measure of distance. In a simple model with mild noise, the rate is several times as high even if half of the close contacts are missed.',
    provenance: 'pilot',
    run: falseContactsRun,
  },
  {
    ...at('A8', 1148),
    statement: 'The app used less than 3% of the battery per day.',
    method: 'not checkable',
    verdict: 'plausible',
    reason: 'No source is given, but Bluetooth Low Energy scans every few minutes take little power.',
    provenance: 'memory',
  },
  {
    ...at('A8', 1151),
    statement: 'Aarogya Setu added noise for differential privacy.',
    method: 'public record',
    verdict: 'dubious',
    reason:
      'The published Android code does not mention differential privacy, but we have not seen the server’s code. The contact-tracing study shows such a mechanism.',
    provenance: 'source',
    sources: ['https://github.com/nic-delhi/AarogyaSetu_Android'],
  },
  {
    ...at('A8', 1152),
    statement: 'Aarogya Setu changed its identifiers every 15 minutes.',
    method: 'public record',
    verdict: 'wrong',
    reason:
      'It broadcast one static device id per user. Rotation every 10 to 20 minutes is a feature of DP-3T and of Exposure Notification.',
    provenance: 'source',
    sources: [
      'https://sflc.in/our-analysis-aarogya-setus-updatedprivacy-policy',
      'https://github.com/nic-delhi/AarogyaSetu_Android/blob/b81f31a4a1e1/app/src/main/java/nic/goi/aarogyasetu/GattServer.java',
    ],
  },
  {
    ...at('A8', 1153),
    statement: 'Aarogya Setu had no central database of locations.',
    method: 'public record',
    verdict: 'wrong',
    reason:
      'The app recorded the GPS location every 15 minutes, and uploaded it to a central server for users who were at risk or tested positive.',
    provenance: 'source',
    sources: [
      'https://inc42.com/buzz/indias-aarogya-setu-app-gets-more-secure-with-updated-privacy-policies/amp',
      'https://github.com/nic-delhi/AarogyaSetu_Android/blob/b81f31a4a1e1/app/src/main/java/nic/goi/aarogyasetu/utility/UploadDataUtil.kt',
    ],
  },
]
