import type { InteropAgent } from '../interop-agent.ts'
import type { Stage, Step } from './step.ts'

/** Changes a member's tags and checks that all members of both kinds see the change. */
export const tagsStep: Step = {
  name: 'tags',
  async run(stage) {
    const { serfAgents, hearsayAgents } = stage.cluster
    for (const agent of [serfAgents[0], hearsayAgents[0]] as InteropAgent[]) {
      await change(stage, agent, { role: 'web', größe: '∞', empty: '' })
      await change(stage, agent, { role: 'db', größe: '∞', empty: '' })
    }
    await change(stage, hearsayAgents[0] as InteropAgent, { role: 'db' })
  },
}

async function change(stage: Stage, agent: InteropAgent, tags: Readonly<Record<string, string>>): Promise<void> {
  const { cluster } = stage
  const expected = Object.entries(tags)
  await agent.setTags(tags)
  const ms = await cluster.untilSeen(`tags ${JSON.stringify(tags)}`, cluster.agents, [agent], (view) => {
    const seen = view?.tags ?? {}
    return Object.keys(seen).length === expected.length && expected.every(([key, value]) => seen[key] === value)
  })
  stage.figure(`${agent.kind} has ${expected.length} tags (role=${tags['role']}), seen by all agents`, ms, 'ms')
}
