import { useState } from 'preact/hooks'
import { Field } from '../views/parts.tsx'

interface NumberProps {
  readonly label: string
  readonly unit?: string
  readonly hint?: string
  readonly value: number
  readonly min: number
  readonly max: number
  readonly onChange: (value: number) => void
}

/**
 * A field for an integer. If a value is out of range, the browser shows a validation message and `onChange` is not
 * called.
 */
export function NumberField({ label, unit = '', hint, onChange, ...limits }: NumberProps) {
  return (
    <Field label={unit === '' ? label : `${label} (${unit})`} hint={hint}>
      <input
        type="number"
        required
        {...limits}
        onChange={({ currentTarget }) => currentTarget.reportValidity() && onChange(currentTarget.valueAsNumber)}
      />
    </Field>
  )
}

interface SliderProps extends Omit<NumberProps, 'onChange'> {
  readonly step: number
  /** Applies a new value. Resolves once the change has been applied to `value` or has been refused. */
  readonly onChange: (value: number) => Promise<void>
}

/** A slider that shows its value during a drag, but calls `onChange` only on release. */
export function Slider({ label, unit, value, onChange, ...limits }: SliderProps) {
  const [dragged, setDragged] = useState<number | undefined>(undefined)
  const release = async (next: number): Promise<void> => {
    await onChange(next)
    setDragged((latest) => (latest === next ? undefined : latest))
  }
  return (
    <Field label={`${label}: ${dragged ?? value}${unit}`}>
      <input
        type="range"
        {...limits}
        value={dragged ?? value}
        onInput={({ currentTarget }) => setDragged(currentTarget.valueAsNumber)}
        onChange={({ currentTarget }) => void release(currentTarget.valueAsNumber)}
        onBlur={() => setDragged(undefined)}
      />
    </Field>
  )
}
