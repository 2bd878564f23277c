/** A topic's records tab. It shows one page of search results, or the newest records as they arrive. */
import { type ComponentChildren, Fragment, h } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { membersOf } from '../../base/json/text.ts';
import type { Scanned, Search, TailUpdate } from '../../http/api/records/shapes.ts';
import { hrefWith, navigate, useAddress } from '../frame/address.ts';
import { asError, path } from '../frame/api.ts';
import { useFeed } from '../frame/live.ts';
import { changes, type Loading, reload, useLoad } from '../frame/load.ts';
import { ifAllowed } from '../frame/rights.ts';
import { session } from '../frame/session.ts';
import { useStore } from '../frame/store.ts';
import { CommandLine } from '../parts/command.ts';
import { curlLine } from '../parts/curl.ts';
import { openDialog } from '../parts/dialog.ts';
import { Choice } from '../parts/fields.ts';
import { bytes, count, plural } from '../parts/format.ts';
import { Button } from '../parts/layout.ts';
import { Empty, loaded, Notice } from '../parts/states.ts';
import { ChooseDecoder, decodersOf } from './decoders.ts';
import { DownloadRecords } from './download.ts';
import { hasOrigin, type LoadedRecord, recordsOf } from './record.ts';
import { RecordTable } from './record-table.ts';
import { Redrive } from './redrive.ts';
import { type SearchResult, search } from './search.ts';
import { SearchForm } from './search-form.ts';
import { consumeCommand, filtersOf, isFiltered, needsCurl, PAGE_RECORDS, startOf, type View, viewOf } from './view.ts';

const MAX_KEPT = 100;
/** The most records per second to show, since no user reads faster. Above this rate, the broker skips to the end of the topic. */
const MAX_PER_SECOND = 100;

/** The state of the live view of a topic: the records received, how much was scanned, and how many offsets the rate limit has skipped. */
type Tail = Pick<TailUpdate, 'skipped' | 'scanned'> & { readonly records: readonly LoadedRecord[] };

interface ViewProps {
  readonly topic: string;
  readonly view: View;
}

export function Records({ topic, partitions }: { readonly topic: string; readonly partitions: number }) {
  const { query } = useAddress();
  const view = viewOf(query);
  const isLive = query.has('live');
  const cursor = query.get('cursor') ?? undefined;
  const onMode = (mode: string) => navigate(hrefWith({ live: mode, cursor: undefined }));
  const hasDecoder = Object.keys(decodersOf(topic)).length > 0;
  return h(
    Fragment,
    null,
    h(
      SearchForm,
      { view, partitions, isLive },
      h(Button, { look: 'small quiet', onClick: () => openDialog(h(ChooseDecoder, { topic })) }, hasDecoder ? 'Decoder: on' : 'Decoder'),
      h(Choice, { label: 'Which records', value: isLive ? 'yes' : '', onChange: onMode, options: { '': 'Stored', yes: 'Live' } }),
    ),
    isLive ? h(LiveRecords, { key: JSON.stringify([view, decodersOf(topic)]), topic, view }) : h(StoredRecords, { topic, view, cursor }),
  );
}

/** Builds the search request for one page of the view. Throws RangeError for invalid input. */
function searchFor(view: View, cursor: string | undefined): Search {
  return { ...(cursor === undefined ? startOf(view, Date.now()) : { cursor }), ...filtersOf(view), limit: PAGE_RECORDS };
}

function StoredRecords({ topic, view, cursor }: ViewProps & { readonly cursor: string | undefined }) {
  const loading = useLoad(
    async (signal) => {
      const query = searchFor(view, cursor);
      return { query, found: await search(topic, query, signal) };
    },
    [topic, JSON.stringify(view), cursor],
  );
  return loaded(loading, ({ query, found }) => {
    const { records, scanned, stoppedBy } = found;
    const isStopped = stoppedBy === 'time' || stoppedBy === 'bytes';
    const where = isFiltered(view) ? ` among ${count(scanned.records)} (${bytes(scanned.bytes)})` : '';
    const tools = [
      records.some(hasOrigin) &&
        ifAllowed(['produce'], h(Button, { look: 'small primary', onClick: () => openDialog(h(Redrive, { topic, view })) }, 'Bring back…')),
      session().hasDownloads &&
        records.length > 0 &&
        h(Button, { look: 'small', onClick: () => openDialog(h(DownloadRecords, { topic, view, query, found })) }, 'Download'),
      h(Pager, { found }),
    ];
    const command = needsCurl(view)
      ? curlLine(path`api/topics/${topic}/records`, { query: query as Record<string, string> })
      : consumeCommand(topic, view, false, hasSchemas(found));
    return [
      h(FilterErrors, { scanned }),
      isStopped && h(SearchStopped, { found, isBackward: isBackward(view, cursor) }),
      h(
        Results,
        { summary: `${plural(records.length, 'record')}${where}, ${view.from === '' ? 'newest' : 'oldest'} first`, tools },
        records.length === 0
          ? h(Empty, { title: whyNone(view, isStopped, cursor) })
          : h(RecordTable, { records: view.from === '' ? records.toReversed() : records }),
      ),
      command && h(CommandLine, { command }),
    ];
  });
}

