import { type Argument, type Command, Help, type Option } from 'commander'
import { variableName } from 'hearsay-common/settings'
import { describe, expect, it } from 'vitest'
import { createFullProgram } from '../../../packages/agent/src/cli/program.ts'
import { flagName, SETTINGS } from '../../../packages/agent/src/config/settings.ts'
import { createProgram } from '../../../packages/lab/src/cli/program.ts'
import { code, expectPage, table } from './page.ts'

const help = new Help()

/** Turns a help text into Markdown. */
function prose(text: string): string {
  return text.replaceAll(/"([^"]+)"|(?<![\w-])(--[a-z][\w-]*|\S*:\/\/[^\s,;)]*|\$?[A-Z]+_[A-Z_]+|\*)/g, '`$1$2`')
}

function flagsOf({ flags }: Option): string {
  return code(flags.replaceAll(/[<>]/g, ''))
}

function usageOf(argument: Argument): string {
  const name = argument.name() + (argument.variadic ? '…' : '')
  return argument.required ? name : `[${name}]`
}

function leavesOf(command: Command): Command[] {
  if (command.commands.length === 0) return [command]
  return help
    .visibleCommands(command)
    .filter((child) => child.name() !== 'help')
    .flatMap(leavesOf)
}

function pathOf(command: Command): string {
  return command.parent?.parent ? `${pathOf(command.parent)} ${command.name()}` : command.name()
}

/** Returns a table of commands, and removes them from `unlisted`. The page itself explains the `shared` options. */
function commandTable(unlisted: Map<string, Command>, names: readonly string[], shared: readonly Option[]): string {
  const isShared = (option: Option): boolean =>
    option.long === '--json' ||
    shared.some((one) => one.flags === option.flags && one.description === option.description)
  const rows = names.flatMap((name) => {
    const parent = unlisted.get(name) ?? expect.fail(`the command ${name} is unknown, or listed twice`)
    unlisted.delete(name)
    return leavesOf(parent).map((command) => [
      code([pathOf(command), ...command.registeredArguments.map(usageOf)].join(' ')),
      prose(command.description()),
      command.options
        .filter((option) => !option.hidden && !isShared(option))
        .map(flagsOf)
        .join(', '),
    ])
  })
  return table(['Command', 'Description', 'Flags'], rows)
}

function commandsOf(program: Command): Map<string, Command> {
  return new Map(program.commands.map((command) => [command.name(), command]))
}

describe('the command reference', () => {
  it('matches the help of hearsay', async () => {
    const program = await createFullProgram()
    const leaves = leavesOf(program)
    const optionsOf = (path: string, group?: string): Option[] =>
      leaves
        .filter((command) => pathOf(command) === path)
        .flatMap(({ options }) => options.filter((option) => group === undefined || option.helpGroupHeading === group))
    const flags = (options: readonly Option[]): string =>
      options.map((option) => `* ${flagsOf(option)}: ${prose(help.optionDescription(option))}`).join('\n')
    const [connection, agent] = [optionsOf('info'), optionsOf('agent')]
    const [visitor, consul] = [optionsOf('members', 'Without an agent:'), optionsOf('kv get', 'As in Consul:')]
    const unlisted = commandsOf(program)
    const settings = SETTINGS.map((setting) => [
      agent.filter(({ long }) => long === `--${flagName(setting)}`).map(flagsOf)[0] ?? expect.fail(setting.key),
      code(variableName(setting)),
      code(setting.key),
      prose(setting.help),
    ])
    const visitors = leaves.filter(({ options }) => options.some((one) => one.helpGroupHeading === 'Without an agent:'))
    await expectPage('cli', 'the help texts', {
      commands: (...names) => commandTable(unlisted, names, [...connection, ...visitor, ...consul, ...agent]),
      'connection-flags': () => flags(connection),
      'visitor-flags': () => flags(visitor),
      'consul-flags': () => flags(consul),
      visitors: () => code(...visitors.map(pathOf)),
      settings: () => table(['Flag', 'Variable', 'Key in the file', 'Description'], settings),
    })
    expect([...unlisted.keys()], 'the table of settings stands for "agent"').toEqual(['agent'])
  })

  it('matches the help of hearsay-lab', async () => {
    const unlisted = commandsOf(createProgram())
    await expectPage('lab-cli', 'the help texts', { commands: (...names) => commandTable(unlisted, names, []) })
    expect([...unlisted.keys()]).toEqual([])
  })
})
