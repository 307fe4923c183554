import type { MemberStatus } from '../../../hearsay/src/node/api.ts'
import { VIEW, viewRequest } from '../../../hearsay/src/node/diagnosis/answers.ts'
import { differingGroups, GROUPS, isThere } from '../../../hearsay/src/node/diagnosis/view-digest.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { type Belief, readView, type ViewPart } from './answers.ts'
import { ANSWER_MS, RELAY, type Survey, surveyMembers } from './survey.ts'

/** What some members believe of one. */
export interface SharedBelief {
  readonly status: MemberStatus | 'unknown'
  readonly incarnation: number
  /** Who believes it, by name. */
  readonly by: readonly string[]
}

/** A member of whom not all believe the same. */
export interface Disagreement {
  readonly member: string
  /** What most believe comes first. */
  readonly beliefs: readonly SharedBelief[]
}

/** In what the views of all members differ that have answered. */
export interface ViewComparison {
  readonly survey: Survey
  /** Members that are held for dead here: they were not asked, and may see it otherwise. */
  readonly failed: readonly string[]
  readonly disagreements: readonly Disagreement[]
}

type View = ReadonlyMap<string, Belief>

/** More different views than this are not looked at in detail: those that fewest have are left out. */
const MAX_VIEWS = 16
/** Of those who have the same view, so many are tried until one answers. */
const TRIES = 3
/** Members of a cluster of 100,000 fill fewer pages. */
const MAX_PAGES = 4096
const EVERY_GROUP: readonly number[] = Array.from({ length: GROUPS }, (_, group) => group)

/**
 * Compares what members believe: first by digests, then, where these differ, by name. What has been settled meanwhile is no
 * disagreement. @throws HearsayError ERR_UNSUPPORTED, ERR_CLOSED
 */
export async function compareViews(node: HearsayNode): Promise<ViewComparison> {
  const survey = await surveyMembers(node)
  const holders = new Map<string, string[]>()
  for (const { name, view } of survey.members) holders.set(view, [...(holders.get(view) ?? []), name])
  const groups = differingGroups([...holders.keys()])
  const most = [...holders.values()].toSorted((a, b) => b.length - a.length).slice(0, MAX_VIEWS)
  const views = groups.length === 0 ? [] : await Promise.all(most.map((names) => sharedView(node, names, groups)))
  const failed = node.members().filter(({ status }) => status === 'failed')
  return { survey, failed: failed.map(({ name }) => name), disagreements: disagreementsOf(views) }
}

/** Everything that a member believes of the others; undefined if it does not answer. @throws HearsayError as {@link compareViews} */
export async function viewOf(
  node: HearsayNode,
  name: string,
  groups: readonly number[] = EVERY_GROUP,
): Promise<View | undefined> {
  const view = new Map<string, Belief>()
  let after = ''
  for (let page = 0; page < MAX_PAGES; page++) {
    const part = await askForPart(node, name, viewRequest(groups, after))
    const last = part?.members.at(-1)?.[0]
    if (part === undefined) return undefined
    for (const [member, status, incarnation] of part.members) view.set(member, { status, incarnation })
    if (!part.more || last === undefined || last <= after) break
    after = last
  }
  return view
}

async function askForPart(node: HearsayNode, name: string, request: Uint8Array): Promise<ViewPart | undefined> {
  const options = { nodes: [name], ack: false, relay: RELAY, timeoutMs: ANSWER_MS }
  for await (const { payload } of node.diagnosis.ask(VIEW, request, options)) return readView(payload)
  return undefined
}

interface SharedView {
  readonly by: readonly string[]
  readonly view: View
}

/** The view of members who all had the same. */
async function sharedView(
  node: HearsayNode,
  by: readonly string[],
  groups: readonly number[],
): Promise<SharedView | undefined> {
  for (const name of by.slice(0, TRIES)) {
    const view = await viewOf(node, name, groups)
    if (view !== undefined) return { by, view }
  }
  return undefined
}

/** Of whom not all views say the same. */
function disagreementsOf(answers: readonly (SharedView | undefined)[]): Disagreement[] {
  const views = answers.filter((answer) => answer !== undefined)
  const names = [...new Set(views.flatMap(({ view }) => [...view.keys()]))].toSorted()
  return names
    .map((member) => ({ member, beliefs: beliefsOf(member, views) }))
    .filter(({ beliefs }) => new Set(beliefs.map(meaning)).size > 1)
}

function beliefsOf(member: string, views: readonly SharedView[]): SharedBelief[] {
  const beliefs = new Map<string, SharedBelief>()
  for (const { by, view } of views) {
    const { status, incarnation } = view.get(member) ?? { status: 'unknown', incarnation: 0 }
    const key = `${status} ${incarnation}`
    const others = beliefs.get(key)?.by ?? []
    beliefs.set(key, { status, incarnation, by: [...others, ...by].toSorted() })
  }
  return [...beliefs.values()].toSorted((a, b) => b.by.length - a.by.length)
}

/** Who is gone is forgotten sooner here and later there: that is no disagreement. */
function meaning({ status, incarnation }: SharedBelief): string {
  return status !== 'unknown' && isThere(status) ? `${status} ${incarnation}` : 'gone'
}
