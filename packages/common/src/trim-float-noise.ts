/** Rounds to 12 significant digits to remove floating-point noise: 0.30000000000000004 becomes 0.3. */
export function trimFloatNoise(value: number): number {
  return Number(value.toPrecision(12))
}
