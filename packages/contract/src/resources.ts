/** Short names for the REST resources. Their shapes are defined in `openapi/gateway.v1.yaml`. */
import type { components, operations } from './gen/openapi.ts';

type Schemas = components['schemas'];

export type OpenApiOperations = operations;

export type EntryResource = Schemas['Entry'];
export type KeyPage = Schemas['KeyPage'];
export type PutResource = Schemas['PutResult'];
export type TxnRequestResource = Schemas['TxnRequest'];
export type TxnCompareResource = Schemas['TxnCompare'];
export type TxnOpResource = Schemas['TxnOp'];
export type TxnOpResultResource = Schemas['TxnOpResult'];
export type TxnResultResource = Schemas['TxnResult'];
export type BatchResultResource = Schemas['BatchResult'];
export type LeaseResource = Schemas['Lease'];
export type KeptAlive = Schemas['KeptAlive'];
export type KeepAliveResult = Schemas['KeepAliveResult'];
export type InstanceStatus = Schemas['InstanceStatus'];
export type InstanceHealth = Schemas['InstanceHealth'];
export type HealthCheck = Schemas['HealthCheck'];
export type Verdict = Schemas['Verdict'];
export type InstancePut = Schemas['InstancePut'];
export type InstancePatch = Schemas['InstancePatch'];
export type InstanceOverride = Schemas['InstanceOverride'];
export type Instance = Schemas['Instance'];
export type InstanceList = Schemas['InstanceList'];
export type Heartbeat = Schemas['Heartbeat'];
export type InstancesAtUrls = Schemas['InstancesAtUrls'];
export type OverrideList = Schemas['OverrideList'];
export type Observer = Schemas['Observer'];
export type ObserverList = Schemas['ObserverList'];
export type StillCalled = Schemas['StillCalled'];
export type Call = Schemas['Call'];
export type CallList = Schemas['CallList'];
export type TrafficCounts = Schemas['TrafficCounts'];
export type TrafficRow = Schemas['TrafficRow'];
export type TrafficProblem = Schemas['TrafficProblem'];
export type Traffic = Schemas['Traffic'];
export type TrafficBy = components['parameters']['trafficBy'];
export type RouteTarget = Schemas['RouteTarget'];
export type RouteRule = Schemas['RouteRule'];
export type Rules = Schemas['Rules'];
export type RolloutStart = Schemas['RolloutStart'];
export type RolloutPatch = Schemas['RolloutPatch'];
export type Rollout = Schemas['Rollout'];
export type Lanes = Schemas['Lanes'];
export type Origin = Schemas['Origin'];
export type SyncStatus = Schemas['SyncStatus'];
export type LanesPut = Schemas['LanesPut'];
export type ConfigFormat = Schemas['ConfigFormat'];
export type ConfigLayer = Schemas['ConfigLayer'];
export type ConfigLayerSummary = Schemas['ConfigLayerSummary'];
export type ConfigFields = Schemas['ConfigFields'];
export type ConfigVersion = Schemas['ConfigVersion'];
export type ConfigHistory = Schemas['ConfigHistory'];
export type ConfigDifference = Schemas['ConfigDifference'];
export type ConfigDiff = Schemas['ConfigDiff'];
export type ConfigOrigin = Schemas['ConfigOrigin'];
export type ConfigOrigins = Schemas['ConfigOrigins'];
export type ConfigReader = Schemas['ConfigReader'];
export type ReaderCounts = Schemas['ReaderCounts'];
export type ConfigReaderList = Schemas['ConfigReaderList'];
export type ConfigChangedLayer = Schemas['ConfigChangedLayer'];
export type ConfigServiceTrial = Schemas['ConfigServiceTrial'];
export type ConfigHiding = Schemas['ConfigHiding'];
export type ConfigDrift = Schemas['ConfigDrift'];
export type ConfigEffect = Schemas['ConfigEffect'];
export type ConfigRolloutState = Schemas['ConfigRolloutState'];
export type ConfigRollout = Schemas['ConfigRollout'];
export type ConfigRolloutPatch = Schemas['ConfigRolloutPatch'];
export type ConfigSummary = Schemas['ConfigSummary'];
export type ConfigList = Schemas['ConfigList'];
export type ConfigFile = Schemas['ConfigFile'];
export type ConfigFieldEdit = Schemas['ConfigFieldEdit'];
export type ConfigPatch = Schemas['ConfigPatch'];
export type ConfigApply = Schemas['ConfigApply'];
export type ConfigMistake = Schemas['ConfigMistake'];
export type EventType = Schemas['EventType'];
export type RegistryEvent = Schemas['Event'];
export type EventList = Schemas['EventList'];
export type NamespaceList = Schemas['NamespaceList'];
export type ServiceSummary = Schemas['ServiceSummary'];
export type ServiceList = Schemas['ServiceList'];
export type RegistrationResult = Schemas['RegistrationResult'];
export type MemberResource = Schemas['Member'];
export type ClusterState = Schemas['ClusterState'];
export type SecretsKeys = Schemas['SecretsKeys'];
export type ClusterStatus = Schemas['ClusterStatus'];
export type MemberMetrics = Schemas['MemberMetrics'];
export type StatusResource = Schemas['Status'];
export type LoginRequest = Schemas['Login'];
export type CurrentUser = Schemas['CurrentUser'];
export type IssuerList = Schemas['IssuerList'];
export type LoginResult = Schemas['LoggedIn'];
export type TokenRequest = Schemas['TokenRequest'];
export type ScopedToken = Schemas['ScopedToken'];
export type Problem = Schemas['Problem'];

/** Selects the instances that pass every filter. */
export type InstanceFilter = {
  /** An instance must have one of these statuses. Default: any, but the `instances` of a view then has only those that are `up`. */
  readonly status?: readonly InstanceStatus[];
  /** An instance must have one of these healths. Default: any. */
  readonly health?: readonly InstanceHealth[];
  /** An instance must be in this zone. Default: any. */
  readonly zone?: string;
  /** The name under which another cluster is imported, or `local` for this cluster's own instances. Default: any. */
  readonly cluster?: string;
  /**
   * An exact version, or a caret range as in npm, such as `^2.1`. `^0.2` excludes 0.3, and both exclude prereleases such as
   * `2.1.0-rc1`. Other ranges are refused. Default: any.
   */
  readonly version?: string;
  /** An instance must have all of these tags. By default it needs none. */
  readonly tag?: readonly string[];
  /** An instance must have all of this metadata, such as `{ team: 'blue' }`. By default it needs none. */
  readonly metadata?: Readonly<Record<string, string>>;
};
