import { OptionError } from '../../../../hearsay/src/base/option-error.ts'
import { type AccrualOptions, accrualOptions } from '../../../../hearsay/src/protocols/detection/phi/evidence/options.ts'
import { type SwimOptions, swimOptions } from '../../../../hearsay/src/protocols/membership/swim/options.ts'
import { list, object, shown, wholeWithin } from '../../../../hearsay/src/sim/check.ts'
import { checkSchedule, type Fault, type NetworkOptions, Simulation } from '../../../../hearsay/src/sim/index.ts'
import { checkProperties, USUAL_PROPERTIES } from './property.ts'
import { refuseOthers } from './refuse-others.ts'
import type { Scenario, ScenarioEvent } from './scenario.ts'

/** Under Serf's part every member holds a table of all. */
const MAX_NODES = { serf: 5000, swim: 100_000 }
const MAX_DURATION_MS = 86_400_000
const NETWORK_KEYS = [
  'latency',
  'jitterMs',
  'loss',
  'corruption',
  'duplication',
  'reordering',
  'bandwidth',
  'streamTimeoutMs',
  'receiveBuffer',
]
/** Every field of a scenario. */
export const SCENARIO_KEYS: readonly (keyof Scenario)[] = [
  'seed',
  'stack',
  'nodes',
  'durationMs',
  'swim',
  'accrual',
  'network',
  'faults',
  'events',
  'properties',
]
const EVENT_KEYS: readonly (keyof ScenarioEvent)[] = ['at', 'node']

/**
 * Fills in what is not said, and refuses what cannot be.
 * @throws RangeError that begins with the path of the field, or OptionError: see {@link isRefusal}
 */
export function checkScenario(value: unknown): Scenario {
  const given = object(value ?? {}, 'scenario')
  refuseOthers(given, SCENARIO_KEYS)
  const stack = checkStack(given['stack'] ?? 'serf')
  const nodes = checkNodes(given['nodes'] ?? 10, stack)
  const durationMs = wholeWithin(given['durationMs'] ?? 60_000, 1, MAX_DURATION_MS, 'durationMs')
  const scenario: Scenario = {
    seed: wholeWithin(given['seed'] ?? 1, 0, Number.MAX_SAFE_INTEGER, 'seed'),
    stack,
    nodes,
    durationMs,
    swim: checkSwim(given['swim']),
    ...(given['accrual'] !== undefined && { accrual: checkAccrual(given['accrual']) }),
    network: object(given['network'] ?? {}, 'network'),
    faults: checkFaults(given['faults'] ?? [], nodes),
    events: checkEvents(given['events'] ?? [], nodes, durationMs),
    properties: checkProperties(given['properties'] ?? USUAL_PROPERTIES, durationMs),
  }
  assertNetwork(scenario.network)
  if (stack === 'swim') assertSwimAlone(scenario)
  return scenario
}

/** Whether an error says that a scenario cannot be. */
export function isRefusal(error: unknown): error is Error {
  return error instanceof RangeError || error instanceof OptionError
}

function checkStack(value: unknown): Scenario['stack'] {
  if (value === 'serf' || value === 'swim') return value
  throw new RangeError(`stack: ${shown(value)} is no stack; there are serf and swim`)
}

function checkNodes(value: unknown, stack: Scenario['stack']): number {
  const most = MAX_NODES[stack]
  if (stack === 'swim' || !(typeof value === 'number' && value > most)) return wholeWithin(value, 2, most, 'nodes')
  const other = `"stack: swim" takes up to ${MAX_NODES.swim}`
  throw new RangeError(`nodes: ${value} is not a whole number from 2 to ${most}; ${other}`)
}

function assertSwimAlone({ events, accrual }: Scenario): void {
  const field = events.length > 0 ? 'events' : accrual && 'accrual'
  if (field !== undefined) throw new RangeError(`${field}: it needs "stack: serf"; these nodes run SWIM alone`)
}

/** A simulation refuses a network that cannot be, by the field's name. */
function assertNetwork(network: NetworkOptions): void {
  refuseOthers(network, NETWORK_KEYS, 'network')
  void new Simulation({ seed: 1, network }).now
}

function checkSwim(value: unknown): Partial<SwimOptions> {
  const overrides = object(value ?? {}, 'swim') as Partial<SwimOptions>
  swimOptions('lan', overrides)
  return overrides
}

function checkAccrual(value: unknown): AccrualOptions {
  return accrualOptions(object(value, 'accrual'))
}

/** Faults of nodes that are not there do nothing; whoever writes them has made a mistake. */
function checkFaults(value: unknown, nodes: number): readonly Fault[] {
  const faults = checkSchedule(value, 'faults')
  for (const [i, fault] of faults.entries()) {
    for (const [key, given] of Object.entries(fault)) {
      if (!Array.isArray(given)) continue
      const stranger = (given as number[]).flat().find((node) => node >= nodes)
      if (stranger === undefined) continue
      throw new RangeError(`faults[${i}].${key}: there is no node ${String(stranger)}; there are 0 to ${nodes - 1}`)
    }
  }
  return faults
}

/** What is to happen after the end never does; whoever writes it has made a mistake. */
function checkEvents(value: unknown, nodes: number, durationMs: number): ScenarioEvent[] {
  return list(value, 'events').map((entry, i) => {
    const given = object(entry, `events[${i}]`)
    refuseOthers(given, EVENT_KEYS, `events[${i}]`)
    const { at, node } = given
    return {
      at: wholeWithin(at, 0, durationMs, `events[${i}].at`),
      node: wholeWithin(node, 0, nodes - 1, `events[${i}].node`),
    }
  })
}
