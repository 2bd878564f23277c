/** Registers a schema. The schema is checked as the user types, and each difference is shown with the consumers that it breaks. */
import { Fragment, h } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { printable } from '../../base/format-value.ts';
import { href, navigate } from '../frame/address.ts';
import { afterTyping, type Loading, useLoad } from '../frame/load.ts';
import { ActionDialog } from '../parts/action.ts';
import { Dialog } from '../parts/dialog.ts';
import { SelectField, TextField } from '../parts/fields.ts';
import { Failure, loaded, Notice } from '../parts/states.ts';
import { TextFileField } from '../records/file-text.ts';
import { Diff } from './diff.ts';
import { check, type Difference, getVersion, register, unlessMissing, type Verdict, type Version } from './registry.ts';
import {
  cleanSchemaText,
  guessType,
  readable,
  referenceLine,
  referencesIn,
  type Schema,
  type SchemaType,
  typeNames,
} from './schema-text.ts';

const TYPING_MS = 300;
const files: Readonly<Record<SchemaType, string>> = { AVRO: 'schema.avsc', JSON: 'schema.json', PROTOBUF: 'schema.proto' };

/** The dialog that registers a schema. If a subject is given, the form starts with its latest version. */
export function RegisterSchema({ subject }: { readonly subject?: string }) {
  const loading = useLoad(
    async (signal) => ({ latest: subject ? await unlessMissing(getVersion(subject, 'latest', signal)) : undefined }),
    [],
  );
  if (loading.data !== undefined) return h(RegisterForm, { given: subject, latest: loading.data.latest });
  return loading.error === undefined ? null : h(Dialog, { title: 'Register a schema' }, h(Failure, { error: loading.error }));
}

function RegisterForm({ given, latest }: { readonly given: string | undefined; readonly latest: Version | undefined }) {
  const [typedSubject, setSubject] = useState('');
  const [schemaType, setType] = useState(latest?.schemaType ?? 'AVRO');
  const [text, setText] = useState(latest ? readable(latest) : '');
  const [referenceText, setReferences] = useState(latest?.references.map(referenceLine).join('\n') ?? '');
  const subject = given ?? typedSubject.trim();
  const { references, problem } = referencesIn(referenceText);
  const schema: Schema = useMemo(() => ({ schemaType, schema: text, references }), [schemaType, text, referenceText]);
  const isComplete = subject !== '' && text.trim() !== '' && problem === undefined;
  const verdict = useLoad(
    async (signal) => {
      await afterTyping(signal, TYPING_MS);
      return isComplete ? check(subject, schema, signal) : undefined;
    },
    [subject, schema],
  );
  const onText = (typed: string) => {
    setText(cleanSchemaText(typed));
    setType(guessType(cleanSchemaText(typed)) ?? schemaType);
  };
  const run = async () => {
    const { version, id } = await register(subject, schema);
    navigate(href(['schemas', subject], { version }));
    return `${printable(subject)} has this schema as version ${version}, with the id ${id}.`;
  };
  const command = {
    words: 'schema register',
    args: [subject || 'SUBJECT', files[schemaType]],
    options: { reference: references.map(referenceLine) },
  };
  const title = given === undefined ? 'Register a schema' : `${latest ? 'New version of' : 'Register'} ${printable(given)}`;
  return h(
    ActionDialog,
    { title, isWide: true, verb: 'Register', command, run, disabled: verdict.data?.is_compatible !== true },
    given === undefined &&
      h(TextField, {
        label: 'Subject',
        value: typedSubject,
        onChange: setSubject,
        hint: 'For the records of a topic: TOPIC-value or TOPIC-key.',
      }),
    h(TextField, { label: 'Schema', rows: 10, value: text, onChange: onText }),
    h(
      'div',
      { class: 'fields' },
      h(SelectField, { label: 'Type', value: schemaType, onChange: (type) => setType(type as SchemaType), options: typeNames }),
      h(TextFileField, { label: 'From a file', onText }),
    ),
    h(TextField, {
      label: 'References',
      rows: 2,
      value: referenceText,
      onChange: setReferences,
      placeholder: 'NAME=SUBJECT:VERSION, one per line',
      hint: problem,
    }),
    isComplete && h(Checked, { verdict }),
    latest && verdict.data && h(Diff, { before: latest, after: schema }),
  );
}

function Checked({ verdict }: { readonly verdict: Loading<Verdict | undefined> }) {
  return loaded(verdict, (found) => {
    if (found === undefined || found.is_compatible) return h(Notice, { tone: 'good' }, 'The schema is valid and compatible.');
    if (found.differences.length === 0) return h(Notice, { tone: 'bad' }, found.messages.map(printable).join('\n'));
    const groups = [...Map.groupBy(found.differences, affectedClients)].map(([whom, differences]) =>
      h(Fragment, null, h('strong', null, whom), h('ul', null, differences.map(differenceItem))),
    );
    return h(Notice, { tone: 'bad' }, groups);
  });
}

function affectedClients({ direction, version }: Difference): string {
  return direction === 'backward'
    ? `Consumers with this schema cannot read records written with version ${version}.`
    : `Consumers with version ${version} cannot read records written with this schema.`;
}

function differenceItem({ path, reason }: Difference) {
  return h('li', null, h('code', null, printable(path || '/')), ' ', printable(reason));
}
