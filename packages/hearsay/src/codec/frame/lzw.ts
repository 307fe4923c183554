/** Constants for LZW as in Go's compress/lzw: 8-bit literals, least significant bit first. */

/** The code that resets the dictionary. */
export const CLEAR = 256
/** The code that marks the end of the data. */
export const END = 257
/** The first dictionary code. */
export const FIRST_ENTRY = 258
/** The initial code width in bits. */
export const MIN_WIDTH = 9
/** The maximum code width in bits. */
export const MAX_WIDTH = 12
/** The number of possible codes. */
export const CODES = 4096
