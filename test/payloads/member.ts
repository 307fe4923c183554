import { setTimeout as sleep } from 'node:timers/promises'
import { createNode } from '../../packages/hearsay/src/node/create-node.ts'
import type { HearsayNode } from '../../packages/hearsay/src/node/hearsay-node.ts'
import type { PayloadProgress } from '../../packages/hearsay/src/node/payloads/payload-api.ts'
import type { TopicMessage } from '../../packages/hearsay/src/node/topic-api.ts'
import { waitUntil } from '../support/wait-until.ts'

/** What a process does that takes part in a large payload. */
export interface MemberPlan {
  readonly name: string
  readonly address: string
  readonly join?: string
  /** How many there are. */
  readonly members: number
  /** The file that it shares, whose id it broadcasts. */
  readonly source?: string
  /** Where it puts what it is told of. */
  readonly target?: string
  /** The payload, if it was told of it in an earlier life. */
  readonly id?: string
  /** Whether it ends by SIGKILL when half of the payload is here. */
  readonly endsAtHalf?: boolean
}

/** A line that such a process writes. Times in ms, memory in bytes. */
export type MemberLine =
  /** Resident memory before anything was sent, and the most since. */
  | { readonly type: 'memory'; readonly idle: number; readonly peak: number }
  /** Small broadcasts that came meanwhile, and how long they took. */
  | { readonly type: 'news'; readonly heard: number; readonly medianMs: number; readonly slowestMs: number }
  /** Members that it has found dead. */
  | { readonly type: 'failed'; readonly names: readonly string[] }
  | { readonly type: 'shared'; readonly id: string }
  | { readonly type: 'half'; readonly bytes: number }
  | { readonly type: 'done'; readonly fetched: number; readonly seconds: number }

const SAMPLE_MS = 50
const REST_MS = 2000
const NEWS_MS = 200

/** Takes part until the process is ended. */
export async function runMember(plan: MemberPlan): Promise<void> {
  const { name, address, join, members } = plan
  const node = await createNode({ name, bind: address, ...(join !== undefined && { join }) })
  const told = listen(node)
  await waitUntil('all are there', () => node.members().filter(({ status }) => status === 'alive').length === members)
  await sleep(REST_MS)
  watchMemory()
  if (plan.source !== undefined) await share(node, plan.source)
  if (plan.target !== undefined) await fetch(node, plan.id ?? (await told), plan.target, plan.endsAtHalf === true)
}

/** Shares the payload, and goes on to broadcast what time it is. */
async function share(node: HearsayNode, source: string): Promise<void> {
  const { id } = await node.share(source)
  tell({ type: 'shared', id })
  await node.broadcast(id)
  setInterval(() => void node.broadcast(String(Date.now())), NEWS_MS)
}

async function fetch(node: HearsayNode, id: string, target: string, endsAtHalf: boolean): Promise<void> {
  const started = performance.now()
  let fetched = 0
  const onProgress = (progress: PayloadProgress): void => {
    fetched = progress.fetched
    if (endsAtHalf && progress.bytes * 2 >= progress.size) endNow(progress.bytes)
  }
  await node.fetch(id, target, { onProgress })
  tell({ type: 'done', fetched, seconds: (performance.now() - started) / 1000 })
}

/** A pipe is written at once, so that the line leaves before the end. */
function endNow(bytes: number): void {
  tell({ type: 'half', bytes })
  process.kill(process.pid, 'SIGKILL')
}

/** @returns the id of the payload, when it is told */
function listen(node: HearsayNode): Promise<string> {
  const failed: string[] = []
  node.on('fail', ({ name }) => tell({ type: 'failed', names: (failed.push(name), failed) }))
  const delays: number[] = []
  return new Promise((resolve) => {
    node.on('broadcast', ({ payload, at }: TopicMessage) => {
      const text = new TextDecoder().decode(payload)
      if (text.length > 20) resolve(text)
      else delays.push(at - Number(text))
    })
    setInterval(() => {
      const sorted = delays.toSorted((a, b) => a - b)
      const [medianMs = 0, slowestMs = 0] = [sorted[sorted.length >> 1], sorted.at(-1)]
      tell({ type: 'news', heard: delays.length, medianMs, slowestMs })
    }, 1000)
  })
}

function watchMemory(): void {
  const idle = process.memoryUsage.rss()
  let peak = idle
  setInterval(() => {
    peak = Math.max(peak, process.memoryUsage.rss())
  }, SAMPLE_MS)
  setInterval(() => tell({ type: 'memory', idle, peak }), 1000)
}

function tell(line: MemberLine): void {
  process.stdout.write(`${JSON.stringify(line)}\n`)
}
