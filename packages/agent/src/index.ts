/** The hearsay agent: a node with an HTTP API, Serf RPC, metrics and event handlers. */
export {
  ConfigError,
  type Setting,
  type SettingEntry,
  type SettingKind,
  type SettingsMap,
  type SettingValue,
  type SourcedValue,
  variableName,
} from 'hearsay-common/settings'
export type { MetricLabels, MetricObservations, OpenTelemetryMeter, TopicReport } from 'hearsay/unstable/admin'
export { Agent, type AgentNode, type AgentOptions, createAgent, type ReloadResult } from './agent.ts'
export type { AgentPlugins, Reconfigurable } from './options.ts'
export type { AgentStoreOptions } from './agent-stores.ts'
export type { AgentFederationOptions, WanOptions } from './federation/wan-node.ts'
export { agentOptions, logOptions } from './config/agent-options.ts'
export { checkConfig, type CheckedConfig } from './config/check-config.ts'
export type { AclOptions, AclToken } from './consul/acl.ts'
export { LiveConfig } from './config/live-config.ts'
export { type ConfigSources, loadConfig, type LoadedConfig } from './config/load-config.ts'
export { flagName, SETTINGS } from './config/settings.ts'
export type { DnsOptions } from './dns/dns-options.ts'
export type { DnsRecordLine, DnsResponse } from './dns/dns-routes.ts'
export type { DnsStatus } from './dns/message.ts'
export type { IdentityResponse, SessionResponse } from './http/authentication.ts'
export type { AlertsResponse, SilencesResponse } from './http/alertmanager-routes.ts'
export type { HandlerOptions } from './handlers/handler-options.ts'
export type { HandlerStats } from './handlers/handler-stats.ts'
export type {
  AgentStats,
  AggregateInfo,
  ArrivalLine,
  BroadcastLine,
  CoordinatesResponse,
  ErrorResponse,
  EventResponse,
  EventLine,
  UserEventLine,
  InfoResponse,
  JoinResponse,
  BootstrapResponse,
  LeaveResponse,
  LiveResponse,
  MembersResponse,
  OpenApiDocument,
  PartitionInfo,
  PayloadLine,
  PublishResponse,
  QueryLine,
  QueryResponseLine,
  ReadyResponse,
  RemoveResponse,
  RespondResponse,
  RpcInfo,
  RttResponse,
  StatsResponse,
  TagsResponse,
  TopicGapLine,
  TopicLine,
  TopicMessageLine,
  TraceResponse,
  Versioned,
} from './http/responses.ts'
export type { EvidenceResponse, RevokeResponse } from './http/evidence-routes.ts'
export type { KeysResponse, OwnKeys, RotationLine } from './http/key-responses.ts'
export type { LogLevelResponse, ReloadResponse } from './http/control-routes.ts'
export type { ReputationResponse } from './http/quarantine-routes.ts'
export type {
  RingOwnersResponse,
  RingResponse,
  RingsResponse,
  Surveyed,
} from './http/ring-routes.ts'
export type {
  ImportedMapEntry,
  MapDeleteResponse,
  MapEntriesLine,
  MapImportedLine,
  MapKey,
  MapKeysResponse,
  MapSetResponse,
  MapsResponse,
  MapValueResponse,
} from './http/map-responses.ts'
export type { StatusResponse } from './http/status-response.ts'
export type {
  DebugResponse,
  DoctorResponse,
  MatrixResponse,
  ProbedMember,
  ProbesResponse,
  TopologyResponse,
  ViewResponse,
  ViewsResponse,
  WhyResponse,
} from './http/diagnosis-responses.ts'
export type { Disagreement, ViewComparison, ViewVariant } from './diagnosis/compare-views.ts'
export type {
  ClusterSample,
  MatrixRow,
  MemberMatrix,
  ProbeGraph,
  RecentProbe,
  ReportOutcome,
  SampledMember,
} from './diagnosis/cluster-sample.ts'
export type { TimelineEntry } from './diagnosis/describe-history.ts'
export type { CheckResult, Verdict } from './diagnosis/doctor.ts'
export type { RecordSummary } from './diagnosis/quorum-survey.ts'
export type { Conclusion } from './diagnosis/explain.ts'
export type { OpinionResponse, ReportResponse, SurveyResponse } from './diagnosis/responses.ts'
export type { Survey, SurveyedMember } from './diagnosis/survey.ts'
export type { MemberExplanation, Opinion } from './diagnosis/why.ts'
export type {
  ChangeLine,
  DataLossResponse,
  DifferenceResponse,
  KeyDifferenceLine,
  EntryResponse,
  EntryLine,
  QuarantineResponse,
  RestoreLine,
  StoreLine,
  StoresResponse,
  WriteResponse,
} from './http/store-responses.ts'
export type * from './browse/responses.ts'
export type { HttpsFiles } from './http/https.ts'
export type { KubernetesOptions } from './kubernetes/options.ts'
export type { CompatibleMetrics } from './metrics/agent-metrics.ts'
export type { RecentWarning } from './recent-warnings.ts'
export type { StrongStoreOptions } from './strong/options.ts'
export { AgentServices } from './services/agent-services.ts'
export type * from './services/api.ts'
export type { FeedResponse } from './ui/feed-route.ts'
export type { LatestDoctorResponse } from './ui/latest-doctor-routes.ts'
export type { MemberChanges, MemberTransition } from './ui/member-feed.ts'
export { VERSION } from './version.ts'
export { type LogOptions, openLog } from './log/agent-log.ts'
export { type AdjustableLogger, LOG_LEVELS, type LogLevel } from './log/log-level.ts'
