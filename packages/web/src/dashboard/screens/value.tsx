import type { CodecName } from 'hearsay'
import type { Preview } from 'hearsay-agent'
import { bytes } from '../../views/format.ts'

const CODECS: readonly CodecName[] = ['bytes', 'text', 'json', 'structured']

/** Returns the start of a value as text. Binary values become pairs of hexadecimal digits. */
export function previewText({ text, isBinary, isTruncated }: Preview): string {
  return (isBinary ? text.replace(/..(?!$)/g, '$& ') : text) + (isTruncated ? '…' : '')
}

/** Shows a value, with its size. */
export function Value({ label, value }: { readonly label: string; readonly value: Preview }) {
  const notes = [
    bytes(value.bytes),
    value.isBinary ? 'binary, shown in hexadecimal' : value.notation === undefined ? 'text' : 'structured',
    value.isTruncated && 'only the first 64 KiB',
  ]
  return (
    <figure class="stack value">
      <figcaption class="note">
        {label}: {notes.filter(Boolean).join(', ')}
      </figcaption>
      {value.bytes > 0 && (
        <pre tabIndex={0} role="group" aria-label={label}>
          {previewText(value)}
        </pre>
      )}
    </figure>
  )
}

/** Returns a codec that the members have reported, unless this page does not know it. */
export function knownCodec(name: string | null | undefined): CodecName | undefined {
  return CODECS.find((codec) => codec === name)
}

/** Says what to type for a codec. */
export function codecHint(codec: CodecName | undefined): string {
  return codec === 'json' || codec === 'structured'
    ? `Enter JSON, because the application uses the ${codec} codec.`
    : 'Applications receive this text as UTF-8.'
}
