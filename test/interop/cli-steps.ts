/** A Serf CLI command, and the part of its output that must be the same for both kinds of agent. */
export interface CliStep {
  readonly args: readonly string[]
  /** Overrides the auth key. An empty string sends none. */
  readonly authKey?: string
  /** Extracts the part of the output to compare. Default: all lines, in any order. */
  readonly view?: (output: string) => string
  /** Why the full output differs. */
  readonly differs?: string
}

/** Sorts the lines of the output, because members and responses have no fixed order. */
export function sortedLines(output: string): string {
  return output
    .split('\n')
    .map((line) => line.trimEnd())
    .toSorted()
    .join('\n')
    .trim()
}

/** Returns the text before the reason for a failure, which each agent words differently. */
const failure = (output: string): string => output.trim().split(':')[0] as string
const REASON = 'each agent words the reason for a failure differently'

/** Normalizes JSON output, whose members and responses have no fixed order. */
function sortedJson(output: string): string {
  return output.startsWith('{') ? JSON.stringify(inOrder(JSON.parse(output))) : output
}

/** Sorts all arrays and keys of a value recursively. */
function inOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => JSON.stringify(inOrder(item))).toSorted()
  if (typeof value !== 'object' || value === null) return value
  return Object.entries(value)
    .map(([key, item]) => [key, inOrder(item)] as const)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
}

/** The `serf info` fields on which both agents must agree. */
const SHARED_FIELDS = ['members', 'failed', 'left', 'encrypted']
/** Fields that only exist in Go. */
const GO_ONLY = ['runtime.goroutines']

function commonInfo(output: string): string {
  if (!output.startsWith('{')) return output
  const groups = JSON.parse(output) as Record<string, Record<string, string>>
  const names = Object.entries(groups).flatMap(([group, fields]) =>
    Object.keys(fields).map((name) => `${group}.${name}`),
  )
  const shared = Object.entries(groups['serf'] ?? {}).filter(([name]) => SHARED_FIELDS.includes(name))
  const { version: _version, goroutines: _goroutines, ...machine } = groups['runtime'] ?? {}
  const { agent, tags } = groups
  return JSON.stringify(
    inOrder([names.filter((name) => !GO_ONLY.includes(name)), Object.fromEntries(shared), machine, agent, tags]),
  )
}

/** The steps to run while all three members are alive. */
export const STEPS: readonly CliStep[] = [
  { args: ['members'] },
  { args: ['members', '-detailed'] },
  { args: ['members', '-format=json'], view: sortedJson },
  { args: ['members', '-status=alive', '-name=al.*', '-tag', 'role=web'] },
  { args: ['members', '-name=alp|ta'] },
  { args: ['members', '-role=db'] },
  { args: ['members', '-role=d'] },
  {
    args: ['members', '-name=('],
    view: failure,
    differs: 'Serf closes the connection on an invalid expression; hearsay returns an error message',
  },
  { args: ['members'], authKey: 'guess' },
  { args: ['members'], authKey: '' },
  {
    args: ['info', '-format=json'],
    view: commonInfo,
    differs: 'hearsay has no goroutines and reports the Node.js version; clocks, queues and health differ per agent',
  },
  { args: ['event', 'deploy', 'rev 7'] },
  { args: ['event', '-coalesce=false', 'deploy'] },
  { args: ['event', 'deploy', 'x'.repeat(600)], view: failure, differs: REASON },
  { args: ['query', '-timeout=2s', 'uptime', 'x'] },
  { args: ['query', '-timeout=2s', '-relay-factor=1', '-format=json', 'uptime'], view: sortedJson },
  { args: ['query', '-timeout=2s', '-no-ack', '-node=delta', '-tag', 'role=db', 'uptime'] },
  { args: ['query', '-timeout=2s', '-tag', 'role=web', 'uptime'] },
  { args: ['query', '_serf_other'], view: failure, differs: REASON },
  { args: ['reachability'] },
  {
    args: ['reachability', '-verbose'],
    view: (output) => sortedLines(output.replaceAll(/[\d.]+ sec/g, 'N sec')),
    differs: 'a hearsay query finishes as soon as all members have responded',
  },
  { args: ['tags', '-set', 'ver=v2', '-set', 'zone=1', '-delete', 'nosuch'] },
  { args: ['tags', '-delete', 'zone'] },
  { args: ['members'] },
  {
    args: ['rtt', 'alpha', 'delta'],
    view: (output) => output.replace(/[\d.]+ ms/, 'N ms'),
    differs: 'each agent makes its own measurements',
  },
  { args: ['rtt', 'nosuch'] },
  { args: ['join', '@delta'] },
  { args: ['join', '-replay', '@delta', '127.0.0.1:1'] },
  { args: ['join', '127.0.0.1:1'], view: (output) => output.split('\n')[0] as string, differs: REASON },
  { args: ['keys', '-list'] },
  { args: ['keys', `-install=${Buffer.alloc(32).toString('base64')}`] },
]

/** The steps to run after `gamma` has been killed. */
export const FAILED_STEPS: readonly CliStep[] = [
  { args: ['members', '-status=failed'] },
  { args: ['force-leave', 'nosuch'] },
  { args: ['force-leave', 'gamma'] },
  { args: ['members', '-status=left'] },
  { args: ['force-leave', '-prune', 'gamma'] },
  { args: ['members'] },
]

/** Returns the steps that rotate the cluster key from `first` to `second`. */
export function keySteps(first: string, second: string): readonly CliStep[] {
  return [
    { args: ['keys', '-list'] },
    { args: ['keys', `-install=${second}`] },
    { args: ['keys', '-list'] },
    { args: ['keys', `-use=${second}`] },
    { args: ['keys', `-remove=${first}`] },
    { args: ['keys', '-list'] },
    {
      args: ['keys', `-remove=${second}`],
      view: (output) => output.split('\n')[0] as string,
      differs: 'hearsay does not ask members to remove their primary key',
    },
    { args: ['keys', '-install=x'], view: (output) => output.split('\n')[0] as string, differs: REASON },
  ]
}
