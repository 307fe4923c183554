import type { Agent } from '../../packages/agent/src/index.ts'

/** Sends an authenticated request to a path under `/v1/hearsay/`. */
export function fetchApi(
  { httpAddress, token }: Pick<Agent, 'httpAddress' | 'token'>,
  path: string,
  init: Omit<RequestInit, 'headers'> & { readonly headers?: Readonly<Record<string, string>> } = {},
): Promise<Response> {
  const headers = { ...init.headers, authorization: `Bearer ${token}` }
  return fetch(`http://${httpAddress}/v1/hearsay/${path}`, { ...init, headers })
}
