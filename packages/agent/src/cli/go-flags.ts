// Lets the commands that replace one of Consul's or Serf's take the flags as those programs do.
import type { Command, Option } from 'commander'
import { parseBoolean } from 'hearsay-common'

/** The hidden subcommand behind `hearsay watch -type=TYPE`. */
export const WATCH_BY_TYPE = 'by-type'

const RENAMED: ReadonlyMap<string, string> = new Map([
  ['http-addr', 'http'],
  ['try', 'timeout'],
])

/**
 * Rewrites Go's flag syntax, such as `-port=80` and `-recurse=true`, for commander. As in Go, the flags end at the
 * first argument, so a later `-flags` can be a value. Unknown flags stay, for commander to reject.
 */
export function fromGoFlags(program: Command, args: readonly string[]): string[] {
  const rest = [...args]
  if (rest[0] === 'watch' && rest[1]?.startsWith('-') && rest.some((arg) => /^--?type(?:=|$)/.test(arg)))
    rest.splice(1, 0, WATCH_BY_TYPE)
  const result: string[] = []
  let command = program
  for (let child; (child = command.commands.find((each) => [each.name(), each.alias()].includes(rest[0] ?? ''))); ) {
    command = child
    result.push(...rest.splice(0, 1))
  }
  result.push(...takeFlags(command, rest))
  if (command.name() === 'lock' && rest[0] !== '--') result.push(...rest.splice(0, 1), ...takeFlags(command, rest))
  // The flags of a child command are its own.
  if (['lock', WATCH_BY_TYPE].includes(command.name()) && /^[^-]/.test(rest[0] ?? '')) {
    if (rest.length === 1 && !result.includes('--no-shell')) result.push('--shell')
    result.push('--')
  }
  return [...result, ...rest]
}

/** Removes the leading flags from `args`, and returns them in commander's syntax. */
function takeFlags(command: Command, args: string[]): string[] {
  const find = (name: string): Option | undefined =>
    command.options.find(({ long, short }) => long === `--${name}` || short === `-${name}`)
  const flags: string[] = []
  for (;;) {
    const [, dashes, name = '', value] = /^(--?)(\w[\w-]*)(?:=(.*))?$/s.exec(args[0] ?? '') ?? []
    if (name === 'help') args[0] = '--help'
    const option = find(RENAMED.get(name) ?? name)
    if (option === undefined) return flags
    const flag = option.long ?? `-${name}`
    const isOn = value === undefined || parseBoolean(value.replace(/^t$/i, '1').replace(/^f$/i, '0'))
    if (isOn === undefined && option.isBoolean()) return flags
    args.shift()
    if (option.required) flags.push(flag, ...(value === undefined ? args.splice(0, 1) : [value]))
    else if (option.optional && value === undefined && dashes === '--' && /^\d+$/.test(args[0] ?? ''))
      flags.push(`${flag}=${args.shift()}`)
    else if (option.optional) flags.push(`${flag}=${value ?? 'true'}`)
    else if (isOn) flags.push(flag)
    else if (find(`no-${name}`)) flags.push(`--no-${name}`)
  }
}
