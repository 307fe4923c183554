import type { TopicReport } from 'hearsay/unstable/admin'
import type { HealthStatus } from 'hearsay/plugins'
import type { TopicGapLine, Versioned } from '../http/responses.ts'

/** The first part of a value or a payload. */
export interface Preview {
  /** The size of the whole value, in bytes. */
  readonly bytes: number
  /** Whether the value is binary, meaning that its first bytes are not UTF-8 text. If true, `text` is hexadecimal. */
  readonly isBinary: boolean
  readonly isTruncated: boolean
  readonly text: string
  /**
   * Present if `text` shows a decoded value of the `structured` codec. With `json`, writing `text` with that codec gives
   * the same bytes. With `javascript`, `text` is only for display.
   */
  readonly notation?: 'json' | 'javascript'
}

/** The latest result of a health check. */
export interface CheckSummary {
  readonly node: string
  /** The name of the checked service. Null if the check applies to the whole node. */
  readonly service: string | null
  /** The id of the checked service instance. Null if the check applies to the whole node. */
  readonly instance: string | null
  readonly id: string
  readonly name: string
  readonly status: HealthStatus
  /** Whether this check result is out of date because its node has failed or is restarting. */
  readonly isStale: boolean
  /** The output of the check. If there is no output, this holds the check's notes. */
  readonly output: string
}

/**
 * The response to `GET services`. An instance's status is the worst status of any check on that instance or on its
 * node.
 */
export interface ServicesResponse extends Versioned {
  /** Whether the agent has received its first copy of the catalog. */
  readonly isReady: boolean
  readonly services: readonly (Readonly<Record<HealthStatus, number>> & {
    readonly name: string
    readonly tags: readonly string[]
  })[]
  /** The number of checks that are not passing. The first 200 of them are in `checks`. */
  readonly failingChecks: number
  readonly checks: readonly CheckSummary[]
}

/** `GET service`. */
export interface ServiceResponse extends Versioned {
  readonly isReady: boolean
  /** The service's DNS name. Null if the service name is not a valid DNS label. */
  readonly dnsName: string | null
  readonly instances: readonly {
    readonly node: string
    readonly id: string
    readonly address: string
    /** The worst status among the instance's checks and its node's checks. */
    readonly status: HealthStatus
    readonly tags: readonly string[]
    readonly checks: readonly CheckSummary[]
  }[]
}

/** One topic's statistics, summed over all members that reported on it. */
export interface TopicSummary extends Pick<TopicReport, 'name' | 'published' | 'received' | 'gaps' | 'buffered'> {
  /** The number of members that have published to the topic. */
  readonly publishers: number
  /** The number of members that subscribe to the topic. */
  readonly subscribers: number
  /** The number of members whose publishing is blocked by slow subscribers. */
  readonly blocked: number
}

/** `GET topics`. */
export interface TopicsResponse extends Versioned {
  readonly topics: readonly TopicSummary[]
  /** The report of each member that uses the topic. Empty unless the request has a `name` parameter. */
  readonly members: readonly (TopicReport & { readonly member: string })[]
  /** The number of members that answered. The others are listed by name in `silent`. */
  readonly answered: number
  readonly silent: readonly string[]
  /** Whether there may be more topics than are listed. */
  readonly isTruncated: boolean
}

/** One line of `GET tail`. */
export type TailLine =
  | {
      readonly type: 'message'
      readonly at: number
      readonly id: string
      readonly from: string
      readonly payload: Preview
    }
  | { readonly type: 'gap'; readonly at: number; readonly gap: TopicGapLine }
  | { readonly type: 'skipped'; readonly at: number; readonly count: number }

/** A row in a key listing: either a key, or a folder that groups all keys with a common prefix. */
export interface KeyRow {
  readonly key: string
  readonly isFolder: boolean
  /** A preview of the value. Null for folders, and for keys in the strong store. */
  readonly value: Preview | null
}

/** `GET store/keys`. */
export interface KeyPageResponse extends Versioned {
  readonly keys: readonly KeyRow[]
  /** Pass this as `after` for the next page. Null on the last page. */
  readonly next: string | null
}

/** `GET store/value`. */
export interface StoreValueResponse extends Versioned {
  /**
   * The key's current value, followed by up to 7 conflicting values from concurrent writes. Empty if the key does not
   * exist.
   */
  readonly values: readonly Preview[]
  readonly valueCount: number
  readonly writtenAt: number | null
  readonly expiresAt: number | null
  /** The time until the key expires. */
  readonly ttlMs: number | null
  /** The member that signed the write, in strict mode. */
  readonly writer: string | null
}

/** `GET kv/keys`. */
export interface KvKeysResponse extends KeyPageResponse {
  readonly backend: 'gossip' | 'strong'
  /** False while the agent is still syncing keys from its peers. */
  readonly isComplete: boolean
}

/** `GET kv`. */
export interface KvValueResponse extends Versioned {
  /** Null if the key does not exist. */
  readonly value: Preview | null
  /** An unsigned 64-bit number, in decimal. */
  readonly flags: string
  /**
   * The index to pass as `cas` in a compare-and-set write. It is 0 if the key does not exist, and null if there is no
   * strong store.
   */
  readonly modifyIndex: number | null
  /** The session that has locked the key. */
  readonly session: string | null
}

/** `PUT kv`, `DELETE kv` and `DELETE kv/session`. */
export interface KvChangeResponse extends Versioned {
  readonly done: true
}

/** `GET kv/sessions`. */
export interface SessionsResponse extends Versioned {
  /** The kind of store that holds the keys. Sessions exist only with `strong`. */
  readonly backend: 'gossip' | 'strong'
  readonly sessions: readonly {
    readonly id: string
    readonly name: string
    readonly node: string
    /** The TTL as the client wrote it, such as `15s`. Empty if the session does not expire. */
    readonly ttl: string
    /** False if the session has ended but its locks have not been released yet. */
    readonly isValid: boolean
    readonly locks: readonly string[]
  }[]
  /** Whether some sessions or locks were left out of the response. */
  readonly isTruncated: boolean
}

/** The response of `GET /v1/hearsay/cluster-stores`: the replicated stores of all members. */
export interface ClusterStoresResponse extends Versioned {
  /** Whether a member may have more stores than it has listed. */
  readonly isTruncated: boolean
  readonly stores: readonly {
    readonly name: string
    /** The number of keys in the largest replica. */
    readonly size: number
    readonly replicas: number
    /** The name of the codec, or null if it is a custom one, or only agents have the store. */
    readonly codec: string | null
    /** The options that all replicas should share. A merge function is listed as `all`. */
    readonly settings: {
      readonly conflicts: Readonly<Record<string, 'all' | 'last-writer'>>
      readonly tombstoneMs: number
      readonly maxValueBytes: number
      readonly maxKeys: number
      readonly causalMs: number
    }
  }[]
  /** The members that gave no valid answer. */
  readonly silent: readonly string[]
}
