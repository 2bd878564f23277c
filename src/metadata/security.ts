/** The part of the metadata that says who may do what. An entry that does not change a map leaves it the same object; a checkpoint makes new ones. */
import type { Acl } from '../security/acl.ts';
import type { ScramCredential } from '../security/credential.ts';
import type { DelegationToken } from '../security/delegation-token.ts';
import type { Quota } from '../security/quota.ts';
import { PersistentMap } from './persistent-map.ts';

export interface SecurityImage {
  /** By name: one credential for each mechanism that the user has, and at least one. */
  readonly users: ReadonlyMap<string, readonly ScramCredential[]>;
  /** True from the first user on, also after the last one was removed: `flotilla.initial.users` is applied only before that. */
  readonly hadUsers: boolean;
  /** By `aclKey`. */
  readonly acls: ReadonlyMap<string, Acl>;
  /** By `entityKey`. */
  readonly quotas: ReadonlyMap<string, Quota>;
  /** By token id. */
  readonly tokens: ReadonlyMap<string, DelegationToken>;
}

export const emptySecurity: SecurityImage = {
  users: PersistentMap.empty(),
  hadUsers: false,
  acls: PersistentMap.empty(),
  quotas: PersistentMap.empty(),
  tokens: PersistentMap.empty(),
};
