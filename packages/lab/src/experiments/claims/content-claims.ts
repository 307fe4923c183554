import { at, type LedgerCheck, type LedgerEntry } from './ledger-entry.ts'

/** The vertical video resolutions from the example at line 928 of the source document. */
const QUALITY_LEVELS = [240, 480, 720, 1080, 1440, 2160]

const qualityLevelsRun: LedgerCheck = {
  description: 'Counts the quality levels in the document’s sample code.',
  run: () => ({
    figures: { listed: { value: QUALITY_LEVELS.length }, claimed: { value: 6 } },
    verdict: QUALITY_LEVELS.length === 6 ? 'right' : 'wrong',
  }),
}

/** The statements about ShareChat and Hotstar from section A8 of the source document, each with its assessment. */
export const contentClaims: readonly LedgerEntry[] = [
  {
    ...at('A8', 831),
    statement: 'ShareChat distributes content in 15 or more Indian languages.',
    method: 'public record',
    verdict: 'plausible',
    reason: 'The company has advertised 15 languages. The sample code lists 11 as an illustration.',
    provenance: 'memory',
  },
  {
    ...at('A8', 902),
    statement: 'ShareChat has more than 180 million daily users.',
    method: 'public record',
    verdict: 'dubious',
    reason: 'A company profile gives that number for monthly users in 2022. We found no figure for daily users.',
    provenance: 'source',
    sources: ['https://teardowns.sandhill.io/p/sharechat'],
  },
  {
    ...at('A8', 903),
    statement: 'ShareChat receives a stated number of new items of content per day.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'The document gives no source.',
    provenance: 'unsourced',
  },
  {
    ...at('A8', 905),
    statement: 'ShareChat serves all 36 states and union territories.',
    method: 'public record',
    verdict: 'plausible',
    reason:
      'India has 28 states and 8 union territories, and the app is offered nationwide. We know of no figures by state.',
    provenance: 'memory',
  },
  {
    ...at('A8', 908),
    statement: 'Gossip gives ShareChat a stated regional relevance, speed, cultural accuracy and bandwidth saving.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'The document gives no source. In a model, weighting peers by language saves little by itself. A saving of the claimed order also requires that servers forward only the content in their own language.',
    provenance: 'unsourced',
    study: { name: 'regional-content', claim: 'bandwidth' },
  },
  {
    ...at('A8', 915),
    statement: 'Hotstar has more than 300 million users in India.',
    method: 'public record',
    verdict: 'plausible',
    reason: 'That order of magnitude was reported for monthly users, not for subscribers.',
    provenance: 'memory',
  },
  {
    ...at('A8', 920),
    statement: 'Hotstar had 59 million concurrent viewers during the 2023 Cricket World Cup.',
    method: 'public record',
    verdict: 'right',
    reason: 'The company reported that peak for the final on 19 November 2023.',
    provenance: 'source',
  },
  {
    ...at('A8', 921),
    statement: 'The streaming scheme has six quality levels, from 240p to 4K.',
    method: 'formula',
    verdict: 'right',
    reason: 'The sample has six levels. Whether the real service uses the same ones is not known.',
    provenance: 'formula',
    run: qualityLevelsRun,
  },
  {
    ...at('A8', 922),
    statement: 'Hotstar’s viewers are in a stated number of cities and towns.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'The document gives no source.',
    provenance: 'unsourced',
  },
  {
    ...at('A8', 934),
    statement:
      'The sample derives a viewer’s best quality from the mean bandwidth and latency of up to 20 nearby viewers.',
    method: 'simulation',
    verdict: 'dubious',
    reason:
      'The viewer’s own link is not an input. The document leaves the calculation open; with the highest level that the mean allows, viewers with a weak signal stall, and a viewer that decides alone rebuffers less.',
    provenance: 'pilot',
    study: { name: 'live-streaming', claim: 'mean-is-optimal' },
  },
  {
    ...at('A8', 974),
    statement: 'Hotstar served 25 million concurrent streams of the 2024 Indian Premier League.',
    method: 'public record',
    verdict: 'wrong',
    reason: 'JioCinema, not Hotstar, streamed the 2024 season in India.',
    provenance: 'source',
    sources: [
      'https://www.afaqs.com/news/media/viacom18-set-to-merge-voot-and-jiocinema',
      'https://thesportsrush.com/cricket-news-ipl-2024-auction-live-telecast-channel-and-ott-platform',
    ],
  },
  {
    ...at('A8', 975),
    statement:
      'Gossip gives Hotstar a stated share of optimal quality, rebuffering rate, availability, convergence time, bandwidth saving and rating.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason:
      'The document gives no source. In a model, reports reach a cell within the claimed time if rounds are short, but they do not reduce rebuffering.',
    provenance: 'unsourced',
    study: { name: 'live-streaming', claim: 'propagation' },
  },
]
