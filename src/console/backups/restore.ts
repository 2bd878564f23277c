/** The dialog that restores a topic. It shows a dry run first, and then restores from exactly the backup that the dry run has shown. */
import { h } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { isInternal } from '../../base/internal-topics.ts';
import type { BackupListJson, RestoreReportJson, RestoreRequestJson } from '../../http/api/admin/backups.ts';
import type { TopicList } from '../../http/api/admin/topics.ts';
import { navigate } from '../frame/address.ts';
import { ApiError, api } from '../frame/api.ts';
import { afterTyping, useGet, useLoad } from '../frame/load.ts';
import { ActionDialog } from '../parts/action.ts';
import { CheckField, Choice, SelectField, TextField } from '../parts/fields.ts';
import { time } from '../parts/format.ts';
import { Failure, loaded } from '../parts/states.ts';
import { TIME_ZONE } from '../records/view.ts';
import { RestorePreview } from './preview.ts';
import { progressHref } from './progress.ts';
import { readTypedTime, timeFieldProps } from './typed-time.ts';

/** How often a restore's request is sent. A broker waits 30 seconds for each, so the check of a backup may take five minutes. */
const MAX_ATTEMPTS = 10;

/** What the dialog starts with. */
interface RestoreTopicProps {
  readonly topic?: string;
  /** The id of the deleted topic to bring back. */
  readonly deletedTopicId?: string;
  readonly backup?: { readonly id: string; readonly timeMs: number };
}

/** The ways to choose which state of a topic is restored, as a copy. */
const COPY_WAYS = { time: 'A time', backup: 'A backup' };
/** A deleted topic can also come back from the last backup that has it. */
const DELETED_TOPIC_WAYS = { deletion: 'Before the deletion', ...COPY_WAYS };
/** A dry run checks the backup's objects in the store, so it waits for a longer pause in typing than other loads do. */
const TYPING_MS = 500;

export function RestoreTopic(given: RestoreTopicProps) {
  const [topicText, setTopicText] = useState(given.topic ?? '');
  const [chosenWay, setChosenWay] = useState(given.backup === undefined ? undefined : 'backup');
  const [timeText, setTimeText] = useState('');
  const [chosenBackupId, setChosenBackupId] = useState(given.backup?.id);
  const [chosenTopicId, setChosenTopicId] = useState(given.deletedTopicId);
  const [typedName, setTypedName] = useState<string>();
  const [wantsGroups, setWantsGroups] = useState(false);
  const listing = useGet<BackupListJson>('api/backups');
  const topicList = useGet<TopicList>('api/topics');

  const topic = topicText.trim();
  const liveNames = topicList.data?.topics.map(({ name }) => name) ?? [];
  const deletedTopics = listing.data?.deletedTopics ?? [];
  const deletions = deletedTopics.filter(({ name }) => name === topic);
  const deletion = deletions.find(({ topicId }) => topicId === chosenTopicId) ?? deletions[0];
  const ways = deletion === undefined ? COPY_WAYS : DELETED_TOPIC_WAYS;
  const isLive = liveNames.includes(topic);
  const prefersDeletion = deletion !== undefined && (!isLive || deletion.topicId === given.deletedTopicId);
  const defaultWay = prefersDeletion ? 'deletion' : 'time';
  const way = chosenWay !== undefined && chosenWay in ways ? chosenWay : defaultWay;
  const at = useMemo(() => readTypedTime(timeText), [timeText]);
  const backups = backupOptions(listing.data, given.backup);
  const backupId = chosenBackupId ?? Object.keys(backups)[0];
  const nameText = typedName ?? (isLive ? `${topic}-restored` : topic);
  const newName = nameText.trim();

  const source = sourceOf(way, { at: at.ms, backup: backupId, topicId: deletion?.topicId });
  const isFilledIn = topic !== '' && newName !== '' && source !== undefined;
  const isRenamed = newName !== topic;
  const groups = isRenamed && wantsGroups ? true : undefined;
  const request = isFilledIn ? { topic, as: newName, groups, ...source } : undefined;
  const { preview, allowIncomplete, setAllowIncomplete } = useDryRun(request);
  const report = preview.data;
  const isIncomplete = report !== undefined && report.lost.length > 0;

  // Send the backup's id instead of the time, because a time may choose a newer backup by the time the user confirms.
  const exactSource = way === 'deletion' ? { topicId: deletion?.topicId } : { backup: report?.backupId };
  const run = async () => {
    const { isRepeat } = await requestRestore({ topic, as: newName, groups, ...exactSource, allowIncomplete });
    navigate(progressHref({ topic: newName, isRepeat }));
    return isRepeat ? `Nothing was restored. ${newName} had already been restored.` : `Began to restore ${newName}.`;
  };
  const options = {
    as: isRenamed && newName,
    groups,
    id: exactSource.topicId,
    backup: exactSource.backup,
    'allow-incomplete': allowIncomplete,
  };
  const command = report && { words: 'topic restore', args: [topic], options };
  const disabled = report === undefined || report.isRepeat || (isIncomplete && !allowIncomplete);

  const names = new Set([...deletedTopics.map(({ name }) => name), ...liveNames.filter((name) => !isInternal(name))]);
  const hasEarlierBackups = listing.data !== undefined && listing.data.total > listing.data.backups.length;
  const backupHint = hasEarlierBackups && 'These are the newest backups. For an earlier one, choose a time.';
  const deletionTimes = Object.fromEntries(deletions.map(({ topicId, deletedAtMs }) => [topicId, `${time(deletedAtMs)} (id ${topicId})`]));
  return h(
    ActionDialog,
    { title: 'Restore a topic', verb: 'Restore topic', command, disabled, run },
    listing.error && h(Failure, { error: listing.error }),
    h(TextField, { label: 'Topic', value: topicText, onChange: setTopicText, suggestions: [...names] }),
    h('div', { class: 'row' }, 'Go back to', h(Choice, { label: 'Go back to', value: way, onChange: setChosenWay, options: ways })),
    way === 'deletion' &&
      h(SelectField, { label: 'Deleted at', value: deletion?.topicId ?? '', onChange: setChosenTopicId, options: deletionTimes }),
    way === 'time' &&
      h(TextField, { label: `Last backup before (${TIME_ZONE})`, value: timeText, onChange: setTimeText, ...timeFieldProps(at) }),
    way === 'backup' &&
      h(SelectField, { label: 'Backup', value: backupId ?? '', onChange: setChosenBackupId, options: backups, hint: backupHint }),
    h(TextField, { label: 'New name', value: nameText, onChange: setTypedName, hint: 'A restore never overwrites a topic.' }),
    isRenamed && h(CheckField, { label: 'Give groups and queues their positions there', value: wantsGroups, onChange: setWantsGroups }),
    request && loaded(preview, (checked) => h(RestorePreview, { report: checked })),
    isIncomplete && h(CheckField, { label: 'Restore the other records', value: allowIncomplete, onChange: setAllowIncomplete }),
  );
}

