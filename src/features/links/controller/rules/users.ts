/** Lists the source's users that could not log in to this cluster, and its quotas. */
import type { LinkFinding } from '../../../../contracts/links.ts';
import { findingAbout } from '../findings.ts';
import { fetchSourceRights } from '../source-rights.ts';
import type { SyncRound } from '../sync.ts';

/** The names in ACLs and quotas that stand for no single user. */
const PLACEHOLDERS = ['*', 'ANONYMOUS', '<default>'];

const IMPORT_ADVICE =
  'flotilla user import takes them with their passwords, from the output of kafka-dump-log.sh --cluster-metadata-decoder or from ZooKeeper. Otherwise create them with flotilla user add.';

/** @throws The errors of LinkSource. */
export async function checkUsers(round: SyncRound): Promise<LinkFinding[]> {
  const { source, signal } = round;
  const known = localUsers(round);
  const scramUsers = await source.users(signal);
  const missing = scramUsers.filter((name) => !known.has(name) && !known.has(decodedName(name)));
  const message = `These users have SCRAM passwords at the source, and none here. ${IMPORT_ADVICE}`;
  return findingAbout(missing, 'warning', 'users-to-create', message);
}

/** Lists the users that the source's ACLs and quotas name, but for which neither cluster lists a password. */
export async function checkOtherLogins(round: SyncRound): Promise<LinkFinding[]> {
  const { source, signal } = round;
  const scramUsers = await source.users(signal);
  const known = new Set([...localUsers(round), ...scramUsers, ...scramUsers.map(decodedName), ...PLACEHOLDERS]);
  const acls = (await fetchSourceRights(round))?.acls ?? [];
  const ofAcls = acls.flatMap(({ principal }) => /^User:(.+)$/s.exec(principal)?.[1] ?? []);
  // A user's name may have commas, as a certificate's does.
  const ofQuotas = (await source.quotaEntities(signal)).flatMap(
    (entity) => /(?:^|,)user=(.+?)(?:,client-id=.*)?$/s.exec(entity)?.[1] ?? [],
  );
  const others = [...ofAcls, ...ofQuotas].filter((name) => !known.has(name));
  const message = `The source's ACLs or quotas name these users, and they have no password here. Users of TLS or OAuth need the same authority or issuer here. Users of PLAIN, Kerberos or IAM need a password, from flotilla user add. Kafka before 2.7 does not list its SCRAM users, so they appear here too: flotilla user import takes them from ZooKeeper.`;
  return findingAbout(others, 'warning', 'other-logins', message);
}

export async function checkQuotas({ source, signal }: SyncRound): Promise<LinkFinding[]> {
  const message = 'Quotas are not copied. Set those that you need with flotilla quota add.';
  return findingAbout(await source.quotaEntities(signal), 'info', 'quotas', message);
}

/** The users that have a password in the metadata, or in this broker's file. */
function localUsers({ context: { broker } }: SyncRound): Set<string> {
  const inFile = [...broker.config.security.listeners.values()].flatMap(({ sasl }) => [...(sasl?.plainUsers.keys() ?? [])]);
  return new Set([...broker.metadata.image.security.users.keys(), ...inFile]);
}

/** Kafka with ZooKeeper lists a user by the name of its node there, which is escaped as in a URL. */
function decodedName(name: string): string {
  try {
    return decodeURIComponent(name);
  } catch {
    return name;
  }
}
