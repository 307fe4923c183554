import { useId, useLayoutEffect, useState } from 'preact/hooks'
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

/** A field for an integer. A value that is out of range stays marked as refused, and `onChange` is not called. */
export function NumberField({ label, unit = '', hint, value, onChange, min, max }: NumberProps) {
  const [refused, setRefused] = useState<string | undefined>(undefined)
  useLayoutEffect(() => setRefused(undefined), [value, max])
  const id = useId()
  const commit = (input: HTMLInputElement): void => {
    setRefused(input.validity.valid ? undefined : input.value)
    if (input.validity.valid && input.valueAsNumber !== value) onChange(input.valueAsNumber)
  }
  return (
    <div>
      <Field label={unit === '' ? label : `${label} (${unit})`} hint={hint}>
        <input
          type="number"
          required
          min={min}
          max={max}
          value={refused ?? value}
          aria-invalid={refused !== undefined}
          aria-describedby={refused === undefined ? undefined : id}
          onChange={({ currentTarget }) => commit(currentTarget)}
        />
      </Field>
      {refused !== undefined && (
        <p id={id} class="refusal" role="alert">
          Enter a whole number from {min} to {max}. The run still uses {value}.
        </p>
      )}
    </div>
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
