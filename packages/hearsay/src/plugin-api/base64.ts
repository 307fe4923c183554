/** Encodes bytes as base64 with padding. */
export function toBase64(bytes: Uint8Array): string {
  let text = ''
  for (let at = 0; at < bytes.length; at += 8192)
    text += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + 8192)) as string
  return btoa(text)
}

/** Decodes base64. Returns `undefined` if the text is not valid base64. */
export function fromBase64(text: string): Uint8Array | undefined {
  try {
    const binary = atob(text)
    return new Uint8Array(binary.length).map((_, at) => binary.charCodeAt(at))
  } catch {
    return undefined
  }
}
