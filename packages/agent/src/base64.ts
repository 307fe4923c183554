/** Returns whether `text` is padded base64. Valibot's own check overflows the stack on megabytes of input. */
export function isBase64(text: string): boolean {
  return text.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(text)
}
