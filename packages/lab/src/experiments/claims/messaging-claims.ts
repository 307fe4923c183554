import { at, type LedgerEntry } from './ledger-entry.ts'

/** The statements about WhatsApp (section A8 of the source document), with their assessments. */
export const messagingClaims: readonly LedgerEntry[] = [
  {
    ...at('A8', 732),
    statement: 'WhatsApp has more than 500 million users in India.',
    method: 'public record',
    verdict: 'right',
    reason: 'Published estimates are of that order.',
    provenance: 'memory',
  },
  {
    ...at('A8', 737),
    statement: 'More than 530 million people in India use WhatsApp every day.',
    method: 'public record',
    verdict: 'dubious',
    reason: 'The published estimate of that size counts monthly users.',
    provenance: 'memory',
  },
  {
    ...at('A8', 738),
    statement: 'India sends more than 60 billion WhatsApp messages a day.',
    method: 'public record',
    verdict: 'dubious',
    reason: 'The figure for the whole world was 100 billion in 2020, when India had about a quarter of the users.',
    provenance: 'memory',
  },
  {
    ...at('A8', 739),
    statement: 'Peak traffic during festivals is 10 billion messages.',
    method: 'public record',
    verdict: 'plausible',
    reason:
      'The document gives no period. The order of magnitude fits the busiest hours: WhatsApp reported over 20 billion messages in India for the whole of 31 December 2019.',
    provenance: 'source',
    sources: [
      'https://www.thehindu.com/sci-tech/technology/internet/whatsapp-users-in-india-sent-20-billion-messages-on-new-year-s-eve/article30468619.ece',
    ],
  },
  {
    ...at('A8', 740),
    statement: 'Rural users on 2G or 3G make up 60%, and urban users on 4G or 5G the rest.',
    method: 'public record',
    verdict: 'dubious',
    reason: 'It equates where people live with their network. Most rural data subscribers were on 4G by 2023.',
    provenance: 'memory',
  },
  {
    ...at('A8', 741),
    statement: 'India has 22 official languages.',
    method: 'public record',
    verdict: 'right',
    reason: 'The Eighth Schedule of the constitution lists 22 languages.',
    provenance: 'source',
  },
  {
    ...at('A8', 751),
    statement: 'Six edge servers have the listed capacities and latencies, and three zones the listed coverage.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'The values are made up for a code sample. The messaging study uses some of them, as assumptions only.',
    provenance: 'unsourced',
  },
  {
    ...at('A8', 784),
    statement:
      'To reach a rural phone, servers store the message, retry five times, and then pass it to neighboring servers.',
    method: 'formula',
    verdict: 'plausible',
    reason:
      'It works if the stored message is delivered when the phone returns, which the sample does not show. The document does not say that the retries alone are enough: in the messaging study, an outage often spans all five.',
    provenance: 'pilot',
  },
  {
    ...at('A8', 798),
    statement: 'The factor by which traffic rose at Diwali.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'The document gives neither a source nor a period. A short spike can be many times the usual rate even if the day’s total is not.',
    provenance: 'unsourced',
  },
  {
    ...at('A8', 800),
    statement: 'Nearly all messages were delivered during the festival, and at the first attempt.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'No source is given, and the document does not say whether phones that are offline count. In the study, they keep the share far lower.',
    provenance: 'unsourced',
    study: { name: 'messaging', claim: 'first-attempt-share' },
  },
  {
    ...at('A8', 821),
    statement: 'Messages arrived within seconds during the peak.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'No source is given. In the study, the outages of the phones’ links decide the delivery time.',
    provenance: 'unsourced',
    study: { name: 'messaging', claim: 'within-2-s-share' },
  },
  {
    ...at('A8', 823),
    statement: 'The infrastructure cost much less than with traditional scaling.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'The document gives neither a source nor the alternative that it compares with.',
    provenance: 'unsourced',
  },
]
