import { at, type LedgerEntry } from './ledger-entry.ts'

const name = 'ethereum'

/** The assessed statements from section A7 of the source document: Ethereum. */
export const ethereumClaims: readonly LedgerEntry[] = [
  {
    ...at('A7', 644),
    statement: 'Ethereum has more than 500,000 nodes.',
    method: 'public record',
    verdict: 'wrong',
    reason:
      'The network is estimated at about 12,000 beacon nodes. The figure fits validators, many of which share a node.',
    provenance: 'source',
    sources: [
      'https://ethresear.ch/t/estimating-validator-decentralization-using-p2p-data/19920',
      'https://blockworks.co/news/ethereum-to-reach-500000-validators',
    ],
  },
  {
    ...at('A7', 648),
    statement: 'Ethereum produces a block about every 15 s.',
    method: 'public record',
    verdict: 'right',
    reason: 'Right under proof of work, with 13 to 15 s. Since September 2022, there is one slot every 12 s.',
    provenance: 'memory',
  },
  {
    ...at('A7', 665),
    statement:
      'In the simplified sample, a node sends a new block to 8 peers with a high reputation and to 12 random peers.',
    method: 'public record',
    verdict: 'dubious',
    reason:
      'Sending the block to only some peers is right, but devp2p does not choose them by reputation. A node usually sent the block to the square root of the number of its peers, and announced the hash to the others.',
    provenance: 'source',
    sources: ['https://github.com/ethereum/devp2p/blob/51dc101fddd52b5d90e59a2d695a92e4d600cfaf/caps/eth.md'],
  },
  {
    ...at('A7', 711),
    statement: 'Faster propagation reduced the uncle rate from 15% to under 2%.',
    method: 'simulation',
    verdict: 'dubious',
    reason:
      'With 13 s between blocks, 2% needs a mean delay of 0.26 s. In the study, header-first propagation falls far short of that reduction. As recalled, the real rate was about 7% in 2015 and 5% from 2020 until proof of stake abolished uncles.',
    provenance: 'pilot',
    study: { name, claim: 'fork-rate-reduction' },
  },
  {
    ...at('A7', 712),
    statement: '95% of the nodes receive a block within 3 s.',
    method: 'simulation',
    verdict: 'plausible',
    reason:
      'The study’s small worldwide network needs about a second, and the delay grows with the logarithm of the size.',
    provenance: 'pilot',
    experiment: 'gossipsub-simsub',
    study: { name, claim: 'header-first-p95-s' },
  },
  {
    ...at('A7', 713),
    statement: 'Header-first propagation reduced Ethereum’s bandwidth by 60%.',
    method: 'simulation',
    verdict: 'dubious',
    reason:
      'Ethereum does not send headers first, and the document’s code sends the whole block anyway, which saves nothing. Fetching each body once, as the study does, saves about 90% of that code’s bytes.',
    provenance: 'pilot',
    study: { name, claim: 'bytes-saved-share' },
  },
  {
    ...at('A7', 721),
    statement: 'More than 400,000 validators produce attestations, in slots of 12 s.',
    method: 'formula',
    verdict: 'plausible',
    reason:
      'It is true of the validators as a group. Each one attests once per epoch of 32 slots, so 400,000 validators make 12,500 attestations per slot.',
    provenance: 'formula',
  },
  {
    ...at('A7', 723),
    statement: '99.8% of the attestations reach all validators within 4 s.',
    method: 'simulation',
    verdict: 'plausible',
    reason: 'Plausible for the subscribers of an attestation’s subnet. Other nodes receive only aggregates, by design.',
    provenance: 'pilot',
    study: { name, claim: 'votes-in-4-s-share' },
  },
  {
    ...at('A7', 2001),
    statement: 'An NFT launch delayed the propagation of blocks by several seconds.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'The document names neither the launch nor a measurement.',
    provenance: 'unsourced',
  },
  {
    ...at('A7', 2002),
    statement: 'Ethereum responded to that congestion with an emergency upgrade of its gossip protocol.',
    method: 'public record',
    verdict: 'dubious',
    reason: 'The document does not name the upgrade, and we know of no such emergency upgrade in 2022.',
    provenance: 'memory',
  },
  {
    ...at('A7', 2003),
    statement: 'That upgrade improved the propagation of blocks under congestion by a given share.',
    method: 'not checkable',
    verdict: 'unverifiable',
    reason: 'No source is given, and no such upgrade is known.',
    provenance: 'unsourced',
  },
]
