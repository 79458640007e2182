import type { ComponentChildren } from "preact";
import { useId } from "preact/hooks";

interface FieldProps {
  label: string;
  value: string;
  onInput: (value: string) => void;
  hint?: ComponentChildren;
  error?: string;
  placeholder?: string;
  /** Makes the field a text area with this many rows. */
  rows?: number;
  suggestions?: string[];
  password?: boolean;
  required?: boolean;
  autofocus?: boolean;
}

/** A labeled text field. */
export function Field({ label, onInput, hint, error, rows, suggestions, password, ...rest }: FieldProps) {
  const id = useId();
  const common = {
    ...rest,
    id,
    class: "input mono",
    spellcheck: false,
    autocomplete: "off",
    autocapitalize: "off",
    "aria-invalid": Boolean(error) || undefined,
    "aria-describedby": error || hint ? `${id}-note` : undefined,
    onInput: (event: Event) => onInput((event.currentTarget as HTMLInputElement).value),
  } as const;
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {rows ? <textarea {...common} rows={rows} /> : password ? <input {...common} type="password" /> : <input {...common} type="text" list={`${id}-list`} />}
      {!rows && !password && <Suggestions id={`${id}-list`} values={suggestions} />}
      {(error || hint) && (
        <div id={`${id}-note`} class={`field-note ${error ? "error" : ""}`}>
          {error || hint}
        </div>
      )}
    </div>
  );
}

export function Suggestions({ id, values = [] }: { id: string; values?: string[] }) {
  return (
    <datalist id={id}>
      {values.map((value) => (
        <option key={value} value={value} />
      ))}
    </datalist>
  );
}

interface SegmentedProps<T> {
  label: string;
  value: T;
  options: readonly (readonly [value: T, label: ComponentChildren])[];
  onChange: (value: T) => void;
}

/** A choice among a few options. */
export function Segmented<T extends string>({ label, value, options, onChange }: SegmentedProps<T>) {
  return (
    <div class="segmented" role="group" aria-label={label}>
      {options.map(([option, text]) => (
        <button key={option} type="button" aria-pressed={option === value} onClick={() => onChange(option)}>
          {text}
        </button>
      ))}
    </div>
  );
}
