import { describe, expect, it } from 'vitest'
import { runCli } from '../../../../test/support/run-cli.ts'
import { ORDERS, OVERFLOW_POLICIES } from '../../../hearsay/src/features/topics/topic-api.ts'
import { PROFILES } from '../../../hearsay/src/membership/swim/options.ts'
import { VERSION } from '../version.ts'

const GROUPS = {
  'Run agents:': ['up', 'agent', 'witness', 'config', 'validate', 'token', 'log-level'],
  'Manage the cluster:': [
    'members',
    'bootstrap',
    'join',
    'leave',
    'remove',
    'take-over',
    'quarantine',
    'tags',
    'keys',
    'identity',
    'revoke',
    'evidence',
  ],
  'Discover services:': ['services', 'service', 'checks', 'watch'],
  'Send and receive messages:': ['topics', 'publish', 'subscribe', 'event', 'query', 'monitor'],
  'Read and write shared state:': ['stores', 'store', 'map', 'kv', 'lock', 'alertmanager'],
  'Inspect and diagnose:': 'ui status info doctor why diff-views ping reach rtt ring dns trace top debug'.split(' '),
  'Other commands:': ['completion', 'help'],
}

const COMMANDS = [
  ...Object.values(GROUPS).flatMap((names) => names.filter((name) => name !== 'help')),
  ...['get', 'set', 'del', 'ls', 'watch', 'diff', 'repair'].map((name) => `store ${name}`),
  ...['get', 'put', 'del', 'ls', 'watch', 'cas', 'export', 'import'].map((name) => `kv ${name}`),
  ...['create', 'issue', 'allow', 'show'].map((name) => `identity ${name}`),
  ...['show', 'register', 'deregister', 'maint'].map((name) => `service ${name}`),
  ...['service', 'services', 'nodes', 'checks', 'key', 'keyprefix', 'event'].map((name) => `watch ${name}`),
  ...['list', 'verify', 'rotate', 'add', 'use', 'remove', 'generate'].map((name) => `keys ${name}`),
]

/** Returns a command's help, with each run of whitespace reduced to one space. */
async function unwrappedHelp(command: string): Promise<string> {
  return (await runCli([...command.split(' '), '--help'])).stdout.replaceAll(/\s+/g, ' ')
}

describe('hearsay', () => {
  it.each([
    [['--bind', 'nonsense:port'], 'nonsense'],
    [['--profile', 'lab'], 'did you mean "lan"'],
    [['--swim', 'probeTimeoutMs=-1'], 'probeTimeoutMs'],
    [['--http', '0.0.0.0:8500'], 'insecureHttp'],
  ])('rejects "config print %s" as the agent would', async (flags, message) => {
    const result = await runCli(['config', 'print', ...flags])
    expect(result).toEqual({ code: 2, stdout: '', stderr: expect.stringContaining(message) })
  })

  it('prints its version, with or without a command', async () => {
    for (const args of [['--version'], ['members', '--version']])
      expect(await runCli(args)).toEqual({ code: 0, stdout: `${VERSION}\n`, stderr: '' })
  })

  it('groups the commands in its help by purpose', async () => {
    const { code, stdout } = await runCli(['--help'])
    const sections = stdout.split('\n\n').map((section) => {
      return [section.split('\n')[0], [...section.matchAll(/^ {2}([a-z-]+) /gm)].map((match) => match[1])] as const
    })
    expect(code).toBe(0)
    expect(sections.filter(([heading = '']) => heading in GROUPS)).toEqual(Object.entries(GROUPS))
  })

  it.each(COMMANDS)('starts the help of "%s" with examples', async (command) => {
    const { code, stdout } = await runCli([...command.split(' '), '--help'])
    expect(code).toBe(0)
    expect(stdout).toMatch(new RegExp(`^Examples:\n(?: {2}.*\n)*? {2}(?:source <\\()?hearsay ${command}`))
  })

  it.each([
    ['membres', /unknown command 'membres'[^]*Did you mean members\?/],
    ['constructor', /unknown command 'constructor'/],
    ['members --stats', /unknown option '--stats'[^]*Did you mean --status\?/],
    ['event', /missing required argument 'NAME'/],
    ['store watch --since x', /It must be a whole number\./],
    ['up --nodes 51', /It must be a whole number from 1 to 50\./],
  ])('reports a usage error for "%s"', async (commandLine, message) => {
    const result = await runCli(commandLine.split(' '))
    expect(result).toEqual({ code: 2, stdout: '', stderr: expect.stringMatching(message) as string })
  })

  it.each(['sim run x.yaml', 'plan --nodes 3', 'sweep --help', 'experiment list', 'claims', 'maelstrom echo'])(
    'points to hearsay-lab for "%s"',
    async (commandLine) => {
      const args = commandLine.split(' ')
      const advice = `install it with "npm install --global hearsay-lab", then run "hearsay-lab ${args[0]}"`
      const stderr = `hearsay: "${args[0]}" is a command of hearsay-lab: ${advice}\n`
      expect(await runCli(args)).toEqual({ code: 2, stdout: '', stderr })
    },
  )

  it.each([
    ['up', '--seconds'],
    ['monitor', '--timeout'],
    ['subscribe', '--timeout'],
    ['trace', '--timeout'],
    ['query', '--timeout'],
    ['ping', '--timeout'],
    ['reach', '--timeout'],
    ['store set', '--ttl'],
    ['store watch', '--timeout'],
    ['store repair', '--timeout'],
  ])('parses "%s %s" as a duration, and documents the units', async (command, flag) => {
    expect(await unwrappedHelp(command)).toMatch(new RegExp(`${flag} <DURATION> [^<]*\\(500ms, 2s, 5m, 1h; `))
    const { code, stderr } = await runCli([...command.split(' '), flag, '2d'])
    expect([code, stderr]).toEqual([2, expect.stringContaining('It must be a duration above 0')])
  })

  it.each([
    ['subscribe', ORDERS],
    ['subscribe', OVERFLOW_POLICIES],
    ['up', Object.keys(PROFILES)],
  ])('offers the same choices as the library in "%s": %j', async (command, choices) => {
    expect(await unwrappedHelp(command)).toContain(
      `(choices: ${choices.map((choice) => `"${choice}", `).join('')}default`,
    )
  })
})
