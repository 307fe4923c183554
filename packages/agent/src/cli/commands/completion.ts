import { Argument, Command } from 'commander'
import { completionsOf } from '../completion/completions.ts'
import { completionScript, type Shell, SHELLS } from '../completion/scripts.ts'
import { examples } from '../help.ts'

/** `hearsay completion`. @param root gives the whole command line, once it is made */
export function completionCommand(root: () => Command): Command {
  const command = new Command('completion')
    .description('prints the script with which a shell completes commands, flags and names of members')
    .addArgument(new Argument('<SHELL>', 'which shell').choices(SHELLS))
    .action((shell: Shell) => {
      process.stdout.write(completionScript(shell, completionsOf(root())))
    })
  return examples(command, [
    'source <(hearsay completion bash)         now; to keep it, put the line into ~/.bashrc',
    'source <(hearsay completion zsh)',
    'hearsay completion fish | source',
  ])
}
