/** Produces one record, either new or based on an existing record. */
import { Fragment, h } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ProduceResponse } from '../../http/api/records/shapes.ts';
import { api, path } from '../frame/api.ts';
import { useLoad } from '../frame/load.ts';
import { useRights } from '../frame/rights.ts';
import { ActionDialog } from '../parts/action.ts';
import { curlLine } from '../parts/curl.ts';
import { TextField } from '../parts/fields.ts';
import { count, plural } from '../parts/format.ts';
import { Button } from '../parts/layout.ts';
import { Notice } from '../parts/states.ts';
import { schemasOf } from '../schemas/registry.ts';
import { decodersOf } from './decoders.ts';
import { bodyOf, type Draft, type DraftFormat, finished, type PartDraft, partDraftOf, problemOf, produceCommand } from './draft.ts';
import { PartFields } from './part-fields.ts';
import { deadLetterOf, type Header, isDeadLetterHeader, isJobIdHeader, type LoadedRecord, type PartName } from './record.ts';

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
    // With the job's id, a queue would skip the copy as a duplicate.
    headers: headers.map((header) => (isJobIdHeader(header) ? { ...header, key: 'flotilla-original-job-id' } : header)),
  };
}

export function SendRecord(props: SendProps) {
  const [typed, setDraft] = useState(() => firstDraft(props));
  const change = (part: Partial<Draft>) => setDraft((before) => ({ ...before, ...part }));
  const draft = finished(typed);
  const schemas = useLoad((signal) => schemasOf(draft.topic, signal), [draft.topic]).data;
  const [hasKeySchema, hasValueSchema] = [schemas?.key !== undefined, schemas?.value !== undefined];
  const update = (name: PartName) => (next: (part: PartDraft) => PartDraft) =>
    setDraft((before) => ({ ...before, [name]: next(before[name]) }));
  // Plain text in a topic with a schema would break its consumers.
  useEffect(() => {
    if (props.like !== undefined) return;
    const withSchema = (part: PartDraft): PartDraft => (part.format === 'text' ? { ...part, format: 'schema' } : part);
    if (hasKeySchema) update('key')(withSchema);
    if (hasValueSchema) update('value')(withSchema);
  }, [hasKeySchema, hasValueSchema]);
  const isRefused = useRights([['produce', draft.topic]])?.[0] === false && draft.topic !== '';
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
      disabled: !isReady || isRefused,
    },
    h(PartFields, { topic: draft.topic, name: 'key', part: typed.key, schema: schemas?.key, update: update('key') }),
    h(PartFields, { topic: draft.topic, name: 'value', part: typed.value, schema: schemas?.value, update: update('value') }),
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
    isRefused && h(Notice, { tone: 'warn' }, `You may not write to ${draft.topic}. Choose another topic.`),
    h(HeaderFields, { headers: typed.headers, onChange: (headers) => change({ headers }) }),
  );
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
