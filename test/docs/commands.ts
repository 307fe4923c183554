import { existsSync, readFileSync } from 'node:fs'
import { type Command, CommanderError } from 'commander'
import { globSync } from 'tinyglobby'
import { createFullProgram } from '../../packages/agent/src/cli/program.ts'
import { createProgram } from '../../packages/lab/src/cli/program.ts'
import { chooseStudy } from '../../packages/lab/src/cli/studies/choose-study.ts'
import type { StudyRunOptions } from '../../packages/lab/src/cli/studies/run-study-command.ts'
import { experiments } from '../../packages/lab/src/experiments/index.ts'
import { studies } from '../../packages/lab/src/studies/index.ts'
import { resolveParameters } from '../../packages/lab/src/studies/run-study.ts'
import { inProject } from '../support/project.ts'
import { listChecks } from '../verify/suites.ts'

const WORD = /(?:'[^']*'|"[^"]*"|\$\([^)]*\)|[^\s'"|&;<>()#])+/g
const INVOCATION = new RegExp(
  String.raw`(?:^|[|&;(]|\b(?:exec|npx|until|do|sudo)|\s--|^\w+=\S+) *(hearsay(?:-lab)?)((?: +(?!\d>)${WORD.source})+)`,
  'gm',
)
const { scripts } = JSON.parse(readFileSync(inProject('package.json'), 'utf8')) as { scripts: object }

/** Commands that take a name, and whether that name exists. */
const NAMED: readonly (readonly [RegExp, (name: string) => boolean])[] = [
  [/npm run ([a-z][\w:]*)/g, (name) => name in scripts],
  [/npm run (?:verify|nightly) -- ([a-z][\w-]*)/g, (name) => listChecks().some((check) => check.name === name)],
  [
    /npm run bench -- ([a-z][\w-]*)/g,
    (name) => globSync(`bench/*/${name}.bench.ts`, { cwd: inProject('.') }).length > 0,
  ],
  [/node \.build\/([\w/-]+)\.js/g, (path) => existsSync(inProject(`${path}.ts`))],
  [
    /hearsay-lab study run ([a-z][\w-]*)/g,
    (name) => studies.some((study) => study.name === name || study.aliases?.includes(name)),
  ],
  [/hearsay-lab experiment run ([a-z][\w-]*)/g, (name) => experiments.some(({ id }) => id === name)],
]

/** Returns the commands in a text that name a script, check, benchmark, study or experiment that does not exist. */
export function unknownNames(text: string): string[] {
  return NAMED.flatMap(([pattern, exists]) =>
    [...text.matchAll(pattern)].flatMap(([command, name = '']) => (exists(name) ? [] : [command])),
  )
}

/** Returns the `hearsay` and `hearsay-lab` commands of a shell script, each as a list of words. */
export function invocationsIn(script: string): string[][] {
  const lines = script.replaceAll('\\\n', ' ').replaceAll(/(?:^| )# .*| "\$@"/gm, '')
  return [...lines.matchAll(INVOCATION)].map(([, program = '', rest = '']) => [
    program,
    ...(rest.match(WORD) ?? []).map((word) => word.replaceAll(/'([^']*)'|"([^"]*)"/g, '$1$2')),
  ])
}

/** Parses a command with the real parser, without running it. Returns the usage error, if there is one. */
export async function usageError([name, ...args]: readonly string[]): Promise<string | undefined> {
  const program = name === 'hearsay' ? await createFullProgram() : createProgram()
  silence(program)
  program.hook('preAction', (_program, command) => {
    if (command.parent?.name() === 'study' && command.name() === 'run')
      resolveParameters(chooseStudy(command.args[0] ?? ''), { parameters: command.opts<StudyRunOptions>().set ?? {} })
    throw new CommanderError(0, 'parsed', 'parsed')
  })
  try {
    await program.parseAsync(args, { from: 'user' })
    return undefined
  } catch (error) {
    return error instanceof CommanderError && error.exitCode === 0 ? undefined : (error as Error).message
  }
}

function silence(command: Command): void {
  command.exitOverride().configureOutput({ writeOut() {}, writeErr() {} })
  command.commands.forEach(silence)
}
