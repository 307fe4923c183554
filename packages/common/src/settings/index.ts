// The parser of the settings that the agent and `optionsFromEnv()` share.
export * from './read-file.ts'
export * from './read-node-settings.ts'
export * from './settings.ts'
export * from './values.ts'
export * from './variables.ts'
