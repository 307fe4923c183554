import { TestProcess } from '../../support/child-process.ts'
import { inProject } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Report } from '../../verify/check.ts'

type Line = Partial<
  Record<'label' | 'traceId' | 'spanId' | 'parent' | 'state' | 'address' | 'port' | 'isReady', string>
>

const CLIENT_SPAN = '00f067aa0ba902b7'
/** The spans of a call of the ring. Each is indented below its parent. */
const callFrom = (caller: string): string[] => [
  `${caller}: CLIENT ring/carts`,
  ' shard: SERVER ring/carts',
  '  shard: PRODUCER publish orders',
  '   audit: CONSUMER process orders',
  '    audit: CLIENT confirm',
  '     web: SERVER confirm',
  '      web: INTERNAL confirmation',
  '    audit: INTERNAL audit entry',
]
const below = (parent: string, lines: readonly string[]): string[] => [parent, ...lines.map((line) => ` ${line}`)]
const TRACES = {
  '/direct': below('web: SERVER GET', callFrom('web')),
  '/forwarded': below('web: SERVER GET', below('web: CLIENT GET', below('shard: SERVER GET', callFrom('shard')))),
}

/** Sends concurrent HTTP requests through three processes with the real SDK, and compares their traces. */
export async function checkTraces(report: Report): Promise<void> {
  const lines: Line[] = []
  const processes: TestProcess[] = []
  const seen = (): string => processes.map(({ output }) => output).join('\n')
  const start = (...args: string[]): number =>
    processes.push(
      new TestProcess(
        process.execPath,
        [inProject('.build/test/features/tracing/service-process.js'), ...args],
        {},
        (line) => {
          if (line.startsWith('{')) lines.push(JSON.parse(line) as Line)
        },
      ),
    )
  const treeOf = (traceId: string, parentId: string): string[] =>
    lines
      .filter((span) => span.traceId === traceId && span.parent === parentId)
      .toSorted((a, b) => String(a.label).localeCompare(String(b.label)))
      .flatMap(({ label = '', spanId = '' }) => below(label, treeOf(traceId, spanId)))
  try {
    start('web')
    await waitUntil('web listens', () => lines.length > 0, { seen })
    const { address = '', port } = lines[0] as Line
    for (const name of ['shard', 'audit']) start(name, address)
    await waitUntil('all are ready', () => lines.filter(({ isReady }) => isReady).length === 3, { seen })
    const requests = Object.entries(TRACES)
      .flatMap((entry) => Array.from({ length: 10 }, () => entry))
      .map(([path, expected], i) => ({ path, expected, traceId: String(i + 1).padStart(32, 'a') }))
    await Promise.all(
      requests.map(({ path, traceId }) => {
        const headers = { traceparent: `00-${traceId}-${CLIENT_SPAN}-01`, tracestate: 'vendor=1' }
        return fetch(`http://127.0.0.1:${port}${path}`, { headers })
      }),
    )
    const total = requests.reduce((sum, { expected }) => sum + expected.length, 0)
    const spans = (): Line[] => lines.filter(({ label }) => label !== undefined)
    await waitUntil('all spans have ended', () => spans().length >= total, { seen })
    report.figure('spans', spans().length, `in ${requests.length} traces`)
    report.expect(spans().length === total, `there are ${spans().length} spans instead of ${total}`)
    report.expect(
      spans().every(({ state }) => state === 'vendor=1'),
      'a span has lost the trace state',
    )
    for (const { path, expected, traceId } of requests) {
      const tree = treeOf(traceId, CLIENT_SPAN).join('\n')
      report.expect(tree === expected.join('\n'), `the trace of ${path} is:\n${tree}`)
    }
  } finally {
    await Promise.all(processes.map((one) => one.kill()))
  }
}
