import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import {
  AlterUserGroupRequestSchema,
  AlterUsersRequestSchema,
  ImportUsersRequestSchema,
  ListUserGroupsRequestSchema,
  ListUsersRequestSchema,
  RevokeUserRequestSchema,
  Security,
} from '../../gen/flotilla/v1/security_pb.ts';
import {
  deriveCredential,
  type ImportOutcome,
  MAX_ITERATIONS,
  MIN_ITERATIONS,
  type ScramCredential,
  type ScramMechanism,
  saltPassword,
  scramMechanisms,
  type UserCredentials,
} from '../../security/credential.ts';
import { type CallOptions, callAny, callReads } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { passwordText, userName } from '../options/sasl.ts';
import {
  flag,
  integer,
  invalidOption,
  invalidSecret,
  listOf,
  looseOneOf,
  nonEmptyText,
  type OptionReader,
  type OptionReaders,
} from '../options/values.ts';
import { ChangeQueue } from './changes.ts';
import { ignoreCode } from './final-error.ts';
import { readCall, readStrictly } from './input.ts';
import { changeEverywhere } from './security-changes.ts';

/** A user who logs in with a password. */
export interface UserInfo {
  readonly name: string;
  readonly mechanisms: readonly { readonly mechanism: ScramMechanism; readonly iterations: number }[];
}

/** A group of users, which an ACL names as `Group:NAME`. */
export interface UserGroup {
  readonly name: string;
  /** The users on the group's list. */
  readonly members: readonly string[];
  /** The users whose newest OAuth token claims the group. */
  readonly claimedBy: readonly string[];
}

/** The users to add to or remove from a group, by name, with or without `User:`. They need not have a password. */
export interface MemberChange {
  readonly add?: readonly string[] | undefined;
  readonly remove?: readonly string[] | undefined;
}

export interface WhoAmIOptions extends CallOptions {
  /** If true, the result includes a `stamp`, an opaque value that identifies this login in later permission checks. Default: false. */
  readonly withStamp?: boolean | undefined;
}

export interface OwnLogin {
  /** Such as `User:alice`, or `User:ANONYMOUS` without a login. */
  readonly principal: string;
  /** The user's groups, sorted. Absent if the user is in no group, or if the brokers have no authorizer. */
  readonly groups?: readonly string[];
  /**
   * An opaque value that identifies this login. A service that acts on the user's behalf can pass it to `acls.check` later. It is not a
   * credential. Absent without an authorizer.
   */
  readonly stamp?: string;
}

export interface NewUserOptions extends CallOptions {
  /**
   * If true, a new user takes over the ACLs and groups of a removed user with its name. Default: false, which refuses the name while they
   * exist.
   */
  readonly inherit?: boolean | undefined;
}

export interface SetUserOptions extends NewUserOptions {
  /** The mechanisms that the password is stored for. Default: SCRAM-SHA-256 and SCRAM-SHA-512. */
  readonly mechanisms?: readonly ScramMechanism[] | undefined;
  /** Rounds of PBKDF2, from 4,096 (the default) to 16,384. */
  readonly iterations?: number | undefined;
}

export interface ImportUsersOptions extends NewUserOptions {
  /** If true, a user who exists with other credentials gets the imported ones. Default: false, which leaves the user as it is. */
  readonly replace?: boolean | undefined;
  /** If true, the call changes nothing, and reports what it would do. Default: false. */
  readonly validateOnly?: boolean | undefined;
}

/** What {@link UserAdmin.import} has done with one user. */
export interface ImportedUser {
  readonly name: string;
  readonly outcome: ImportOutcome;
}

const importReads: OptionReaders<ImportUsersOptions> = { ...callReads, inherit: flag, replace: flag, validateOnly: flag };

/** Checks the shape of the users to import. The message never shows a value, since it may hold keys. */
function readImportedUsers(users: readonly UserCredentials[]) {
  const isCredential = (each: ScramCredential | undefined) =>
    typeof each?.mechanism === 'string' &&
    Number.isInteger(each.iterations) &&
    each.iterations >= 0 &&
    [each.salt, each.storedKey, each.serverKey].every((bytes) => bytes instanceof Uint8Array);
  const isUser = (user: UserCredentials | undefined) =>
    typeof user?.name === 'string' && Array.isArray(user.credentials) && user.credentials.every(isCredential);
  if (!Array.isArray(users) || !users.every(isUser))
    throw invalidSecret('users', 'a list of { name, credentials: [{ mechanism, iterations, salt, storedKey, serverKey }] }', users);
  return users.map(({ name, credentials }: UserCredentials) => ({ name, credentials: [...credentials] }));
}

