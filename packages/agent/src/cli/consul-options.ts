import { type Command, Option } from 'commander'

/** The options that {@link addConsulOptions} adds. */
export interface ConsulOptions {
  readonly token?: string
  readonly tokenFile?: string
  readonly datacenter?: string
  readonly stale?: boolean
  readonly namespace?: string
  readonly partition?: string
}

const OPTIONS = [
  ['--token <TOKEN>', 'the token to send; other users can see it in the process list (CONSUL_HTTP_TOKEN)'],
  ['--token-file <FILE>', 'a file with the token (HEARSAY_TOKEN_FILE)'],
  ['--datacenter <NAME>', "the datacenter to ask (default: the agent's own)"],
  ['--stale', 'allow an answer from a copy that may be out of date'],
  ['--namespace <NAME>', 'only "default" exists'],
  ['--partition <NAME>', 'only "default" exists'],
] as const

/** Adds the options that Consul's commands share. */
export function addConsulOptions(command: Command): Command {
  for (const [flags, help] of OPTIONS) command.addOption(new Option(flags, help).helpGroup('As in Consul:'))
  return command
}

/** Adds `--shell` and `--no-shell` to a command that runs another. */
export function addShellOptions(command: Command): Command {
  return command
    .option('--shell', 'join the words of the command, and run them in $SHELL')
    .option('--no-shell', 'run the command directly')
}

/** Returns the program and arguments that run a command in the user's shell, as Consul does. */
export function inShell(command: readonly string[]): string[] {
  return [process.env['SHELL'] || '/bin/sh', '-c', command.join(' ')]
}
