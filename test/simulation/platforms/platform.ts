import type { Place } from './app-process.ts'
import type { Datacenter } from './datacenter.ts'
import type { Instance } from './instance.ts'

/** The name in `HEARSAY_JOIN`. */
export const SERVICE = 'shop'

/**
 * Where the data directory is.
 *
 * - `none`: the application sets no `dataDir`.
 * - `container`: on the container's own file system.
 * - `emptyDir`: on a Kubernetes volume that outlasts a restart of the container, but not the pod.
 * - `disk`: on a volume, or on a machine's own disk.
 */
export type Storage = 'none' | 'container' | 'emptyDir' | 'disk'

/** The workload that the user has asked a platform to run. */
export interface Spec {
  readonly storage: Storage
  readonly replicas: number
  /** The number of hosts on which containers can run. */
  readonly hosts: number
  /** Kubernetes: whether a cloud controller deletes the Node object of a lost host. Default: false. */
  readonly deletesLostNodes?: boolean
  /** An autoscaling group: whether it replaces the machines that fail the load balancer's check. Default: false. */
  readonly replacesUnready?: boolean
  /** Whether the application has a record as its witness. Default: false. */
  readonly hasRecord?: boolean
}

/** A system that keeps some replicas of the application running. */
export abstract class Platform {
  readonly datacenter: Datacenter
  readonly spec: Spec
  /** The desired number of replicas. */
  replicas: number
  /** The desired version. */
  revision = 1
  /** When the user has last asked for fewer replicas. */
  scaledDownAt: number = -Infinity

  constructor(datacenter: Datacenter, spec: Spec) {
    this.datacenter = datacenter
    this.spec = spec
    this.replicas = spec.replicas
    datacenter.usesRecord = spec.hasRecord === true
  }

  /** Whether the desired number of replicas runs the desired version, and the platform plans no further change. */
  abstract get isSettled(): boolean

  scale(replicas: number): void {
    if (replicas < this.replicas) this.scaledDownAt = this.now
    this.replicas = replicas
  }

  /** Begins to replace every replica by a new version. */
  rollOut(): void {
    this.revision++
  }

  /** Runs every control loop once. Call it several times per second. */
  abstract reconcile(): Promise<void>

  /** Returns the addresses of {@link SERVICE} as an instance sees them, or undefined if it reaches no name server. */
  abstract lookUp(asker: Place): readonly string[] | undefined

  /** Returns the instances to which the load balancer sends requests. Some of them may be dead. */
  abstract routed(): readonly Instance[]

  protected get now(): number {
    return this.datacenter.net.now
  }
}
