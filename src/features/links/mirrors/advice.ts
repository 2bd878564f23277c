/**
 * Says what to do about a mirror that has stopped or is in doubt. A log stores only the cause. The advice is added whenever the status is
 * shown, because it depends on what has happened since, such as a failover. No advice deletes a record that has not been saved.
 */
import { commandLine, quotedCommand } from '../../../base/command-line.ts';
import { linkSettingsOf } from '../../../broker/config/links.ts';
import type { LinkImage, MirrorImage } from '../../../metadata/links.ts';
import type { Mirror } from './mirror.ts';
import { isDoubtUnresolved } from './tombstone-doubt.ts';

/** The advice that earlier releases stored after a cause. */
const STORED_ADVICE = /(?: Save them first\.)? Delete the topic here, and the link copies it again\.$/;

/** A mirror topic and its link, as the metadata has them now. */
export interface AdviceSubject {
  readonly topic: string;
  readonly mirror: MirrorImage;
  readonly link: LinkImage | undefined;
}

/** Returns a stored reason or doubt without any advice. */
export function causeOf(stored: string): string {
  return stored.replace(STORED_ADVICE, '');
}

/** Returns the cause for which a mirror has stopped, followed by what to do. */
export function adviseOnStop(cause: string, subject: AdviceSubject): string {
  if (subject.mirror.promotion !== undefined) return cause;
  return `${cause} This cluster may have the only copy of its records. ${waysOut(subject)}`;
}

/** Returns the cause of a doubt, followed by what to do. `copying` is the running mirror, or undefined if it does not copy. */
export function adviseOnDoubt(cause: string, subject: AdviceSubject, copying: Mirror | undefined): string {
  if (subject.mirror.promotion !== undefined) return `Before it was promoted: ${cause}`;
  if (copying === undefined) return cause;
  if (!isDoubtUnresolved(cause)) return `${cause} Raise delete.retention.ms at the source. ${waysOut(subject)}`;
  const failure = copying.auditProblem === undefined ? '' : ` The last attempt has failed, and is repeated. ${copying.auditProblem}`;
  return `${cause} The link finds that out by comparing the two logs, once it has caught up.${failure}`;
}

/** Says how to keep a mirror, and how to replace it with a new copy if the link would make one. */
function waysOut(subject: AdviceSubject): string {
  const { topic, mirror } = subject;
  const keep = `To keep the topic as it is, run ${quotedCommand`flotilla link failover ${mirror.link} --topics=${topic}`}.`;
  if (!wouldCopyAgain(subject)) return keep;
  const save = `${commandLine`flotilla consume ${topic} --until-end --format json --encoding base64`} > ${topic}.jsonl`;
  return `${keep} To replace it with what the source has now, first save its records with \`${save}\`, and only then delete it here.`;
}

function wouldCopyAgain({ mirror, link }: AdviceSubject): boolean {
  if (link === undefined || link.isSwitched) return false;
  const { createsTopics, topics, isPaused } = linkSettingsOf(link);
  return createsTopics && !isPaused && topics(mirror.sourceName);
}
