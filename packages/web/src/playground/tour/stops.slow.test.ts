import { readdirSync } from 'node:fs'
import { Playground, type Run } from 'hearsay-lab/internal'
import { expect, it } from 'vitest'
import { STOPS } from './parts.ts'
import { resultOf, runsOf, type Stop } from './stop.ts'

/** The results before and after the change, with `#` for a number, and a condition on the numbers of both. */
type Promised = readonly [before: string, after: string, holds?: (...numbers: Numbers) => boolean]
type Numbers = [number, number, number, number, number, number]

const ALL = 'All 200 nodes had the rumor after # rounds.'
const COST = 'Each node sent # copies on average.'
const DETECTED = 'The crashed node was suspected within # s, and all nodes declared it failed within # s.'
const MISTAKES = 'A running node was wrongly declared failed # times?.'
const NO_MISTAKE = 'No running node was declared failed.'
const TREE = 'All 60 nodes had the message after # ms. That took 59 copies.'
const ZONE = 'Half of its own zone had the rumor after # rounds. All 160 nodes had the rumor after # rounds.'
const SUSPICIONS = 'A running node was wrongly suspected # times.'

const PROMISES: Readonly<Record<string, Promised>> = {
  epidemic: [ALL, 'All 150 running nodes had the rumor after # rounds.', (rounds) => rounds >= Math.log2(200)],
  scale: [ALL, 'All 2,000 nodes had the rumor after # rounds.', (small, large) => large > small && large < 2 * small],
  'push-pull': [ALL, ALL, (push, both) => both < 0.75 * push],
  stopping: [`# of 200 nodes had the rumor at the end. ${COST}`, `${ALL} ${COST}`, (_, few, __, many) => many > few],
  swim: ['No node crashed.', DETECTED, (suspected, failed) => failed > suspected + 2],
  plumtree: ['All 60 nodes had the message after # ms. That took # copies.', TREE, (_, flood) => flood > 3 * 59],
  hyparview: ['# of 30 running nodes had the message at the end.', 'All 30 running nodes had the message after # ms.'],
  cassandra: [
    DETECTED,
    DETECTED,
    (probes, failed, heartbeats, failedSooner) => heartbeats < probes / 3 && failedSooner < failed - 5,
  ],
  consul: [SUSPICIONS, 'No running node was suspected.', (direct) => direct > 10],
  bitcoin: [TREE, 'All 60 nodes had the message after # s. That took # copies.', (ms, s) => 1000 * s > ms],
  lightning: ['9 of 12 nodes had every write at the end.', 'All 12 nodes had every write at the end.'],
  s3: ['All 8 running nodes had every write at the end.', 'All 12 nodes had every write at the end.'],
  uber: [
    'No key moved.',
    '#% of the keys moved. With “hash modulo nodes”, 90% would have moved.',
    (moved) => Math.abs(moved - 10) < 4,
  ],
  ethereum: [
    'Peers shut out 0 of 5 liars, and 0 honest nodes. 35 of 35 honest nodes had the valid message.',
    'Peers shut out 5 of 5 liars, and 0 honest nodes. 35 of 35 honest nodes had the valid message.',
  ],
  whatsapp: ['8 of 12 nodes had every message at the end.', 'All 12 nodes had every message at the end.'],
  sharechat: [ZONE, ZONE, (uniform, _, weighted) => weighted < uniform - 1],
  hotstar: [
    '# of 500 nodes had the rumor at the end.',
    'All 500 nodes had the rumor after # rounds.',
    (_, rounds) => rounds <= 10,
  ],
  flipkart: [
    'The servers sold # phones from a stock of 100, and refused # orders. # buyers paid for nothing.',
    'The servers sold 100 phones from a stock of 100, and refused 140 orders. Every accepted order gets a phone.',
    (sold, refused, oversold) => sold + refused === 240 && sold === 100 + oversold && oversold >= 10,
  ],
  'aarogya-setu': ['10 of 60 nodes had the rumor at the end.', 'All 60 nodes had the rumor after # rounds.'],
  timeouts: [`${MISTAKES} ${DETECTED}`, `${NO_MISTAKE} ${DETECTED}`, (_, __, short, ___, long) => long > short + 3],
  replication: ['All 16 nodes had the write after # s.', 'All 16 nodes had the write after # ms.'],
  cache: [`# of 200 nodes had the rumor at the end. ${COST}`, `${ALL} ${COST}`],
  partition: ['0 of 10 nodes had every write at the end.', 'All 10 nodes had every write at the end.'],
  'false-positives': [MISTAKES, MISTAKES, (plain, lifeguard) => lifeguard < plain / 3],
  storm: [
    `${SUSPICIONS} ${MISTAKES}`,
    `No running node was suspected. ${NO_MISTAKE}`,
    (suspicions, failures) => suspicions >= 5 && failures >= 2,
  ],
  liars: [MISTAKES, NO_MISTAKE],
  quarantine: [
    'Peers shut out 0 of 2 liars, and 0 honest nodes. Nodes checked and rejected # invalid copies.',
    'Peers shut out 2 of 2 liars, and 0 honest nodes. Nodes checked and rejected # invalid copies.',
    (without, within) => within < without / 2,
  ],
}

it.each(STOPS)('the stop $id shows what it promises', async (stop) => {
  const [before, after, holds = () => true] = PROMISES[stop.id] as Promised
  const runs = runsOf(stop)
  const results = `${await play(stop, runs.before)}\n${await play(stop, runs.after)}`
  const pattern = new RegExp(`^${before}\n${after}$`.replaceAll('.', '\\.').replaceAll('#', '([\\d.]+)'))
  expect(results).toMatch(pattern)
  expect(holds(...(pattern.exec(results)?.slice(1).map(Number) as Numbers)), results).toBe(true)
})

it.each(STOPS)('the stop $id opens with packets in flight', async (stop) => {
  const playground = await Playground.start(runsOf(stop).before)
  while (playground.frame().packets.from.length === 0 && playground.nowMs < 2000)
    await playground.advance(playground.nowMs + 20)
  expect(playground.nowMs).toBeLessThanOrEqual(1000)
})

it('the stops have distinct ids, and cover every case study', () => {
  expect(STOPS.map(({ id }) => id)).toEqual(Object.keys(PROMISES))
  const entries = readdirSync(new URL('../../../../lab/src/studies', import.meta.url), {
    recursive: true,
    encoding: 'utf8',
  })
  const studies = entries.flatMap((path) => /^([^/\\]+)[/\\]study\.ts$/.exec(path)?.[1] ?? [])
  expect(STOPS.flatMap(({ study }) => study ?? []).toSorted()).toEqual(studies.toSorted())
})

async function play(stop: Stop, run: Run): Promise<string> {
  const playground = await Playground.start(run)
  await playground.advance(run.durationMs)
  return resultOf(stop, playground.frame(), run)
}
