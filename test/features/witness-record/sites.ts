import type { Site } from '../replaced-machines/real-site.ts'
import type { Worker } from '../replaced-machines/real-worker.ts'
import { Pair } from './pair.ts'
import { type RecordService, startKubernetes, startPostgres } from './services.ts'

const SERVICES: Readonly<Record<'Kubernetes' | 'PostgreSQL', () => Promise<RecordService>>> = {
  Kubernetes: startKubernetes,
  PostgreSQL: startPostgres,
}

/** Where the servers keep their data directories. With `memory`, they have none. */
type Storage = 'disk' | 'container' | 'memory'

/** A service, and the clusters that use it one after another. */
interface Plan {
  readonly service: keyof typeof SERVICES
  readonly storages: readonly Storage[]
  /** Whether to count the requests, and to stop the service, before the servers fail. */
  readonly testsService?: true
}

/** The sites, which run at the same time. Together they cover each service with each storage. */
export const SITES: Readonly<Record<SiteName, Plan>> = {
  'kubernetes-outage': { service: 'Kubernetes', storages: ['container'], testsService: true },
  'kubernetes-storages': { service: 'Kubernetes', storages: ['disk', 'memory'] },
  'postgres-outage': { service: 'PostgreSQL', storages: ['disk'], testsService: true },
  'postgres-storages': { service: 'PostgreSQL', storages: ['container', 'memory'] },
}

/** The name of one of the {@link SITES}. */
export type SiteName = `${'kubernetes' | 'postgres'}-${'outage' | 'storages'}`

/** Runs the rows of a site. @param withoutDataDir - The path of the application that has no data directory. */
export async function runSite(site: Site, plan: Plan, withoutDataDir: string): Promise<void> {
  await using service: RecordService = await SERVICES[plan.service]()
  for (const storage of plan.storages) {
    const script = storage === 'memory' ? withoutDataDir : site.scripts.current
    const program = { script, variables: { ...site.variables, ...service.variables } }
    const workers = await site.startCluster(2, storage === 'disk' ? 'disk' : 'container', program)
    const pair = new Pair(site, service, `${plan.service}, ${storage}`, workers as [Worker, Worker])
    if (plan.testsService === true) {
      await pair.countRequests()
      await pair.stopService()
    }
    await pair.loseEither()
    await site.reset()
    await service.deleteRecord()
  }
}
