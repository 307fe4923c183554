import type { Candidates, CommandCompletions } from './completions.ts'

/** The supported shells. */
export const SHELLS = ['bash', 'zsh', 'fish'] as const

/** One of {@link SHELLS}. */
export type Shell = (typeof SHELLS)[number]

/**
 * Returns the completion script for a shell.
 *
 * Member names come from the network and are untrusted, so the scripts must never let the shell evaluate them.
 */
export function completionScript(shell: Shell, commands: readonly CommandCompletions[]): string {
  return SCRIPTS[shell](commands)
}

const SCRIPTS: Readonly<Record<Shell, (commands: readonly CommandCompletions[]) => string>> = { bash, zsh, fish }

/** Returns the subcommand paths as a `case` pattern. */
function paths(commands: readonly CommandCompletions[]): string {
  return commands.flatMap(({ path }) => (path === '' ? [] : [`'${path}'`])).join('|')
}

/**
 * Returns the branches of the shell script's `case` statement. Each command has a branch, and so does each flag that
 * takes a value.
 */
function branches(
  commands: readonly CommandCompletions[],
  branch: (pattern: string, candidates: Candidates) => string,
): string {
  const flags = commands.flatMap(({ path, values }) =>
    [...values].map(([flag, candidates]) => branch(`'${path} ${flag}'`, candidates)),
  )
  const others = commands.map(({ path, ...candidates }) => branch(`'${path} '*`, candidates))
  return [...flags, ...others.toReversed()].join('\n') // 'store get ' must precede 'store '
}

/** Generates the bash script. Do not use `compgen -W` here: it would execute shell code hidden in a member name. */
function bash(commands: readonly CommandCompletions[]): string {
  return `# hearsay: completion for bash. Use it with: source <(hearsay completion bash)
_hearsay() {
  local current="\${COMP_WORDS[COMP_CWORD]}" previous="\${COMP_WORDS[COMP_CWORD-1]}" at='' word words='' members=''
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case "\${at:+$at }$word" in ${paths(commands)}) at="\${at:+$at }$word" ;; esac
  done
  case "$at $previous" in
${branches(commands, (pattern, { words, members }) => `    ${pattern}) words='${words.join(' ')}' members=${members ? 'yes' : "''"} ;;`)}
  esac
  COMPREPLY=()
  while IFS= read -r word; do
    [[ -n $word && $word == "$current"* ]] && COMPREPLY+=("$(printf '%q' "$word")")
  done < <(printf '%s\\n' $words; [[ -n $members ]] && hearsay members 2> /dev/null | cut -f 1)
}
complete -o default -F _hearsay hearsay
`
}

function zsh(commands: readonly CommandCompletions[]): string {
  return `#compdef hearsay
# hearsay: completion for zsh. Use it with: source <(hearsay completion zsh)
_hearsay() {
  local at='' word members=''
  local -a candidates
  for word in "\${(@)words[2,CURRENT-1]}"; do
    case "\${at:+$at }$word" in (${paths(commands)}) at="\${at:+$at }$word" ;; esac
  done
  case "$at \${words[CURRENT-1]}" in
${branches(commands, (pattern, { words, members }) => `    (${pattern}) candidates=(${words.join(' ')}) members=${members ? 'yes' : "''"} ;;`)}
  esac
  [[ -n $members ]] && candidates+=("\${(@f)$(hearsay members 2> /dev/null | cut -f 1)}")
  if (( \${#candidates} )); then compadd -- "\${(@)candidates}"; else _files; fi
}
compdef _hearsay hearsay
`
}

function fish(commands: readonly CommandCompletions[]): string {
  return `# hearsay: completion for fish. Use it with: hearsay completion fish | source
function __hearsay_candidates
  set -l at ''
  set -l before (commandline -opc)
  for word in $before[2..-1]
    switch (string trim -- "$at $word")
      case ${paths(commands).replaceAll('|', ' ')}
        set at (string trim -- "$at $word")
    end
  end
  switch "$at $before[-1]"
${branches(commands, (pattern, candidates) => `    case ${pattern.replace(/'\*$/, "*'")}\n      ${fishCommands(candidates)}`)}
  end
end
complete -c hearsay -f -a '(__hearsay_candidates)'
`
}

function fishCommands({ words, members }: Candidates): string {
  const own = words.length === 0 ? [] : [`printf '%s\\n' ${words.join(' ')}`]
  const names = members ? ['hearsay members 2> /dev/null | cut -f 1'] : []
  return [...own, ...names].join('; ') || '__fish_complete_path (commandline -ct)'
}
