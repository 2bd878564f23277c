/** Produces one record, either new or based on an existing record. */
import { Fragment, h } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ProduceResponse } from '../../http/api/records/shapes.ts';
import { api, path } from '../frame/api.ts';
import { useLoad } from '../frame/load.ts';
import { ActionDialog } from '../parts/action.ts';
import { curlLine } from '../parts/curl.ts';
import { Choice, TextField } from '../parts/fields.ts';
import { count, plural } from '../parts/format.ts';
import { Button } from '../parts/layout.ts';
import { schemasOf, type Version } from '../schemas/registry.ts';
import { decodersOf } from './decoders.ts';
import {
  bodyOf,
  type Draft,
  type DraftFormat,
  finished,
  isTooLarge,
  isUnchanged,
  type PartDraft,
  partDraftOf,
  problemOf,
  produceCommand,
} from './draft.ts';
import { deadLetterOf, formatNames, type Header, isDeadLetterHeader, type LoadedRecord } from './record.ts';

const MAX_EDITED_HEADERS = 50;

interface SendProps {
  readonly topic: string;
  /** The record to start from, with its bytes. */
  readonly like?: LoadedRecord;
}

/** A dead letter is sent to its original topic, without its failure headers. */
function firstDraft({ topic, like }: SendProps): Draft {
  const empty = (format: DraftFormat) => ({ format, text: '', message: '' });
  if (like === undefined) return { topic, partition: '', key: empty('text'), value: empty('text'), headers: [] };
  const origin = deadLetterOf(like)?.topic;
  const { keySchema, valueSchema } = decodersOf(topic);
  const headers = like.headers.filter((header) => origin === undefined || !isDeadLetterHeader(header));
  return {
    topic: origin ?? topic,
    partition: '',
    key: partDraftOf(like.key, keySchema),
    value: partDraftOf(like.value, valueSchema),
    headers,
  };
}

export function SendRecord(props: SendProps) {
  const [typed, setDraft] = useState(() => firstDraft(props));
  const change = (part: Partial<Draft>) => setDraft((before) => ({ ...before, ...part }));
  const draft = finished(typed);
  const schemas = useLoad((signal) => schemasOf(draft.topic, signal), [draft.topic]).data;
  const hasValueSchema = schemas?.value !== undefined;
  // Plain text in a topic with a schema would break its consumers.
  useEffect(() => {
    if (hasValueSchema && props.like === undefined && typed.value.format === 'text')
      change({ value: { ...typed.value, format: 'schema' } });
  }, [hasValueSchema]);
  const to = path`api/topics/${draft.topic}/records`;
  const isReady = draft.topic !== '' && problemOf(draft.key) === undefined && problemOf(draft.value) === undefined;
  const run = async () => {
    const { records } = await api<ProduceResponse>('POST', to, { raw: { type: 'application/json', data: bodyOf(draft) } });
    return `Sent to ${draft.topic}, partition ${records[0]?.partition}, offset ${count(records[0]?.offset)}.`;
  };
  const command = isReady ? (produceCommand(draft) ?? curlLine(to, { json: bodyOf(draft) })) : undefined;
  return h(
    ActionDialog,
    {
      title: props.like ? 'Edit and send again' : `Produce to ${props.topic}`,
      isWide: true,
      verb: 'Send',
      command,
      run,
      disabled: !isReady,
    },
    h(PartFields, { label: 'Key', part: typed.key, schema: schemas?.key, onChange: (key) => change({ key }) }),
    h(PartFields, { label: 'Value', part: typed.value, schema: schemas?.value, onChange: (value) => change({ value }) }),
    h(
      'div',
      { class: 'fields' },
      props.like && h(TextField, { label: 'Topic', value: typed.topic, onChange: (topic) => change({ topic }) }),
      h(TextField, {
        label: 'Partition',
        type: 'number',
        min: 0,
        placeholder: 'By the key',
        value: typed.partition,
        onChange: (partition) => change({ partition }),
      }),
    ),
    h(HeaderFields, { headers: typed.headers, onChange: (headers) => change({ headers }) }),
  );
}

