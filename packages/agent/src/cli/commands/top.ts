import { setTimeout as sleep } from 'node:timers/promises'
import { Command, Option } from 'commander'
import type { AgentClient } from '../agent-client.ts'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { countUpTo } from '../numbers.ts'
import { createScreen } from '../output/screen.ts'
import { terminalSize } from '../output/terminal-size.ts'
import { type Load, loadBetween, type Reading, type Sort, SORTS } from '../top/load.ts'
import { renderTop } from '../top/top-view.ts'
import { readKeys } from '../up/steering.ts'

interface TopOptions extends ClientOptions {
  readonly sort: Sort
  readonly count?: number
}

const INTERVAL_MS = 1000

/** `hearsay top`. */
export function topCommand(): Command {
  const command = new Command('top')
    .description('how busy the agent is, and who answers it slowly, live')
    .addOption(new Option('--sort <BY>', 'which members come first').choices(SORTS).default('rtt'))
    .option('--count <N>', 'end after so many seconds', countUpTo(Number.MAX_SAFE_INTEGER))
    .action(run)
  return examples(addClientOptions(command), ['hearsay top', 'hearsay top --json --count 10 | jq .packetsSent'])
}

async function run({ sort, count = Infinity, ...options }: TopOptions): Promise<void> {
  const { client, output } = contextOf(options)
  if (output.mode === 'json')
    return watch(
      client,
      count,
      () => sort,
      (load) => output.json(load),
    )
  if (output.mode === 'tsv') throw new CliError(EXIT.usage, 'top needs a terminal, or --json')
  const screen = createScreen(process.stdout)
  const end = new AbortController()
  let by = sort
  const stopKeys = process.stdin.isTTY
    ? readKeys(({ name = '', ctrl = false }) => {
        if (name === 'q' || (ctrl && name === 'c')) end.abort()
        by = SORTS.find((one) => one.startsWith(name) && name !== '') ?? by
      })
    : () => {}
  try {
    const draw = (load: Load): void => screen(renderTop(load, by, terminalSize(process.stdout).rows))
    await watch(client, count, () => by, draw, end.signal)
  } finally {
    stopKeys()
    screen.done()
  }
}

/** Reads the agent each second and shows what has happened since, until the count or the signal. */
async function watch(
  client: AgentClient,
  count: number,
  sort: () => Sort,
  show: (load: Load) => void,
  signal?: AbortSignal,
): Promise<void> {
  let before = await read(client)
  for (let shown = 0; shown < count; shown++) {
    await sleep(INTERVAL_MS, undefined, signal === undefined ? {} : { signal }).catch(() => {})
    if (signal?.aborted === true) return
    const after = await read(client)
    show(loadBetween(before, after, Date.now(), sort()))
    before = after
  }
}

async function read(client: AgentClient): Promise<Reading> {
  const [stats, { members }] = await Promise.all([client.stats(), client.probes()])
  return { atMs: performance.now(), stats, probes: members }
}
