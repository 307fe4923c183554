import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createNode, type HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { HearsayAgent } from '../../support/hearsay-agent.ts'
import { SerfAgent } from '../../support/serf-agent.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Report } from '../../verify/check.ts'

/** Notes all that it is told in a file, whose name says that it is whole, and answers. */
const SCRIPT = `out=$(mktemp "$1/run.XXXXXX")
{ env | grep '^SERF_' | sort; echo; cat; } > "$out"
mv "$out" "$out.whole"
echo "$SERF_SELF_ROLE"
`

const GUEST = 'guest 1'
/** A member's life, and what it says. After each, the handlers of both agents have been told of it. */
const ACTS: readonly { readonly told: string; act(guest: HearsayNode, host: string): unknown }[] = [
  { told: 'member-join', act: (guest, host) => guest.join(host) },
  { told: 'member-update', act: (guest) => guest.setTags({ role: 'db\t1', zone: 'ä' }) },
  { told: 'user', act: (guest) => guest.sendEvent('deploy now', 'version 42\nof "x"') },
  { told: 'query', act: (guest) => guest.query('load', 'since 5', { timeoutMs: 10_000 }) },
  { told: 'member-leave', act: (guest) => guest.leave() },
]

/** The same script as the handler of a Serf agent and of a hearsay agent is told the same. */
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
    for (const scene of ACTS) {
      report.progress(scene.told)
      await scene.act(guest, serf.address)
      await compare(scene.told, folder, report)
    }
  } finally {
    await Promise.all([guest.close(), serf.kill(), hearsay.kill()])
    rmSync(folder, { recursive: true, force: true })
  }
}

async function compare(event: string, folder: string, report: Report): Promise<void> {
  const notes = (): (string | undefined)[] => ['serf', 'hearsay'].map((name) => noteOf(join(folder, name), event))
  await waitUntil(`both are told of ${event}`, () => !notes().includes(undefined), { limitMs: 60_000, seen: notes })
  const [ofSerf, ofHearsay] = notes()
  report.figure(event, ofSerf === ofHearsay ? 'the same' : 'different')
  report.expect(
    ofSerf === ofHearsay,
    `${event}: Serf tells ${JSON.stringify(ofSerf)}, hearsay ${JSON.stringify(ofHearsay)}`,
  )
}

/**
 * What a handler was told of the guest, or by it: without the agent's own name, and with tags in order. Either agent may
 * tell of the two agents in the same run, if they have just joined.
 */
function noteOf(folder: string, event: string): string | undefined {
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
