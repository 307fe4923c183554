import { at, type LedgerCheck, type LedgerEntry } from './ledger-entry.ts'
import { exactly } from './runs/figures.ts'

const DAILY_BILLIONS = 60
const FESTIVAL_BILLIONS = 10

/**
 * Checks whether a festival day has at least `factor` times the usual message volume, using the figures in the research
 * notes.
 */
function festivalRun(factor: number): LedgerCheck {
  return {
    description: 'the festival volume that follows from the ordinary daily volume, beside the stated one',
    run: () => ({
      figures: {
        'required, billion messages': exactly(factor * DAILY_BILLIONS),
        'stated, billion messages': exactly(FESTIVAL_BILLIONS),
      },
      verdict: FESTIVAL_BILLIONS >= factor * DAILY_BILLIONS ? 'right' : 'wrong',
    }),
  }
}

/** The statements about WhatsApp (section A8 of the research notes), with their assessments. */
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
    reason: 'The published estimate of that size counts monthly users, and it exceeds the total that the notes give.',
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
    statement: 'Traffic peaks at 10 billion messages during festivals.',
    method: 'formula',
    verdict: 'wrong',
    reason: 'That is a sixth of what the previous line gives for an ordinary day.',
    provenance: 'formula',
    run: festivalRun(1),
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
    statement: 'Five attempts per server are enough to deliver to a rural phone.',
    method: 'simulation',
    verdict: 'wrong',
    reason:
      'At the notes’ rural coverage of 35%, five independent attempts reach 88%. Outages last longer than the gap between attempts, so the study reaches fewer. A message must be kept until the phone returns.',
    provenance: 'formula',
    study: { name: 'messaging', claim: 'five-attempts-share' },
  },
  {
    ...at('A8', 798),
    statement: 'Traffic at Diwali 2023 was 15 times the ordinary volume.',
    method: 'formula',
    verdict: 'wrong',
    reason:
      'It contradicts the notes’ other figures: that would be 900 billion messages a day, and they give 10 billion.',
    provenance: 'formula',
    run: festivalRun(15),
  },
  {
    ...at('A8', 800),
    statement: 'Nearly all messages were delivered during the festival, and at the first attempt.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'No source is given. Even with five independent attempts, the figure needs phones that are online 69% of the time, and the notes assume 35% for rural ones.',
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
    reason: 'The notes give neither a source nor the alternative that they compare with.',
    provenance: 'unsourced',
  },
]
