import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createNode, type HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { HearsayAgent } from '../../support/hearsay-agent.ts'
import { SerfAgent } from '../../support/serf-agent.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Report } from '../../verify/check.ts'

/** Writes its environment and input to a file, renames the file when it is complete, and responds. */
const SCRIPT = `out=$(mktemp "$1/run.XXXXXX")
{ env | grep '^SERF_' | sort; echo; cat; } > "$out"
mv "$out" "$out.whole"
echo "$SERF_SELF_ROLE"
`

const GUEST = 'guest 1'
/** The actions of a guest member, each with the event that both agents' handlers must receive. */
const ACTIONS: readonly { readonly event: string; act(guest: HearsayNode, host: string): unknown }[] = [
  { event: 'member-join', act: (guest, host) => guest.join(host) },
  { event: 'member-update', act: (guest) => guest.setTags({ role: 'db\t1', zone: 'ä' }) },
  { event: 'user', act: (guest) => guest.sendEvent('deploy now', 'version 42\nof "x"') },
  { event: 'query', act: (guest) => guest.query('load', 'since 5', { timeoutMs: 10_000 }) },
  { event: 'member-leave', act: (guest) => guest.leave() },
]

/** Checks that a handler script gets the same input from a Serf agent and a hearsay agent. */
export async function compareHandlers(program: string, report: Report): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-compare-handlers-'))
  writeFileSync(join(folder, 'note.sh'), SCRIPT)
  const argsOf = (name: string, dashes: string): string[] => {
    mkdirSync(join(folder, name))
    const handler = `${dashes}event-handler=*=sh ${folder}/note.sh ${folder}/${name}`
    return [`${dashes}tag=role=host`, `${dashes}tag=my-zone=a "b" c`, handler]
  }
  const [port = 0, rpcPort = 0, otherPort = 0, httpPort = 0] = await freePorts(4)
  const serf = new SerfAgent({ program, name: 'serf', port, rpcPort, args: argsOf('serf', '-') })
  const hearsay = new HearsayAgent({ name: 'hearsay', port: otherPort, httpPort, args: argsOf('hearsay', '--') })
  const guest = await createNode({ name: GUEST, bind: '127.0.0.1:0', tags: { role: 'web', zone: 'x=1,y' } })
  try {
    await serf.start()
    await hearsay.start(serf.address)
    for (const action of ACTIONS) {
      report.progress(action.event)
      await action.act(guest, serf.address)
      await compare(action.event, folder, report)
    }
  } finally {
    await Promise.all([guest.close(), serf.kill(), hearsay.kill()])
    rmSync(folder, { recursive: true, force: true })
  }
}

async function compare(event: string, folder: string, report: Report): Promise<void> {
  const notes = (): (string | undefined)[] =>
    ['serf', 'hearsay'].map((name) => readHandlerInput(join(folder, name), event))
  await waitUntil(`both handlers have received ${event}`, () => !notes().includes(undefined), {
    timeoutMs: 60_000,
    seen: notes,
  })
  const [ofSerf, ofHearsay] = notes()
  report.figure(event, ofSerf === ofHearsay ? 'the same' : 'different')
  report.expect(
    ofSerf === ofHearsay,
    `${event}: Serf passed ${JSON.stringify(ofSerf)}, hearsay ${JSON.stringify(ofHearsay)}`,
  )
}

/**
 * Returns the handler input for the guest's event, with sorted tags and without the agent's own name. Lines about the
 * two agents are removed, because their joins may be coalesced into the same run.
 */
function readHandlerInput(folder: string, event: string): string | undefined {
  const notes = readdirSync(folder).filter((name) => name.endsWith('.whole'))
  const texts = notes.map((name) => readFileSync(join(folder, name), 'utf8'))
  const found = texts.find((text) => {
    return text.includes(`SERF_EVENT=${event}\n`) && (!event.startsWith('member-') || text.includes(`\n${GUEST}\t`))
  })
  return found
    ?.replace(/^SERF_SELF_NAME=.*\n/m, '')
    .replace(/^(serf|hearsay)\t.*\n/gm, '')
    .replaceAll(/[^\t\n]+$/gm, (tags) => tags.split(',').toSorted().join())
}
