import type { Command } from 'commander'

/** What may follow somewhere: these words, and the names of members. */
export interface Candidates {
  readonly words: readonly string[]
  readonly members: boolean
}

/** What may follow a command, and the flags of it that take a value. */
export interface CommandCompletions extends Candidates {
  /** "" for `hearsay` itself, "store get" for a command of a command. */
  readonly path: string
  /** By flag. Where there are none, as for a file or a number, the shell offers files. */
  readonly values: ReadonlyMap<string, Candidates>
}

/** Whatever is called so in a command's usage is a member. */
const MEMBER = 'NODE'
const MEMBER_FLAG = 'node'

/** What may follow each command, from commander's own tree. */
export function completionsOf(command: Command, path = ''): readonly CommandCompletions[] {
  const children = command.commands.filter((child) => child.name() !== 'help')
  const flags = command.options.flatMap(({ long }) => (typeof long === 'string' ? [long] : []))
  const values = command.options.flatMap((option): [string, Candidates][] => {
    const members = option.attributeName() === MEMBER_FLAG
    return option.required ? [[option.long ?? '', { words: option.argChoices ?? [], members }]] : []
  })
  const positions = command.registeredArguments
  const words = [
    ...children.map((child) => child.name()),
    ...positions.flatMap((argument) => argument.argChoices ?? []),
    ...flags,
    '--help',
  ]
  const members = positions.some((argument) => argument.name() === MEMBER)
  const own: CommandCompletions = { path, words, members, values: new Map(values) }
  return [own, ...children.flatMap((child) => completionsOf(child, `${path} ${child.name()}`.trim()))]
}
