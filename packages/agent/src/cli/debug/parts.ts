import type { AgentClient } from '../agent-client.ts'

/** A file of a bundle: its name, and what goes into it. */
export interface BundlePart {
  readonly file: string
  read(): Promise<unknown>
}

/** Besides that of the agent itself. */
const VIEWPOINTS = 3

/** Everything that helps to find out what happened. */
export async function bundleParts(client: AgentClient): Promise<readonly BundlePart[]> {
  const compared = await client.views().then(
    (answer) => answer.compared,
    () => [],
  )
  const { name } = await client.info()
  const others = compared.filter((other) => other !== name).slice(0, VIEWPOINTS)
  return [
    { file: 'info.json', read: () => client.info() },
    { file: 'status.json', read: () => client.status() },
    { file: 'members.json', read: () => client.members() },
    ...others.map((of, i) => ({ file: `view-${i + 1}.json`, read: () => client.view(of) })),
    { file: 'differing-views.json', read: () => client.views() },
    { file: 'doctor.json', read: () => client.doctor() },
    { file: 'stats.json', read: () => client.stats() },
    { file: 'probes.json', read: () => client.probes() },
    { file: 'settings-and-process.json', read: () => client.debug() },
  ]
}
