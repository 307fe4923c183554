import { loadProject } from './lint/project.ts'
import { allRules } from './lint/rules.ts'

process.exitCode = await main()

/** Prints each finding as "file:line [rule] problem; advice". Returns 1 if any finding is not a warning. */
async function main(): Promise<number> {
  const project = loadProject()
  let failures = 0
  for (const rule of allRules) {
    for (const finding of await rule.find(project)) {
      const mark = finding.warning === true ? 'warning' : rule.name
      process.stdout.write(`${finding.file}:${finding.line} [${mark}] ${finding.problem}; ${finding.advice}\n`)
      if (finding.warning !== true) failures++
    }
  }
  process.stdout.write(failures === 0 ? 'no problems found\n' : `${failures} problems\n`)
  return failures === 0 ? 0 : 1
}
