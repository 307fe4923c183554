import { randomFloat } from 'hearsay-common'
import type { MembershipEvent } from 'hearsay/core'
import type { Simulation } from 'hearsay/unstable'
import { nodeName } from '../../layers/membership.ts'
import { formCluster, msBetween } from './cluster.ts'
import { CLUSTER_PARAMETERS, type ClusterParameter, clusterOptions } from './shared-parameters.ts'
import type { ParameterSpec, Results, SweepTask } from './task.ts'
import { countTraffic } from './traffic.ts'

type Name = ClusterParameter | 'silent' | 'restMs' | 'watchMs'

const PARAMETERS: Readonly<Record<Name, ParameterSpec>> = {
  ...CLUSTER_PARAMETERS,
  silent: {
    default: 0,
    min: 0,
    max: 1,
    integer: true,
    description: '1: the host fails too, so connections time out instead of being refused',
  },
  restMs: { default: 5000, min: 0, max: 3_600_000, description: 'idle time before the crash' },
  watchMs: { default: 20_000, min: 1, max: 3_600_000, description: 'observation time after the crash' },
}

/** Crashes one node, and measures the detection time, false positives and traffic. */
export const swimDetectionTask: SweepTask<Name> = {
  name: 'swim-detection',
  description: 'detection time, false positives and traffic when one node of a simulated cluster crashes',
  parameters: PARAMETERS,
  results: {
    firstMs: 'time from the crash until the first survivor detects it',
    fullMs: 'time from the crash until the last survivor detects it',
    detectedBy: 'survivors that detected the crash',
    falsePositives: 'reports of live members as dead',
    messagesPerNodeSecond: 'datagrams sent and streams opened',
    bytesPerNodeSecond: 'bytes sent, without IP and UDP headers',
  },
  run,
}

function run(parameters: Readonly<Record<Name, number>>, seed: number): Results {
  const options = clusterOptions(parameters, seed)
  const { restMs, watchMs, silent, probeIntervalMs } = parameters
  const { sim } = formCluster(options, restMs)
  // Crash at a random point of the probe interval, because nodes that started together probe in step.
  sim.run(randomFloat(() => sim.workload.next()) * probeIntervalMs)
  const victim = sim.nodes.length - 1
  const detections = watchDetections(sim, nodeName(victim))
  if (silent === 1) sim.nodes[victim]?.pause()
  else sim.nodes[victim]?.crash()
  const traffic = countTraffic(sim)
  sim.run(watchMs)
  const survivors = options.nodes - 1
  const { ms, messages, bytes } = traffic()
  const nodeSeconds = (survivors * ms) / 1000
  return {
    firstMs: detections.detectionTimes[0] ?? null,
    fullMs: detections.detectionTimes[survivors - 1] ?? null,
    detectedBy: detections.detectionTimes.length,
    falsePositives: detections.falsePositives,
    messagesPerNodeSecond: messages / nodeSeconds,
    bytesPerNodeSecond: bytes / nodeSeconds,
  }
}

interface Detections {
  /** How many milliseconds each survivor took to detect the crash. */
  readonly detectionTimes: number[]
  falsePositives: number
}

function watchDetections(sim: Simulation, dead: string): Detections {
  const detections: Detections = { detectionTimes: [], falsePositives: 0 }
  const detectors = new Set<number>()
  const since = sim.now
  sim.onEvent((node, event) => {
    const membershipEvent = event as MembershipEvent
    if (membershipEvent.type !== 'member-gone' || membershipEvent.member.state !== 'dead') return
    if (membershipEvent.member.node !== dead) detections.falsePositives++
    else if (!detectors.has(node.index)) {
      detectors.add(node.index)
      detections.detectionTimes.push(msBetween(since, sim.now))
    }
  })
  return detections
}