interface PartProps {
  readonly label: 'Key' | 'Value';
  readonly part: PartDraft;
  /** The latest version of the topic's subject. */
  readonly schema: Version | undefined;
  readonly onChange: (part: PartDraft) => void;
}

function PartFields({ label, part, schema, onChange }: PartProps) {
  const { original, format } = part;
  if (isTooLarge(part)) return h('p', { class: 'muted' }, `The ${label.toLowerCase()} is too large to edit here. It keeps its bytes.`);
  const options = {
    ...(original?.format === 'same' && { same: `${formatNames[original.part.format]}, as it was` }),
    ...{ text: 'Text', json: 'JSON', hex: 'Hex' },
    ...((schema !== undefined || format === 'schema') && { schema: 'Latest schema' }),
    none: 'None',
  };
  // In a text area, Enter would add an invisible line feed to the key.
  const isLine = label === 'Key' && ['text', 'hex', 'none'].includes(format) && !/[\r\n]/.test(part.text);
  const field = {
    label,
    ...(!isLine && { rows: label === 'Key' ? 3 : 8 }),
    value: format === 'none' ? '' : part.text,
    disabled: format === 'none',
    hint: hintOf(label, part, schema),
  };
  return h(
    'div',
    { class: 'part-fields' },
    h(TextField, { ...field, onChange: (text) => onChange({ ...part, text }) }),
    h(Choice, {
      label: `Format of the ${label.toLowerCase()}`,
      value: format,
      options,
      onChange: (next) => onChange({ ...part, format: next as DraftFormat }),
    }),
    format === 'schema' &&
      schema?.schemaType === 'PROTOBUF' &&
      h(TextField, {
        label: 'Protobuf message',
        placeholder: 'The first',
        value: part.message,
        onChange: (message) => onChange({ ...part, message }),
      }),
  );
}

function hintOf(label: PartProps['label'], part: PartDraft, schema: Version | undefined): string | undefined {
  if (isUnchanged(part)) return 'Not edited, so it keeps its bytes.';
  if (part.format === 'none') return label === 'Value' ? 'In a compacted topic, this deletes the key.' : undefined;
  if (part.text === '' && part.format === 'text') return label === 'Key' ? 'Leave it empty for no key.' : undefined;
  const encoding = { schema: schema && `version ${schema.version} of ${schema.subject}`, same: 'its original schema' }[
    part.format as string
  ];
  return (part.text !== '' && problemOf(part)) || (encoding && `Write JSON. It is encoded with ${encoding}.`);
}

function HeaderFields({ headers, onChange }: { readonly headers: readonly Header[]; readonly onChange: (headers: Header[]) => void }) {
  const rows = headers.slice(0, MAX_EDITED_HEADERS).map((header, at) =>
    h(
      'div',
      { class: 'header-fields' },
      h(TextField, { label: `Header ${at + 1}`, value: header.key, onChange: (key) => onChange(headers.with(at, { ...header, key })) }),
      h(TextField, {
        label: `Value of header ${at + 1}${header.format ? ', in base64' : ''}`,
        value: header.value ?? '',
        onChange: (value) => onChange(headers.with(at, { ...header, value })),
      }),
      h(Button, { look: 'quiet', label: `Remove header ${at + 1}`, onClick: () => onChange(headers.toSpliced(at, 1)) }, 'Remove'),
    ),
  );
  const add = h(Button, { look: 'small', onClick: () => onChange([...headers, { key: '', value: '' }]) }, 'Add a header');
  const rest = h('small', null, `${plural(headers.length - MAX_EDITED_HEADERS, 'more header')} will be sent unchanged.`);
  return h(Fragment, null, rows, headers.length <= MAX_EDITED_HEADERS ? h('div', null, add) : rest);
}
