import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { checkRun } from 'hearsay-lab/internal'
import { expect, it } from 'vitest'
import { drawCurves, drawSpread, roundsOf } from './figures.ts'
import { STOPS } from './parts.ts'
import { rumor, runsOf, type Stop } from './stop.ts'

// `npm test -- tour/figures -u` draws the figures again.
const inDocs = (path: string): string => fileURLToPath(new URL(`../../../../../docs/${path}`, import.meta.url))

it('the animation shows a run of the rumor protocol', async () => {
  const rounds = await roundsOf(checkRun(rumor(18, {}, { nodes: 60 })))
  // Each node that had the rumor before a round sends one copy in that round.
  expect(rounds.slice(1).map(({ copies }) => copies.length)).toEqual(
    rounds.slice(0, -1).map(({ informed }) => informed.length),
  )
  await expect(drawSpread(rounds)).toMatchFileSnapshot(inDocs('images/gossip.svg'))
})

it('the chart of push and pull shows the two runs of its stop', async () => {
  const { before, after } = runsOf(STOPS.find(({ id }) => id === 'push-pull') as Stop)
  const chart = drawCurves(await roundsOf(before), await roundsOf(after))
  await expect(chart).toMatchFileSnapshot(inDocs('images/push-pull.svg'))
})

it('each figure of "How hearsay works" links to a stop, by its number and its id', () => {
  const page = readFileSync(inDocs('how-it-works.md'), 'utf8')
  const links = [...page.matchAll(/stop (\d+)\]\(lab\.md "#\/tour\/([\w-]+)"\)/g)]
  expect(links).toHaveLength(page.split('![').length - 1)
  expect(links.map(([, number]) => STOPS[Number(number) - 1]?.id)).toEqual(links.map(([, , id]) => id))
})