/** Says why a page has no records. Only a search that has read the whole range may say that there are none. */
function whyNone(view: View, isStopped: boolean, cursor: string | undefined): string {
  if (isStopped) return 'None so far.';
  if (cursor !== undefined) return isFiltered(view) ? 'No further record matches.' : 'No further records.';
  if (isFiltered(view)) return 'No record matches.';
  return view.from === '' || view.from === 'beginning' ? 'No records yet.' : 'No records from there on.';
}

/** A cursor that leads to older records begins with `o`. */
const isBackward = ({ from }: View, cursor: string | undefined) => cursor?.startsWith('o') ?? from === '';

function SearchStopped({ found, isBackward }: { readonly found: SearchResult; readonly isBackward: boolean }) {
  const cursor = (isBackward ? found.older : found.newer) ?? undefined;
  // A search that has read nothing returns the cursor that it was given, and following that would not change the address.
  const onClick = () => (hrefWith({ cursor }) === hrefWith({}) ? reload() : navigate(hrefWith({ cursor })));
  const text = `The search stopped at its ${found.stoppedBy} limit, before it had read all records.`;
  return h(Notice, null, text, h(Button, { look: 'small', onClick }, 'Search further'));
}

const hasSchemas = ({ records }: Pick<SearchResult, 'records'>) =>
  records.some(({ key, value }) => (key.schemaId ?? value.schemaId) !== undefined);

function Results(props: { readonly summary: ComponentChildren; readonly tools: ComponentChildren; readonly children?: ComponentChildren }) {
  const head = h(
    'div',
    { class: 'card-head tools' },
    h('span', { class: 'muted' }, props.summary),
    h('div', { class: 'row' }, props.tools),
  );
  return h('div', { class: 'table' }, head, props.children);
}

function Pager({ found: { older, newer, hasNewer } }: { readonly found: SearchResult }) {
  const button = (text: string, cursor: string | null) =>
    h(Button, { look: 'small', disabled: cursor === null, onClick: () => navigate(hrefWith({ cursor: cursor ?? undefined })) }, text);
  return h(Fragment, null, button('Newer', hasNewer ? newer : null), button('Older', older));
}

function FilterErrors({ scanned }: { readonly scanned: Scanned | undefined }) {
  if (scanned === undefined || scanned.filterErrors === 0) return null;
  const title = `The filter failed on ${plural(scanned.filterErrors, 'record')}, so they do not match.`;
  return h(Notice, { tone: 'warn' }, h('strong', null, title), scanned.filterError);
}

function LiveRecords({ topic, view }: ViewProps) {
  const [isPaused, setPaused] = useState(false);
  const tail = useTail(topic, view, isPaused);
  return loaded(tail, ({ records, skipped, scanned }) => {
    const notes = [records.length === MAX_KEPT && `the last ${MAX_KEPT} are kept`, skipped > 0 && `${count(skipped)} skipped to keep up`];
    const summary = h(
      'span',
      { class: `dot ${isPaused ? 'plain' : 'good'}` },
      [isPaused ? 'Paused' : 'Live', ...notes].filter(Boolean).join(', '),
    );
    const command = needsCurl(view)
      ? curlLine(path`api/topics/${topic}/records/tail`, { query: filtersOf(view) })
      : consumeCommand(topic, view, true, hasSchemas({ records }));
    return [
      h(FilterErrors, { scanned }),
      h(
        Results,
        { summary, tools: h(Button, { look: 'small', onClick: () => setPaused(!isPaused) }, isPaused ? 'Resume' : 'Pause') },
        records.length === 0
          ? h(Empty, { title: 'Waiting for records.' }, 'New ones appear here as they are written.')
          : h(RecordTable, { records }),
      ),
      command && h(CommandLine, { command }),
    ];
  });
}

/** Follows a topic, and returns the newest records first. It resumes at its position after a pause or a lost connection. */
function useTail(topic: string, view: View, isPaused: boolean): Loading<Tail> {
  const [tail, setTail] = useState<Loading<Tail>>({});
  const cursor = useRef<string | undefined>(undefined);
  const { input, error } = inputOf(topic, view);
  // Clear the error when the page reloads its data, as "Try again" makes it do. The feed below then subscribes again.
  useEffect(() => setTail(({ data }) => ({ data })), [useStore(changes)]);
  useFeed<TailUpdate>('tail', isPaused || tail.error ? undefined : input, {
    resume: () => ({ cursor: cursor.current }),
    onData: ({ skipped, scanned, ...update }, message) => {
      cursor.current = update.cursor;
      const fresh = update.records.length === 0 ? [] : recordsOf(membersOf(message).get('data') ?? '').reverse();
      setTail(({ data }) => ({ data: { skipped, scanned, records: [...fresh, ...(data?.records ?? [])].slice(0, MAX_KEPT) } }));
    },
    onEnd: (reason) => setTail(({ data }) => ({ data, error: reason })),
  });
  return error === undefined ? tail : { error };
}

function inputOf(topic: string, view: View) {
  try {
    return { input: { topic, ...filtersOf(view), ...decodersOf(topic, view), maxPerSecond: MAX_PER_SECOND } };
  } catch (error) {
    return { error: asError(error) };
  }
}
