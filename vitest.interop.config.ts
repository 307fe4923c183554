import { defineConfig, type ViteUserConfig } from 'vitest/config'
import { INTEROP, LEFT_TO_NIGHTLY, project, SlowestFirst } from './vitest.config.ts'

/**
 * The checks that keep both cores busy by themselves, and hold their processes to real deadlines. Beside other tests, too
 * little of the CPU is left for those processes.
 */
const UNDER_LOAD = ['test/verify/interop/{chaos,hostile-clients,incidents,partial-partition,sessions,two-servers}.ts']
/** The checks that forbid any suspicion. They mostly wait, but a busy machine can delay an ack for a whole second. */
const IDLE = ['test/verify/interop/{tls,alertmanager,serf-cluster}.ts']

/** The tests against real peers, network namespaces and the packed packages. */
const config: ViteUserConfig = defineConfig({
  test: {
    projects: [
      { name: 'interop', include: INTEROP, exclude: [...LEFT_TO_NIGHTLY, ...UNDER_LOAD, ...IDLE], maxWorkers: 3 },
      { name: 'idle', include: IDLE, maxWorkers: 2 },
      { name: 'alone', include: UNDER_LOAD, maxWorkers: 1 },
    ].map((test, groupOrder) => project({ ...test, isolate: true, sequence: { groupOrder } })),
    sequence: { sequencer: SlowestFirst },
  },
})

export default config
