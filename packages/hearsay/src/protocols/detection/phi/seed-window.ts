import type { ArrivalWindow } from './arrival-window.ts'

/** Seeds an empty window as Akka does, with the estimate minus and plus a quarter (rounded down). */
export function seedWindow(window: ArrivalWindow, estimateMs: number): void {
  const quarter = Math.floor(estimateMs / 4)
  window.add(estimateMs - quarter)
  window.add(estimateMs + quarter)
}
