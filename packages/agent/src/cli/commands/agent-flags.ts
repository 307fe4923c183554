import { Option } from 'commander'
import { type Setting, variableName } from 'hearsay-common/settings'
import { flagName, SETTINGS } from '../../config/settings.ts'

/** The values that commander collected for each flag on the command line. */
export type CollectedFlags = Readonly<Record<string, readonly string[] | undefined>>

/** Returns one commander option for each agent setting. */
export function settingOptions(): Option[] {
  return SETTINGS.map((setting) => {
    const { kind, placeholder, help } = setting
    const value = kind === 'switch' ? '[YES|NO]' : `<${placeholder}>`
    const alias = setting.alias === undefined ? '' : `--${setting.alias}, `
    const option = new Option(`${alias}--${flagName(setting)} ${value}`, `${help} [${variableName(setting)}]`)
    return option
      .preset('yes')
      .argParser((text: string, previous: readonly string[] | undefined) => [...(previous ?? []), text])
  })
}

/** Returns the values of the command-line flags, keyed by setting. */
export function flagsBySetting(collected: CollectedFlags): Record<string, readonly string[]> {
  const entries = SETTINGS.map((setting): [string, readonly string[] | undefined] => [
    setting.key,
    collected[attributeName(setting)],
  ])
  return Object.fromEntries(entries.filter((entry): entry is [string, readonly string[]] => entry[1] !== undefined))
}

function attributeName(setting: Setting): string {
  return new Option(`--${flagName(setting)}`).attributeName()
}
