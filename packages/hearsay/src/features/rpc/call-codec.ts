import { badOption, checkOptions, SIGNAL } from 'hearsay-common'
import { isThenable } from 'hearsay-common/io'
import {
  CODEC,
  type Codec,
  type CodecOption,
  type Decoded,
  decodeValue,
  type Encodable,
  encodeForCopy,
  resolveCodec,
} from '../../plugin-api/codec.ts'
import { checkOpening, type Handle, HandlerHandle } from '../../plugin-api/handle.ts'
import type { Context } from '../../plugin-api/context.ts'

/**
 * The `codec` option of a method: a single codec, or separate codecs for requests and responses. Default: `'bytes'`.
 */
export type CallCodec = CodecOption | { readonly request?: CodecOption; readonly response?: CodecOption }

/** The type of a request or response after a {@link CallCodec} has decoded it. */
export type CallValue<C, Part extends 'request' | 'response'> = Decoded<
  C extends Record<Part, infer P> ? P : C extends CodecOption ? C : 'bytes'
>

/**
 * The type of value that a {@link CallCodec} accepts as a request or response. With the `'bytes'` codec, the value is
 * optional.
 */
export type CallInput<C, Part extends 'request' | 'response'> =
  | Encodable<CallValue<C, Part>>
  | ([CallValue<C, Part>] extends [Uint8Array] ? void : never)

/** Converts the requests or the responses of a method. */
interface PartCodec {
  /**
   * Encodes a value. Later calls never overwrite the returned bytes. @throws {HearsayError} `ERR_BAD_OPTION` or
   * `ERR_NOT_PLAIN`
   */
  encode(value: unknown): Uint8Array
  /** @throws {HearsayError} `ERR_UNDECODABLE` */
  decode(payload: Uint8Array): unknown
}

/** Returns whether a `codec` option specifies separate codecs for requests and responses. */
export function hasParts(codec: unknown): codec is Readonly<Record<string, CodecOption | undefined>> {
  return typeof codec === 'object' && codec !== null && ['request', 'response', 'state'].some((part) => part in codec)
}

/** @throws {HearsayError} `ERR_BAD_OPTION` */
export function resolveCallCodec(codec: CallCodec = 'bytes'): Record<'request' | 'response', PartCodec> {
  const parts = hasParts(codec) ? codec : { request: codec, response: codec }
  const { request, response } = checkOptions(parts, { request: CODEC, response: CODEC }, 'codec')
  return { request: partCodec(request, 'the request'), response: partCodec(response, 'the response') }
}

/**
 * The shared implementation of `node.handle()` and the federation's `handle()`.
 * @param register - Installs a handler for raw bytes. Returns a function that removes the handler.
 */
export function openHandler<Call>(
  context: Context,
  name: string,
  handler: (request: never, call: Call) => unknown,
  options: { readonly codec?: CallCodec | undefined; readonly signal?: AbortSignal | undefined },
  register: (handler: (payload: Uint8Array, call: Call) => Promise<Uint8Array>) => () => void,
): Handle {
  checkOpening(context, { kind: 'method', name }, options, { codec: CODEC, signal: SIGNAL })
  if (typeof handler !== 'function') throw badOption(`the handler for "${name}" must be a function`)
  const { request, response } = resolveCallCodec(options.codec)
  const onRequest = async (payload: Uint8Array, call: Call): Promise<Uint8Array> => {
    // The next request may change the result, so it is neither awaited without need nor sent without a copy.
    const result = handler(request.decode(payload) as never, call)
    const value = isThenable(result) ? await result : result
    const bytes = response.encode(value)
    return bytes === value ? new Uint8Array(bytes) : bytes
  }
  return new HandlerHandle(context, { kind: 'request', name, signal: options.signal }, onRequest, register)
}

/** Returns the codec for a request or a response. The built-in codecs encode `undefined` as an empty payload. */
function partCodec(option: CodecOption = 'bytes', what: string): PartCodec {
  const codec: Codec<unknown> = resolveCodec(option)
  const hasUndefined = option === 'json' || option === 'structured'
  return {
    encode(value) {
      if (value === undefined && typeof option === 'string') return new Uint8Array(0)
      const bytes = encodeForCopy(codec, value)
      return bytes === value ? bytes : new Uint8Array(bytes)
    },
    decode: (payload) => (hasUndefined && payload.length === 0 ? undefined : decodeValue(codec, payload, what)),
  }
}
