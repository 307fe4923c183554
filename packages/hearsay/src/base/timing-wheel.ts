/**
 * A hierarchical timing wheel (Varghese and Lauck, SOSP 1987, scheme 7): levels of 4096, 1024 and 1024 slots over integer
 * ticks, so that scheduling, cancelling and popping cost O(1) whatever is pending. A slot is an intrusive doubly linked list;
 * entries lie in one typed array, each within a line of the processor's cache, as a large simulation finds hardly any
 * of them there. Entries of equal time come out in the order in which they went in, which is what makes a simulation
 * replay.
 *
 * The wheel spans 2^32 ticks from its base; what lies further waits in an overflow list and moves in when the base does.
 */
export class TimingWheel {
  #base = 0
  /** Ticks since the base, an unsigned integer as a signed one: what is no small integer costs memory when it is passed on. */
  #rel = 0
  #size = 0
  #free = NONE
  #used = 0
  /** Entries, {@link ENTRY_WORDS} words each; see {@link NEXT} and below. */
  #words: Int32Array
  /** The same memory, for the two numbers that need more than a word: see {@link AT} and {@link KEY}. */
  #doubles: Float64Array
  /** Of each bucket its first entry and its last, side by side. */
  readonly #ends: Int32Array = new Int32Array(2 * BUCKETS).fill(NONE)
  /** One bit per slot: which slots hold anything. */
  readonly #occupied: Int32Array = new Int32Array(OVERFLOW >>> 5)
  /** One bit per word of these: which words have one. */
  readonly #summary: Int32Array = new Int32Array(OVERFLOW >>> 10)

  constructor(initialCapacity = 64) {
    this.#words = new Int32Array(Math.max(1, initialCapacity) * ENTRY_WORDS)
    this.#doubles = new Float64Array(this.#words.buffer)
  }

  /** The tick up to which the wheel has turned. */
  get now(): number {
    return this.#base + (this.#rel >>> 0)
  }

  /** How many entries are pending. */
  get size(): number {
    return this.#size
  }

  /**
   * Puts an entry in. Ticks of the past count as now.
   * @returns a handle for {@link cancel}, never 0 and never given twice
   */
  schedule(at: number, owner: number, kind: number, key: number): number {
    const entry = this.#allocate()
    this.#words[entry * ENTRY_WORDS + OWNER] = owner
    this.#words[entry * ENTRY_WORDS + KIND] = kind
    this.#doubles[entry * ENTRY_DOUBLES + KEY] = key
    this.#setAt(entry, at)
    this.#insert(entry)
    this.#size++
    return this.handleOf(entry)
  }

  /** Takes an entry out. A handle that fired or was cancelled before is ignored. @returns whether it was pending */
  cancel(handle: number): boolean {
    const entry = this.entryOf(handle)
    if (entry === NONE) return false
    this.#unlink(entry)
    this.#release(entry)
    return true
  }

  /**
   * Gives a pending entry another tick, behind all that is due then already. Its handle stays good.
   * @returns whether it was pending
   */
  move(handle: number, at: number): boolean {
    const entry = this.entryOf(handle)
    if (entry === NONE) return false
    this.#unlink(entry)
    this.#setAt(entry, at)
    this.#insert(entry)
    return true
  }

