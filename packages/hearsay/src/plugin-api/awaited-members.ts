import type { Plugin } from '../node/plugin.ts'

/** The members that a node's features wait for. A feature can remember a member longer than any member list does. */
export interface AwaitedMembers {
  /** Adds a function that returns the names of the members that a feature waits for until they are removed. */
  add(source: () => readonly string[]): void
  has(name: string): boolean
}

/** An internal plugin that lets `hearsay remove` tell a forgotten member from a mistyped name. */
export function awaitedMembers(): Plugin<AwaitedMembers> {
  return {
    name: 'awaited-members',
    isInternal: true,
    setup() {
      const sources: (() => readonly string[])[] = []
      return {
        add: (source) => void sources.push(source),
        has: (name) => sources.some((source) => source().includes(name)),
      }
    },
  }
}
