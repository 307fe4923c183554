import { stripVTControlCharacters } from 'node:util'
import { escapeForTerminal } from 'hearsay-common'
import pc from 'picocolors'
import { colorStatus, describeTags, timeOfDay } from '../output/describe.ts'
import { table } from '../output/table.ts'
import type { ServicesView } from './demo-services.ts'
import type { RecentEvents } from './recent-events.ts'
import type { MemberLine } from './up-line.ts'

/** The state that the live view renders. */
export interface ViewModel {
  readonly members: readonly MemberLine[]
  /** The index of the selected member. */
  readonly selected: number
  readonly services?: ServicesView | undefined
  /** The address of the dashboard. */
  readonly dashboard?: string | undefined
  readonly recent: RecentEvents
  readonly elapsedMs: number
  /** The terminal's size, in characters. */
  readonly height: number
  readonly width: number
}

const ESCAPE = String.fromCharCode(27)
const KEY_HELP = '↑↓ select  k kill  p pause  c continue  r restart  f fail web  e event  q quit'
/** Where to go after the demo. */
export const PLAYGROUND_HINT = 'To watch a message spread hop by hop, run: npx hearsay-lab playground'
/** The lines for the title, the keys, the hint and the cursor, which rests below the view. */
const FRAME_LINES = 4
/** A narrower terminal has no room for the members' addresses. */
const ADDRESS_MIN_WIDTH = 94

/** Renders the whole screen. The result depends only on the model. */
export function renderView(model: ViewModel): string {
  const { recent, height } = model
  // The address is not truncated, because a part of a token is useless.
  const link = model.dashboard === undefined ? [] : [`Dashboard: ${pc.cyan(model.dashboard)}`]
  const linkLines = Math.ceil(stripVTControlCharacters(link[0] ?? '').length / model.width)
  const room = Math.max(0, height - FRAME_LINES - linkLines)
  const state = [
    ...memberTable(model).split('\n'),
    '',
    ...serviceLines(model.services),
    pc.bold('Last user event'),
    `  ${arrivals(recent)}`,
    pc.bold('Recent events'),
  ]
  const events = recent.lines
    .slice(-Math.max(1, room - state.length))
    .map(({ at, text }) => `  ${pc.dim(timeOfDay(at))} ${escapeForTerminal(text)}`)
  const lines = [...[...state, ...events].slice(0, room), pc.dim(KEY_HELP), pc.dim(PLAYGROUND_HINT)]
  const fit = (line: string): string => truncate(line, model.width)
  return [fit(header(model)), ...link, ...lines.map(fit)].join('\n')
}

function header({ members, elapsedMs }: ViewModel): string {
  const running = members.filter((member) => member.process === 'running').length
  const clock = new Date(elapsedMs).toISOString().slice(14, 19)
  return `${pc.bold('hearsay up')}  ${running} of ${members.length} agents running on this machine  ${pc.dim(clock)}`
}

function memberTable({ members, selected, width }: ViewModel): string {
  const titles = ['', 'NAME', 'STATE (majority view)', 'PROCESS', 'INC', 'HEALTH', 'OUT/S', 'IN/S', 'TAGS']
  const hasAddress = width >= ADDRESS_MIN_WIDTH
  const rows = members.map((member, i) => [
    i === selected ? pc.cyan('▸') : ' ',
    member.name,
    `${colorStatus(member.status)} ${pc.dim(`${member.agree}/${member.asked}`)}`,
    PROCESS_COLORS[member.process](member.process),
    number(member.incarnation),
    number(member.health),
    member.packetsSentPerSecond.toFixed(1),
    member.packetsReceivedPerSecond.toFixed(1),
    escapeForTerminal(describeTags(member.tags)),
    ...(hasAddress ? [member.address] : []),
  ])
  return table(hasAddress ? [...titles, 'ADDRESS'] : titles, rows)
}

/**
 * Returns the lines of the screen's services section: each service's healthy and critical instances, and example
 * commands.
 */
function serviceLines(view: ServicesView | undefined): string[] {
  if (view === undefined) return []
  const { name: agent, http, dns } = view.by
  return [
    pc.bold(`Healthy service instances, as ${agent} sees them`),
    ...view.services.map(({ name, passing, critical }) => {
      const others = critical.length === 0 ? '' : pc.red(escapeForTerminal(`  critical: ${critical.join(' ')}`))
      return `  ${name.padEnd(6)}${passing.length}  ${pc.green(escapeForTerminal(passing.join(' ')))}${others}`
    }),
    `  ${pc.dim('try')} dig @${dns.replace(':', ' -p ')} +short web.service.consul SRV`,
    `  ${pc.dim(' or')} curl '${http}/v1/health/service/web?passing&pretty'`,
  ]
}

const PROCESS_COLORS = { running: pc.green, starting: pc.cyan, paused: pc.yellow, down: pc.red } as const

function number(value: number | null): string {
  return value === null ? '–' : String(value)
}

function arrivals({ lastEvent }: RecentEvents): string {
  if (lastEvent === undefined) return pc.dim('none yet: press e')
  const times = [...lastEvent.arrivals].map(([name, ms]) => `${name} ${ms} ms`)
  return `${lastEvent.id} from ${lastEvent.by}: ${times.length === 0 ? 'in flight' : times.join(' · ')}`
}

/** Truncates a line, so that it does not wrap during a redraw. Keeps all of its color escape sequences. */
function truncate(line: string, width: number): string {
  const parts = line.match(TOKEN) ?? ([] as string[])
  const isCut = parts.filter((part) => !part.startsWith(ESCAPE)).length > width
  let shown = 0
  let out = ''
  for (const part of parts) {
    const isEscape = part.startsWith(ESCAPE)
    if (!isEscape && shown >= width) continue // later escapes are needed to reset the color
    out += isCut && !isEscape && shown === width - 1 ? '…' : part
    if (!isEscape) shown++
  }
  return out
}

/** Matches a color escape sequence or a single character. */
const TOKEN = new RegExp(`${ESCAPE}\\[[0-9;]*m|[^]`, 'gu')
