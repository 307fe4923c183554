import { aggregation } from './aggregation/aggregation.ts'
import { antiEntropy } from './anti-entropy/anti-entropy.ts'
import { consistentHashing } from './consistent-hashing/consistent-hashing.ts'
import { coordinates } from './coordinates/coordinates.ts'
import { cyclon } from './cyclon/cyclon.ts'
import { bitcoinExperiments } from './bitcoin/index.ts'
import { endpointGossip } from './endpoint-gossip/endpoint-gossip.ts'
import { corruptedState } from './corruption/corrupted-state.ts'
import { deathCertificates } from './death-certificates/death-certificates.ts'
import type { Experiment } from './experiment.ts'
import { flapping } from './flapping/flapping.ts'
import { hyParView } from './hyparview/hyparview.ts'
import { gossipSubExperiments } from './gossipsub/index.ts'
import { lifeguardCpu } from './lifeguard/lifeguard-cpu.ts'
import { lifeguard } from './lifeguard/lifeguard.ts'
import { maelstrom } from './maelstrom/maelstrom.ts'
import { phiExperiments } from './phi/index.ts'
import { plumtree } from './plumtree/plumtree.ts'
import { rapidConflicts } from './rapid-conflicts/rapid-conflicts.ts'
import { reconcileExperiments } from './reconcile/index.ts'
import { scuttlebutt } from './scuttlebutt/scuttlebutt.ts'
import { demersLayer } from './rumor/demers-layer.ts'
import { fewestTransmissions } from './rumor/fewest-transmissions.ts'
import { infectAndDieLayer } from './rumor/infect-and-die-layer.ts'
import { medianCounterLayer } from './rumor/median-counter-layer.ts'
import { roundsLayer } from './rumor/rounds-layer.ts'
import { spatialLayer } from './rumor/spatial-layer.ts'
import { demersRumor } from './spreading/demers-rumor.ts'
import { infectAndDie } from './spreading/infect-and-die.ts'
import { medianCounter } from './spreading/median-counter.ts'
import { pullSurvival } from './spreading/pull-survival.ts'
import { sirModel } from './spreading/sir-model.ts'
import { spreadingRounds } from './spreading/spreading-rounds.ts'
import { swim } from './swim/swim.ts'

export type { Experiment } from './experiment.ts'
export type { EvaluatedClaim, Verdict } from './evaluate-claims.ts'
export {
  type ExperimentResult,
  type ExperimentRun,
  type FinishedExperiment,
  allPassed,
  claimsOf,
  type RunProgress,
  runExperiments,
} from './run.ts'

/** All experiments, in the order in which they are listed and run. */
export const experiments: readonly Experiment[] = [
  demersRumor,
  spreadingRounds,
  medianCounter,
  infectAndDie,
  pullSurvival,
  sirModel,
  demersLayer,
  spatialLayer,
  roundsLayer,
  medianCounterLayer,
  infectAndDieLayer,
  fewestTransmissions,
  swim,
  lifeguard,
  lifeguardCpu,
  flapping,
  ...phiExperiments,
  rapidConflicts,
  hyParView,
  plumtree,
  cyclon,
  scuttlebutt,
  aggregation,
  coordinates,
  endpointGossip,
  ...reconcileExperiments,
  antiEntropy,
  deathCertificates,
  corruptedState,
  consistentHashing,
  maelstrom,
  ...bitcoinExperiments,
  ...gossipSubExperiments,
]