/** The fields of a request that say which state of the topic to restore. */
type Source = Pick<RestoreRequestJson, 'at' | 'backup' | 'topicId'>;

/** Keeps the one field that the chosen way uses. Returns undefined while that field has no value. */
function sourceOf(way: string, { at, backup, topicId }: Source): Source | undefined {
  if (way === 'time') return at === undefined ? undefined : { at };
  if (way === 'backup') return backup === undefined ? undefined : { backup };
  return topicId === undefined ? undefined : { topicId };
}

/**
 * Returns the labels of the readable backups by their ids, newest first. `preset` is added, because it may be older than the listed ones.
 */
function backupOptions(list: BackupListJson | undefined, preset: RestoreTopicProps['backup']): Record<string, string> {
  const readable = list?.backups.filter(({ problem }) => problem === undefined) ?? [];
  const offered = preset === undefined ? readable : [...readable, preset];
  return Object.fromEntries(offered.map(({ id, timeMs }) => [id, time(timeMs)]));
}

/** Runs the dry run of a request, and holds the user's consent to lost records. The consent ends when the request changes. */
function useDryRun(request: RestoreRequestJson | undefined) {
  const key = JSON.stringify(request);
  const [acceptedKey, setAcceptedKey] = useState<string>();
  const preview = useLoad(
    async (signal) => {
      await afterTyping(signal, TYPING_MS);
      // Allow an incomplete backup here, so that the response lists the lost records instead of refusing.
      return request && requestRestore({ ...request, allowIncomplete: true, validateOnly: true }, signal);
    },
    [key],
  );
  const setAllowIncomplete = (isAllowed: boolean) => setAcceptedKey(isAllowed ? key : undefined);
  return { preview, allowIncomplete: request !== undefined && acceptedKey === key, setAllowIncomplete };
}

/**
 * Sends the request, and repeats it after a timeout. Checking a large backup can take longer than a broker or a proxy waits for one
 * request. The controller continues the check meanwhile, and the next attempt joins it.
 */
async function requestRestore(body: RestoreRequestJson, signal?: AbortSignal): Promise<RestoreReportJson> {
  for (let attempt = 1; ; attempt++) {
    try {
      const report = await api<RestoreReportJson>('POST', 'api/restores', { body, signal });
      // An attempt that timed out may have done the restore, which the broker then reports as a repetition. For the user it is not one.
      const mayHaveRestored = attempt > 1 && !body.validateOnly;
      return { ...report, notes: report.notes.map(withLocalTimes), isRepeat: report.isRepeat && !mayHaveRestored };
    } catch (error) {
      if (error instanceof ApiError) error.message = withLocalTimes(error.message);
      const isTimeout = error instanceof ApiError && error.status === 504;
      if (!isTimeout || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}

/** Rewrites the UTC times in a broker's text as the dialog shows and takes times: in the browser's zone. */
function withLocalTimes(text: string): string {
  return text.replaceAll(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/g, (iso) => time(Date.parse(iso)));
}
