/** Form fields, each with its label. Values are text. */
import { type ComponentChildren, h } from 'preact';
import { useId } from 'preact/hooks';

interface FieldProps<Value = string> {
  readonly label: string;
  readonly value: Value;
  readonly onChange: (value: Value) => void;
  readonly hint?: ComponentChildren;
  readonly disabled?: boolean;
  /** Marks the field as invalid. The hint should then say why. */
  readonly isInvalid?: boolean;
}

interface TextProps extends FieldProps {
  readonly type?: 'text' | 'number' | 'password' | 'search' | 'datetime-local';
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly min?: number;
  readonly max?: number;
  readonly autocomplete?: string;
  /** Completions that the browser offers while the user types. */
  readonly suggestions?: readonly string[];
  /** If set, the field is a text area with this many rows, in a fixed-width font. */
  readonly rows?: number;
  /** Drawn to the right of the input. */
  readonly button?: ComponentChildren;
}

/** The choices of a field: a map from each value to its label, or a list of values that are their own labels. */
type Options = Readonly<Record<string, string>> | readonly string[];

const MAX_SUGGESTIONS = 50;
const textOf = (event: Event) => (event.currentTarget as HTMLInputElement).value;
const entriesOf = (options: Options): [string, string][] =>
  Array.isArray(options) ? options.map((each) => [each, each]) : Object.entries(options);

function field(id: string, label: string, hint: ComponentChildren, ...control: ComponentChildren[]) {
  return h('div', { class: 'field' }, h('label', { for: id }, label), ...control, hint && h('small', { id: `${id}-hint` }, hint));
}

export function TextField({ label, hint, onChange, suggestions, isInvalid, button, ...rest }: TextProps) {
  const id = useId();
  const offered = suggestions?.filter((each) => each.includes(rest.value)).slice(0, MAX_SUGGESTIONS);
  const control = h(rest.rows === undefined ? 'input' : 'textarea', {
    id,
    autocomplete: 'off',
    autocapitalize: 'off',
    spellcheck: false,
    'aria-describedby': hint ? `${id}-hint` : undefined,
    'aria-invalid': isInvalid,
    list: offered && `${id}-list`,
    step: rest.type === 'datetime-local' ? 1 : undefined,
    onInput: (event: Event) => onChange(textOf(event)),
    ...rest,
  });
  const list = offered?.map((value) => h('option', { value }));
  const line = button === undefined ? control : h('div', { class: 'with-button' }, control, button);
  return field(id, label, hint, line, list && h('datalist', { id: `${id}-list` }, list));
}

/** A search input. The key `/` moves the focus to the first one on a page. */
export function SearchField({ label, value, onChange }: Pick<FieldProps, 'label' | 'value' | 'onChange'>) {
  const onInput = (event: Event) => onChange(textOf(event));
  return h('input', { type: 'search', 'aria-label': label, placeholder: `${label}  ( / )`, value, onInput });
}

export function SelectField({ label, hint, value, onChange, options, disabled, isInvalid }: FieldProps & { readonly options: Options }) {
  const id = useId();
  const items = entriesOf(options).map(([each, text]) => h('option', { value: each }, text));
  const props = { id, value, disabled, 'aria-invalid': isInvalid, 'aria-describedby': hint ? `${id}-hint` : undefined };
  return field(id, label, hint, h('select', { ...props, onChange: (event: Event) => onChange(textOf(event)) }, items));
}

export function CheckField({ label, value, onChange, disabled }: Omit<FieldProps<boolean>, 'hint'>) {
  const box = h('input', { type: 'checkbox', checked: value, disabled, onChange: () => onChange(!value) });
  return h('label', { class: 'check' }, box, label);
}

/** A row of radio buttons. */
export function Choice({ label, value, onChange, options }: Omit<FieldProps, 'hint' | 'disabled'> & { readonly options: Options }) {
  const name = useId();
  const items = entriesOf(options).map(([each, text]) =>
    h('label', null, h('input', { type: 'radio', name, checked: each === value, onChange: () => onChange(each) }), text),
  );
  return h('div', { class: 'choice', role: 'radiogroup', 'aria-label': label }, items);
}

/** A file picker that calls `onChange` with the selected file. */
export function FileField(props: {
  readonly label: string;
  readonly hint?: string | undefined;
  readonly accept?: string;
  readonly onChange: (file: File) => void;
}) {
  const id = useId();
  const onChange = (event: Event) => {
    const file = (event.currentTarget as HTMLInputElement).files?.[0];
    if (file !== undefined) props.onChange(file);
  };
  return field(id, props.label, props.hint, h('input', { id, type: 'file', accept: props.accept, onChange }));
}
