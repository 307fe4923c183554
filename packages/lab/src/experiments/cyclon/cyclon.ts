import { deriveSeed } from 'hearsay-common'
import type { CyclonOptions } from '../../protocols/cyclon/options.ts'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { yieldToEventLoop } from '../measure.ts'
import { toUndirected, clustering, deadShare, inDegrees, meanPath } from '../overlay/graph.ts'
import { growAndSettle } from '../overlay/grow-and-settle.ts'
import { standardDeviation, shareNearMean } from '../overlay/moments.ts'
import { CYCLE_MS, type CyclonNode, cyclonFactory } from '../overlay/overlay-nodes.ts'
import { OverlayRun } from '../overlay/overlay-run.ts'

const NODES = 10_000
const MIN_NODES = 400
/** The number of source nodes sampled for shortest paths. */
const PATH_SOURCES = 100
const SMALL: Partial<CyclonOptions> = { viewSize: 20, shuffleSize: 8 }
const VIEW = 20

const DEAD_LINKS_NOTE =
  'links to dead nodes keep being shuffled into vacated slots; with a view of 35, the HyParView paper itself reports 72 cycles for Cyclon to heal'

/** Measures how close Cyclon's overlay is to a random graph, and how quickly it drops dead nodes. */
export const cyclon: Experiment = {
  id: 'cyclon',
  title: 'Cyclon: in-degrees are nearly uniform, and dead nodes are dropped',
  source:
    'Voulgaris, Gavidia, van Steen, "CYCLON: Inexpensive Membership Management for Unstructured P2P Overlays", J. Network and Systems Management 13, 2005; Jelasity et al., "Gossip-based Peer Sampling", ACM TOCS 25(3), 2007',
  seconds: 30,
  parameters: { nodes: NODES, view: VIEW, 'peers per shuffle': 8, settling: '50 cycles' },
  scalesNetwork: true,
  claims: claims(),
  run: measure,
}

function claims(): readonly Claim[] {
  return [
    {
      id: 'in-degree',
      text: 'The in-degree varies far less than in a random graph, where its standard deviation would be 4.47',
      measure: 'in-degree, s.d.',
      published: 1.48,
      provenance: 'pilot',
      band: { min: 1.3, max: 1.7 },
    },
    {
      id: 'clustering',
      text: 'Clustering coefficient relative to a random graph of the same size',
      measure: 'clustering over random',
      unit: '×',
      provenance: 'pilot',
      band: { max: 1.15 },
    },
    {
      id: 'path',
      text: 'Mean shortest path length along directed links',
      measure: 'path, directed',
      published: 3.39,
      unit: 'hops',
      provenance: 'pilot',
      band: { min: 3.34, max: 3.44 },
    },
    {
      id: 'dead',
      text: 'After half of the nodes crash, no dead links remain after as many cycles as the view has slots',
      measure: 'cycles until no link is dead',
      unit: 'cycles',
      provenance: 'pilot',
      band: { max: VIEW },
      informative: DEAD_LINKS_NOTE,
    },
    {
      id: 'dead-links-after-double-cycles',
      text: 'No dead links remain after twice as many cycles',
      measure: 'cycles until no link is dead',
      unit: 'cycles',
      provenance: 'pilot',
      band: { max: 2 * VIEW },
    },
    {
      id: 'near-mean',
      text: 'Four fifths of the nodes have an in-degree within 5 % of the mean',
      measure: 'in-degree within 5 %',
      published: 80,
      unit: '%',
      provenance: 'memory',
      band: { min: 65, max: 90 },
    },
  ]
}

async function measure(context: RunContext): Promise<Measurements> {
  const nodes = Math.max(MIN_NODES, Math.round(NODES * context.scale))
  const shuffling = { overlay: SMALL, hasCycles: true }
  const run = await growAndSettle(
    new OverlayRun(deriveSeed(context.seed, 1), cyclonFactory(shuffling)),
    nodes,
    context.signal,
  )
  context.progress(0.6)
  const graph = graphMetrics(run)
  const cycles = await cyclesUntilNoDeadLinks(run, context)
  context.progress(1)
  return { ...graph, 'cycles until no link is dead': { value: cycles } }
}

function graphMetrics(run: OverlayRun<CyclonNode>): Record<string, Measurement> {
  const { links } = run
  const undirected = toUndirected(links)
  const degrees = inDegrees(links)
  const meanDegree = [...undirected.values()].reduce((sum, peers) => sum + peers.length, 0) / undirected.size
  return {
    'in-degree, s.d.': { value: standardDeviation(degrees) },
    'in-degree within 5 %': { value: 100 * shareNearMean(degrees, 0.05) },
    'clustering over random': { value: clustering(undirected) / (meanDegree / (undirected.size - 1)) },
    'path, directed': { value: meanPath(links, PATH_SOURCES, () => run.sim.workload.next()), n: PATH_SOURCES },
  }
}

async function cyclesUntilNoDeadLinks(run: OverlayRun<CyclonNode>, { signal }: RunContext): Promise<number> {
  run.crash(Math.round(run.live.length / 2))
  for (let cycle = 1; cycle <= MAX_CYCLES; cycle++) {
    await yieldToEventLoop(signal)
    run.sim.run(CYCLE_MS)
    if (deadShare(run.links) === 0) return cycle
  }
  return MAX_CYCLES
}

/** The number of cycles after which the measurement gives up. */
const MAX_CYCLES = 100
