import * as v from 'valibot'
import { type Body, describeIssue } from './envelope.ts'
import type { Json } from './json.ts'
import { RpcError } from './rpc-error.ts'

/** The body of a reply. */
export interface Reply {
  readonly type: string
  readonly [field: string]: Json
}

/** The services available to a workload. */
export interface WorkloadContext {
  /** An id that is unique to this instance of the node, even across restarts. */
  readonly instanceId: string
  /**
   * Delivers an update exactly once to {@link Workload.onUpdate} on every node. Updates may arrive in any order. Local
   * delivery is synchronous.
   */
  readonly publish: (update: Json) => void
}

/** Handles client requests. Every request is served immediately from local state. */
export interface Workload {
  /** Returns the reply to a request. @throws RpcError, which is sent as the reply */
  request(body: Body): Reply
  /** Applies an update from any node, including this one. Malformed updates are ignored. */
  onUpdate(update: unknown): void
}

/** Validates and returns the fields of a request. @throws RpcError 12, naming the first invalid field */
export function parseFields<T extends v.GenericSchema>(schema: T, body: Body): v.InferOutput<T> {
  const read = v.safeParse(schema, body)
  if (read.success) return read.output
  throw new RpcError('malformed-request', describeIssue(read.issues[0]))
}

/** Creates the error for an unknown request type. */
export function notSupported({ type }: Body): RpcError {
  return new RpcError('not-supported', `this workload does not support requests of type "${type}"`)
}

/** A schema for a required value of any type. */
export const anyValue: v.GenericSchema<unknown, Json> = v.custom<Json>((value) => value !== undefined, 'is missing')
