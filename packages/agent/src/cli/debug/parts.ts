import type { AgentClient } from '../agent-client.ts'

/** A file in the debug archive. */
export interface BundlePart {
  readonly file: string
  read(): Promise<unknown>
}

/** The debug archive includes the membership views of at most this many other members. */
const MAX_VIEWS = 3

/** Returns the files of the debug archive. */
export async function bundleParts(client: AgentClient): Promise<readonly BundlePart[]> {
  const compared = await client.views().then(
    (response) => response.compared,
    () => [],
  )
  const { name } = await client.info()
  const others = compared.filter((other) => other !== name).slice(0, MAX_VIEWS)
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