  /** The handle of a pending entry. */
  handleOf(entry: number): number {
    return (this.#words[entry * ENTRY_WORDS + GENERATION] as number) * HANDLE_BASE + entry
  }

  /** The entry behind a pending handle, or -1. */
  entryOf(handle: number): number {
    const generation = Math.floor(handle / HANDLE_BASE)
    const entry = handle - generation * HANDLE_BASE // a remainder of doubles would be slow
    if (entry >= this.#used || this.#words[entry * ENTRY_WORDS + BUCKET] === NONE) return NONE
    return this.#words[entry * ENTRY_WORDS + GENERATION] === generation ? entry : NONE
  }

  /** The earliest tick at which something is due, or Infinity. */
  nextAt(): number {
    if (this.#size === 0) return Number.POSITIVE_INFINITY
    for (let level = 0; level < LEVELS; level++) {
      const bucket = this.#firstFrom(level, slotOf(level, this.#rel))
      if (bucket !== NONE) return level === 0 ? this.atOf(this.#ends[2 * bucket] as number) : this.#earliest(bucket)
    }
    return this.#earliest(OVERFLOW)
  }

  /**
   * Takes the earliest entry that is due at or before `limit`; the wheel turns to its tick, or to `limit` if there is
   * none (it stands still if `limit` is infinite). The entry's columns stay readable until the next call of any method.
   * @returns the entry, or -1
   */
  pop(limit: number): number {
    const last = Math.floor(limit) // a fraction would stay in `now` for ever
    for (;;) {
      const bucket = this.#firstFrom(0, slotOf(0, this.#rel))
      const rel = bucket === NONE ? 0 : (this.#rel & ~0xfff) | bucket
      const due = bucket === NONE ? this.#coarseBound() : this.#base + (rel >>> 0)
      if (due > last || due === Number.POSITIVE_INFINITY) {
        if (last > this.now && last !== Number.POSITIVE_INFINITY) this.#turnTo(last)
        return NONE
      }
      if (bucket === NONE)
        this.#turnTo(due) // which brings a coarse slot down
      else {
        this.#rel = rel
        return this.#takeFirst(bucket)
      }
    }
  }

  /**
   * Looks at what is due next without taking it, as far as the finest level shows it: up to 4096 ticks.
   * @param into filled with entries in the order in which they are due, so far
   * @returns how many there are
   */
  upcoming(into: Int32Array): number {
    let found = 0
    let bucket = this.#firstFrom(0, slotOf(0, this.#rel))
    while (bucket !== NONE && found < into.length) {
      let entry = this.#ends[2 * bucket] as number
      while (entry !== NONE && found < into.length) {
        into[found++] = entry
        entry = this.#words[entry * ENTRY_WORDS + NEXT] as number
      }
      bucket = bucket + 1 === FIRST[1] ? NONE : this.#firstFrom(0, bucket + 1)
    }
    return found
  }

  atOf(entry: number): number {
    return this.#doubles[entry * ENTRY_DOUBLES + AT] as number
  }

  ownerOf(entry: number): number {
    return this.#words[entry * ENTRY_WORDS + OWNER] as number
  }

  kindOf(entry: number): number {
    return this.#words[entry * ENTRY_WORDS + KIND] as number
  }

  keyOf(entry: number): number {
    return this.#doubles[entry * ENTRY_DOUBLES + KEY] as number
  }

  /** When the first coarse slot that holds anything begins, or Infinity: enough to know where to turn to. */
  #coarseBound(): number {
    for (let level = 1; level < LEVELS; level++) {
      const bucket = this.#firstFrom(level, slotOf(level, this.#rel))
      if (bucket === NONE) continue
      const above = Math.floor((this.#rel >>> 0) / SPAN[level + 1]!) * SPAN[level + 1]!
      return this.#base + above + (bucket - FIRST[level]!) * SPAN[level]!
    }
    return this.#earliest(OVERFLOW) // far-off turns are skipped, not walked through
  }

  #earliest(bucket: number): number {
    let earliest = Number.POSITIVE_INFINITY
    for (
      let entry = this.#ends[2 * bucket] as number;
      entry !== NONE;
      entry = this.#words[entry * ENTRY_WORDS + NEXT] as number
    ) {
      if ((this.#doubles[entry * ENTRY_DOUBLES + AT] as number) < earliest)
        earliest = this.#doubles[entry * ENTRY_DOUBLES + AT] as number
    }
    return earliest
  }

  /** Moves now forward and brings down every coarse slot whose span it enters. Nothing is due before `tick`. */
  #turnTo(tick: number): void {
    if (tick - this.#base >= TURN) {
      this.#base += Math.floor((tick - this.#base) / TURN) * TURN
      this.#rel = (tick - this.#base) | 0
      this.#cascade(OVERFLOW)
      return
    }
    const before = this.#rel
    const after = (tick - this.#base) | 0
    this.#rel = after
    for (let level = LEVELS - 1; level > 0; level--) {
      const shift = SHIFT[level]!
      if (before >>> shift !== after >>> shift) this.#cascade(FIRST[level]! + slotOf(level, after))
    }
  }

  #cascade(bucket: number): void {
    let entry = this.#ends[2 * bucket] as number
    this.#ends[2 * bucket] = NONE
    this.#ends[2 * bucket + 1] = NONE
    if (bucket !== OVERFLOW) this.#clearBit(bucket)
    while (entry !== NONE) {
      const next = this.#words[entry * ENTRY_WORDS + NEXT] as number
      this.#insert(entry)
      entry = next
    }
  }

  #setAt(entry: number, at: number): void {
    this.#doubles[entry * ENTRY_DOUBLES + AT] = at > this.now ? Math.ceil(at) : this.now
  }

  /** An entry belongs to the coarsest level at which its tick and now are in different slots. @param rel as {@link #rel} */
  #bucketFor(rel: number): number {
    const differs = rel ^ this.#rel
    if (differs >>> 12 === 0) return rel & 0xfff
    if (differs >>> 22 === 0) return 0x1000 + ((rel >>> 12) & 0x3ff)
    return 0x1400 + (rel >>> 22)
  }

  #insert(entry: number): void {
    const words = this.#words
    const ends = this.#ends
    const ahead = this.atOf(entry) - this.#base
    const bucket = ahead >= TURN ? OVERFLOW : this.#bucketFor(ahead | 0)
    const tail = ends[2 * bucket + 1] as number
    words[entry * ENTRY_WORDS + BUCKET] = bucket
    words[entry * ENTRY_WORDS + NEXT] = NONE
    words[entry * ENTRY_WORDS + PREV] = tail
    ends[2 * bucket + 1] = entry
    if (tail !== NONE) words[tail * ENTRY_WORDS + NEXT] = entry
    else {
      ends[2 * bucket] = entry
      if (bucket !== OVERFLOW) this.#setBit(bucket)
    }
  }

  #unlink(entry: number): void {
    const bucket = this.#words[entry * ENTRY_WORDS + BUCKET] as number
    const next = this.#words[entry * ENTRY_WORDS + NEXT] as number
    const prev = this.#words[entry * ENTRY_WORDS + PREV] as number
    if (prev === NONE) this.#ends[2 * bucket] = next
    else this.#words[prev * ENTRY_WORDS + NEXT] = next
    if (next === NONE) this.#ends[2 * bucket + 1] = prev
    else this.#words[next * ENTRY_WORDS + PREV] = prev
    if (bucket !== OVERFLOW && this.#ends[2 * bucket] === NONE) this.#clearBit(bucket)
  }

  #takeFirst(bucket: number): number {
    const entry = this.#ends[2 * bucket] as number
    const next = this.#words[entry * ENTRY_WORDS + NEXT] as number
    this.#ends[2 * bucket] = next
    if (next !== NONE) this.#words[next * ENTRY_WORDS + PREV] = NONE
    else {
      this.#ends[2 * bucket + 1] = NONE
      this.#clearBit(bucket)
    }
    this.#release(entry)
    return entry
  }

  #setBit(bucket: number): void {
    const word = bucket >>> 5
    this.#occupied[word] = (this.#occupied[word] as number) | (1 << (bucket & 31))
    this.#summary[word >>> 5] = (this.#summary[word >>> 5] as number) | (1 << (word & 31))
  }

  #clearBit(bucket: number): void {
    const word = bucket >>> 5
    const left = (this.#occupied[word] as number) & ~(1 << (bucket & 31))
    this.#occupied[word] = left
    if (left === 0) this.#summary[word >>> 5] = (this.#summary[word >>> 5] as number) & ~(1 << (word & 31))
  }

  /** The first bucket of a level, from one of its slots on, that holds anything. */
  #firstFrom(level: number, slot: number): number {
    const from = FIRST[level]! + slot
    const bits = (this.#occupied[from >>> 5] as number) & (-1 << (from & 31))
    if (bits !== 0) return (from & ~31) + lowestBit(bits)
    const end = FIRST[level + 1]! >>> 5
    let word = (from >>> 5) + 1
    while (word < end) {
      const words = (this.#summary[word >>> 5] as number) & (-1 << (word & 31))
      if (words !== 0) {
        word = (word & ~31) + lowestBit(words)
        return word * 32 + lowestBit(this.#occupied[word] as number)
      }
      word = (word | 31) + 1
    }
    return NONE
  }

  #allocate(): number {
    const free = this.#free
    if (free !== NONE) {
      this.#free = this.#words[free * ENTRY_WORDS + NEXT] as number
      return free
    }
    if (this.#used === HANDLE_BASE) throw new RangeError(`a wheel holds at most ${HANDLE_BASE} entries`)
    if (this.#used * ENTRY_WORDS === this.#words.length) this.#grow()
    this.#words[this.#used * ENTRY_WORDS + GENERATION] = 1
    return this.#used++
  }

  #release(entry: number): void {
    this.#words[entry * ENTRY_WORDS + BUCKET] = NONE
    this.#words[entry * ENTRY_WORDS + GENERATION] =
      ((this.#words[entry * ENTRY_WORDS + GENERATION] as number) + 1) & MAX_GENERATION || 1
    this.#words[entry * ENTRY_WORDS + NEXT] = this.#free
    this.#free = entry
    this.#size--
  }

  #grow(): void {
    const words = new Int32Array(Math.min(this.#words.length * 2, HANDLE_BASE * ENTRY_WORDS))
    words.set(this.#words)
    this.#words = words
    this.#doubles = new Float64Array(words.buffer)
  }
}

const NONE = -1
const LEVELS = 3
/** Of each level its first bucket, and after the last what is too far off for any. Each has whole words of the summary. */
const FIRST: readonly number[] = [0, 0x1000, 0x1400, 0x1800]
const OVERFLOW = 0x1800
const BUCKETS = OVERFLOW + 1
const TURN = 0x100000000
/** Of each level the bits of a tick below its own, and the ticks of a slot. */
const SHIFT: readonly number[] = [0, 12, 22]
const SPAN: readonly number[] = [1, 0x1000, 0x400000, TURN]
const HANDLE_BASE = 0x1000000 // 24 bits of entry, 29 of generation: together a safe integer
const MAX_GENERATION = 0x1fffffff

/** An entry uses ten; the two more keep what moving it needs in one line of the cache. */
const ENTRY_WORDS = 12
const ENTRY_DOUBLES = ENTRY_WORDS / 2
/** Doubles of an entry: its tick, and what its scheduler gave along. */
const AT = 0
const KEY = 4
/** Words of an entry, between these: its neighbours in the bucket, the bucket, how often it was used, and for what. */
const NEXT = 2
const PREV = 3
const BUCKET = 4
const GENERATION = 5
const OWNER = 6
const KIND = 7

function slotOf(level: number, rel: number): number {
  return level === 0 ? rel & 0xfff : (rel >>> SHIFT[level]!) & 0x3ff
}

function lowestBit(bits: number): number {
  return 31 - Math.clz32(bits & -bits)
}
