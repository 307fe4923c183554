/** The agent: a node with interfaces for operators and other programs. */
export { Agent, type AgentOptions, createAgent, type Reloaded } from './agent.ts'
export type { AgentStoreOptions } from './agent-stores.ts'
export { agentOptions, logOptions } from './config/agent-options.ts'
export { checkConfig, type CheckedConfig } from './config/check-config.ts'
export { ConfigError } from './config/config-error.ts'
export { LiveConfig } from './config/live-config.ts'
export { type ConfigSources, loadConfig, type LoadedConfig } from './config/load-config.ts'
export { flagOf, type Setting, type SettingKind, SETTINGS, variableOf } from './config/settings.ts'
export type { AlertsAnswer, SilencesAnswer } from './http/alertmanager-routes.ts'
export type { HandlerOptions } from './handlers/handler-options.ts'
export type { HandlerStats } from './handlers/handler-stats.ts'
export type {
  AggregateAnswer,
  ArrivalLine,
  CoordinatesAnswer,
  ErrorAnswer,
  EventAnswer,
  EventLine,
  EventLinePayload,
  InfoAnswer,
  JoinAnswer,
  LeaveAnswer,
  MembersAnswer,
  PublishAnswer,
  QueryAnswerLine,
  RemoveAnswer,
  RpcAnswer,
  RttAnswer,
  StatsAnswer,
  TagsAnswer,
  TopicLine,
  TraceAnswer,
} from './http/shapes.ts'
export type { KeysAnswer, RotationLine } from './http/key-shapes.ts'
export type { LogLevelAnswer, ReloadAnswer } from './http/control-routes.ts'
export type { StatusAnswer } from './http/status-shape.ts'
export type {
  DebugAnswer,
  DoctorAnswer,
  ProbesAnswer,
  ViewAnswer,
  ViewsAnswer,
  WhyAnswer,
} from './http/diagnosis-shapes.ts'
export type { Disagreement, SharedBelief } from './diagnosis/compare-views.ts'
export type { Diagnosed, Verdict } from './diagnosis/doctor.ts'
export type { Opinion } from './diagnosis/why.ts'
export type {
  ChangeLine,
  DifferenceAnswer,
  KeyDifferenceLine,
  StoredEntryLine,
  StoredLine,
  StoreLine,
  StoresAnswer,
  WrittenAnswer,
} from './http/store-shapes.ts'
export { VERSION } from './version.ts'
export { type LogOptions, openLog } from './log/agent-log.ts'
export { type AdjustableLogger, LOG_LEVELS, type LogLevel } from './log/log-level.ts'
