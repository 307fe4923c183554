import type { Finding, Project } from './project.ts'

/** A lint rule. */
export interface Rule {
  readonly name: string
  readonly description: string
  find(project: Project): readonly Finding[] | Promise<readonly Finding[]>
}
