import type { Command } from 'commander'

/** Completion candidates: fixed words, and optionally the member names. */
export interface Candidates {
  readonly words: readonly string[]
  readonly members: boolean
}

/** The completion candidates for one command's arguments, and for the values of its flags. */
export interface CommandCompletions extends Candidates {
  /** The subcommand path: "" for `hearsay` itself, "store get" for a nested command. */
  readonly path: string
  /** The candidates for each flag's value. For a flag without candidates, the shell completes file names. */
  readonly values: ReadonlyMap<string, Candidates>
}

/** If an argument has this placeholder, shell completion suggests member names. */
const MEMBER_ARGUMENT = 'NODE'
const MEMBER_FLAG = 'node'

/** Collects the completions of a command and its subcommands. */
export function collectCompletions(command: Command, path = ''): readonly CommandCompletions[] {
  const children = command.commands.filter((child) => child.name() !== 'help')
  const flags = command.options.flatMap(({ long }) => (typeof long === 'string' ? [long] : []))
  const values = command.options.flatMap((option): [string, Candidates][] => {
    const members = option.attributeName() === MEMBER_FLAG
    return option.required ? [[option.long ?? '', { words: option.argChoices ?? [], members }]] : []
  })
  const positionals = command.registeredArguments
  const words = [
    ...children.map((child) => child.name()),
    ...positionals.flatMap((argument) => argument.argChoices ?? []),
    ...flags,
    '--help',
  ]
  const members = positionals.some((argument) => argument.name() === MEMBER_ARGUMENT)
  const own: CommandCompletions = { path, words, members, values: new Map(values) }
  return [own, ...children.flatMap((child) => collectCompletions(child, `${path} ${child.name()}`.trim()))]
}