const mechanisms: OptionReader<readonly ScramMechanism[]> = (value, name) => {
  const all = listOf(looseOneOf(scramMechanisms), 'mechanisms')(value, name);
  if (all.length === 0) throw invalidOption(name, 'a list of at least one mechanism', value);
  return [...new Set(all)];
};

const bareName: OptionReader<string> = (value, name) => nonEmptyText(value, name).replace(/^user:/i, '');
const memberReads: OptionReaders<MemberChange> = { add: listOf(bareName, 'users'), remove: listOf(bareName, 'users') };
const setReads: OptionReaders<SetUserOptions> = {
  ...callReads,
  inherit: flag,
  mechanisms,
  iterations: integer(MIN_ITERATIONS, MAX_ITERATIONS),
};

/**
 * Manages users and their groups. Each call takes `signal` and `timeoutMs`, and throws CLUSTER_AUTHORIZATION_FAILED if the caller lacks
 * permission.
 */
export class UserAdmin {
  readonly #cluster: Cluster;
  readonly #changes: ChangeQueue;

  /** @internal use `client.admin.users` */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#changes = new ChangeQueue(cluster);
  }

  /** Lists the users in the cluster's metadata, sorted by name. Users in a broker's configuration file are not included. */
  async list(options?: CallOptions): Promise<UserInfo[]> {
    const call = readCall(this.#cluster.observer, 'users.list', options, callReads);
    const request = () => create(ListUsersRequestSchema);
    const { users } = await callAny(this.#cluster, Security.method.listUsers, request, ({ error }) => error, call);
    return users.map((user) => ({
      name: user.name,
      mechanisms: user.mechanisms.map(({ mechanism, iterations }) => ({ mechanism: mechanism as ScramMechanism, iterations })),
    }));
  }

  /**
   * Adds a user who does not exist yet. Of several calls for one name, only one succeeds. The client salts the password and never sends it.
   * @throws DUPLICATE_RESOURCE if the user exists; UNACCEPTABLE_CREDENTIAL, also for the name of a removed user (see `inherit`)
   */
  async create(name: string, password: string, options?: SetUserOptions): Promise<void> {
    const { cryptography, salt, inherit, call } = this.#readPassword('users.create', name, password, options);
    await this.#changes.make(`user ${name}`, call, async (left) => {
      const credentials = (await salt()).map((salted) => deriveCredential(cryptography, salted));
      // An import leaves an existing user alone, and recognizes the salts of its own first attempt if it is retried.
      const [imported] = await this.import([{ name, credentials }], { ...left, inherit });
      if (imported?.outcome === 'conflict') throw new FlotillaError('DUPLICATE_RESOURCE', `The user ${quoted(name)} exists already.`);
    });
  }

  /**
   * Adds a user, or replaces its password. The user's connections must then log in again, and its delegation tokens end. The client salts
   * the password and never sends it.
   * @throws UNACCEPTABLE_CREDENTIAL, also for the name of a removed user (see `inherit`)
   */
  async set(name: string, password: string, options?: SetUserOptions): Promise<void> {
    const { salt, inherit, call } = this.#readPassword('users.set', name, password, options);
    await this.#changes.make(`user ${name}`, call, async (left) => {
      const changes = [{ name, passwords: await salt(), inherit }];
      const request = (timeoutMs: number) => create(AlterUsersRequestSchema, { changes, timeoutMs });
      await changeEverywhere(this.#cluster, Security.method.alterUsers, request, ({ error }) => error, left);
    });
  }

  /**
   * Adds users with the stored form of their SCRAM passwords, as another cluster has them, so that they keep those passwords. The import is
   * atomic, and repeating it changes nothing. The result is in the order of `users`.
   * @throws UNACCEPTABLE_CREDENTIAL, DUPLICATE_RESOURCE, INVALID_REQUEST (more than 10,000 credentials)
   */
  async import(users: readonly UserCredentials[], options?: ImportUsersOptions): Promise<ImportedUser[]> {
    const given = readImportedUsers(users);
    const read = readCall<ImportUsersOptions>(this.#cluster.observer, 'users.import', options, importReads);
    const { inherit = false, replace = false, validateOnly = false, ...call } = read;
    const request = (timeoutMs: number) => create(ImportUsersRequestSchema, { users: given, inherit, replace, validateOnly, timeoutMs });
    const { outcomes } = await changeEverywhere(this.#cluster, Security.method.importUsers, request, ({ error }) => error, call);
    return given.map(({ name }, at) => ({ name, outcome: outcomes[at] as ImportOutcome }));
  }

  /** Lists the groups that have members, sorted by name. */
  async listGroups(options?: CallOptions): Promise<UserGroup[]> {
    const call = readCall(this.#cluster.observer, 'users.listGroups', options, callReads);
    const request = () => create(ListUserGroupsRequestSchema);
    const { groups } = await callAny(this.#cluster, Security.method.listUserGroups, request, ({ error }) => error, call);
    return groups.map(({ name, members, claimedBy }) => ({ name, members, claimedBy }));
  }

  /**
   * Adds users to a group and removes users from it, atomically. A group exists while it has members. Adding a user who is already a
   * member, or removing one who is not, is not an error.
   * @throws INVALID_REQUEST, also if the last administrator would lose its rights
   */
  async alterGroup(group: string, change: MemberChange, options?: CallOptions): Promise<void> {
    const name = nonEmptyText(group, 'group').replace(/^Group:/, '');
    const { add = [], remove = [] } = readStrictly<MemberChange>('change', change, memberReads);
    const request = (timeoutMs: number) => create(AlterUserGroupRequestSchema, { name, add: [...add], remove: [...remove], timeoutMs });
    await this.#changes.make(`group ${name}`, readCall(this.#cluster.observer, 'users.alterGroup', options, callReads), (left) =>
      changeEverywhere(this.#cluster, Security.method.alterUserGroup, request, ({ error }) => error, left),
    );
  }

  /**
   * Revokes what a user has set up so far: connectors, queries, copies of dead letters and delegation tokens. Use it for users who have no
   * password in the cluster. It does not prevent the user from logging in.
   */
  async revoke(user: string, options?: CallOptions): Promise<void> {
    const name = bareName(user, 'user');
    const request = (timeoutMs: number) => create(RevokeUserRequestSchema, { name, timeoutMs });
    await this.#changes.make(`user ${name}`, readCall(this.#cluster.observer, 'users.revoke', options, callReads), (left) =>
      changeEverywhere(this.#cluster, Security.method.revokeUser, request, ({ error }) => error, left),
    );
  }

  /** Removes a user, closes its connections and revokes it. Its ACLs, groups and quotas remain. @throws RESOURCE_NOT_FOUND */
  async remove(name: string, options?: CallOptions): Promise<void> {
    nonEmptyText(name, 'name');
    await this.#changes.make(`user ${name}`, readCall(this.#cluster.observer, 'users.remove', options, callReads), (left) =>
      changeEverywhere(
        this.#cluster,
        Security.method.alterUsers,
        (timeoutMs) => create(AlterUsersRequestSchema, { changes: [{ name }], timeoutMs }),
        ({ error }, maybeApplied) => (maybeApplied ? ignoreCode('RESOURCE_NOT_FOUND', error) : error),
        left,
      ),
    );
  }

  /** Checks the arguments of `create` or `set`. `salt` salts the password once for each mechanism. */
  #readPassword(method: string, name: string, password: string, options: SetUserOptions | undefined) {
    const { observer, cryptography } = this.#cluster;
    userName(name, 'name');
    passwordText(password, 'password');
    const read = readCall<SetUserOptions>(observer, method, options, setReads);
    const { mechanisms = scramMechanisms, iterations, inherit = false, ...call } = read;
    if (cryptography === undefined) throw new FlotillaError('INVALID_REQUEST', 'This platform cannot salt passwords. Use connect().');
    const salt = () => Promise.all(mechanisms.map((mechanism) => saltPassword(cryptography, mechanism, password, iterations)));
    return { cryptography, salt, inherit, call };
  }
}
