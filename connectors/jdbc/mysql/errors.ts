/** Says whose fault an error of MySQL or MariaDB is. */
import { LoginError, OutageError } from 'flotilla/connect';
import { Refusal, type RefusalKind } from '../dialect.ts';

const PASSING = Object.values({
  connections: [1040, 1135, 1152, 1158, 1159, 1160, 1161, 1184, 1203, 1226, 4031],
  shutdowns: [1053, 1317, 1927, 3032, 3169],
  locksAndTimeouts: [1205, 1213, 1412, 1637, 1969, 3024],
  diskAndMemory: [3, 1021, 1026, 1037, 1041, 1114, 3675],
  cluster: [1047, 1180, 3100, 3101],
}).flat();
/** The storage engine passes on the system's error. 28 is a full disk. */
const ENGINE_ERROR = 1030;
/** A wrong or expired password, and a locked account. */
const LOGINS = [1045, 1698, 1820, 1862, 3118];
const KINDS: readonly (readonly [RefusalKind, readonly number[]])[] = [
  ['no-table', [1146]],
  ['read-only', [1036, 1290, 1792, 1836, 1874]],
  // These have no SQLSTATE of their own.
  ['row', [1118, 1265, 1364, 1366, 1367, 1369, 3819]],
  // AUTO_INCREMENT is used up, which has the SQLSTATE of a wrong value.
  ['other', [167]],
];
const ADVICE: Readonly<Record<number, string>> = {
  167: 'Give the AUTO_INCREMENT column a larger type.',
  1062: 'If records may come again or change a row, set insert.mode=upsert.',
  1142: 'Grant the right to the user.',
  1526: 'Create the partition.',
};

export function answerOf(place: string, errno: number, sqlState: string, message: string): Error {
  const text = `${place} answered: ${message.replace(/\.$/, '')} (error ${errno}).`;
  if (PASSING.includes(errno) || (errno === ENGINE_ERROR && /\b28\b/.test(message))) return new OutageError(text);
  if (LOGINS.includes(errno))
    return new LoginError(`${text} Check connection.user and connection.password.`, { key: 'connection.password' });
  const kind = KINDS.find(([, codes]) => codes.includes(errno))?.[0] ?? (/^(?:22|23|45)/.test(sqlState) ? 'row' : 'other');
  const duplicate = errno === 1062 ? /([^.']+)'$/.exec(message)?.[1] : undefined;
  return new Refusal(text, sqlState, kind, ADVICE[errno], duplicate);
}
