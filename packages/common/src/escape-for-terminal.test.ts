import { describe, expect, it } from 'vitest'
import { escapeForTerminal } from './escape.ts'

describe('escapeForTerminal', () => {
  it('escapes control characters, bidirectional overrides and invalid bytes', () => {
    expect(escapeForTerminal('web-1 \u{1f600} ok')).toBe('web-1 \u{1f600} ok')
    expect(escapeForTerminal('\u001b[2Jgone\r\n\t\u009b')).toBe('\\u001b[2Jgone\\u000d\\u000a\\u0009\\u009b')
    expect(escapeForTerminal('a\u202eb\u061cc')).toBe('a\\u202eb\\u061cc')
    expect(escapeForTerminal('a\udc80b\udc81')).toBe('a\\udc80b\\udc81')
  })
})
