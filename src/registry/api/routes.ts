/** Confluent's paths, each with its handler, its required permission, and how fresh the state must be. */

import { quoted } from '../../base/format-value.ts';
import { RELEASE } from '../../base/release.ts';
import { schemaTypes } from '../../schema/types.ts';
import { Refusal } from '../errors.ts';
import type { Freshness } from '../log/reader.ts';
import { inContext, qualified } from '../names.ts';
import { LATEST } from '../schemas/content.ts';
import { readMetadata, withoutVersion } from '../schemas/metadata.ts';
import { checkRuleSet, mergeRuleSets, type RuleSet, readRuleSet, withoutRules } from '../schemas/rules.ts';
import { readTagged } from '../tags/tags.ts';
import type { RegistryResponse, SubjectPermission } from '../types.ts';
import type { Call, Change } from './call.ts';
import { versionOf } from './call.ts';
import { deleteContext, deleteSubject, deleteVersion } from './deletion.ts';
import { checkAgainstSubject, checkAgainstVersion, lookUp, parsePosted, withTags } from './posted.ts';
import { decideRegistration, findRegistered, register } from './register.ts';
import { getByGuid, getById, getTextById, listIdsOfGuid, listSchemas, listSubjectsOfId, listVersionsOfId } from './schemas.ts';
import { deleteConfig, deleteMode, getConfig, getMode, putConfig, putMode } from './settings.ts';
import { getByMetadata, getVersion, getVersionText, listContexts, listReferrers, listSubjects, listVersions } from './subjects.ts';

export interface Endpoint {
  /** The permission that the caller needs on the subject or scope in the path. If not set, the endpoint checks permissions itself. */
  readonly right?: SubjectPermission;
  /**
   * If true, `read` also runs for a caller who lacks `right`. It then serves a version only if a schema that the caller may read refers to
   * it.
   */
  readonly servesReferences?: boolean;
  /**
   * How up to date the registry's state must be for `read`. Default: `known`, which reads the log first, but uses the last known state if
   * the log is unreachable.
   */
  readonly freshness?: Freshness;
  /** Returns the response of an endpoint that needs no state. */
  readonly fixed?: (clusterId: string) => unknown;
  /** Handles the request without writing. If it returns undefined, `write` runs next. */
  readonly read?: (call: Call) => RegistryResponse | undefined | Promise<RegistryResponse | undefined>;
  readonly write?: (call: Call) => Change | Promise<Change>;
}

/** A request's endpoint, with the values taken from its URL. */
export interface Route extends Pick<Call, 'context' | 'subject' | 'parameter' | 'query'> {
  readonly endpoint: Endpoint;
  /** True if an alias in the path is resolved. That applies to the paths with `/subjects/{subject}`, and not to settings. */
  readonly followsAlias: boolean;
}

/** The endpoints of one path, by HTTP method. */
type Methods = Readonly<Record<string, Endpoint>>;

const config: Methods = {
  GET: { right: 'read', read: getConfig },
  PUT: { right: 'alter', write: putConfig },
  DELETE: { right: 'alter', write: deleteConfig },
};
const mode: Methods = {
  GET: { right: 'read', read: getMode },
  PUT: { right: 'alter', write: putMode },
  DELETE: { right: 'alter', write: deleteMode },
};

/**
 * The endpoints by path and method.
 *
 * Lookups by id or GUID accept a `recent` state, because those always name the same schema. A registration must not: after a delete on
 * another broker, it would report success and store nothing.
 */
const paths: Readonly<Record<string, Methods>> = {
  '': { GET: { fixed: () => ({}) }, POST: { fixed: () => ({}) } },
  'schemas/ids/{id}': { GET: { freshness: 'recent', read: getById } },
  'schemas/ids/{id}/schema': { GET: { freshness: 'recent', read: getTextById } },
  'schemas/ids/{id}/subjects': { GET: { read: listSubjectsOfId } },
  'schemas/ids/{id}/versions': { GET: { read: listVersionsOfId } },
  'schemas/guids/{guid}': { GET: { freshness: 'recent', read: getByGuid } },
  'schemas/guids/{guid}/ids': { GET: { read: listIdsOfGuid } },
  'schemas/types': { GET: { fixed: () => schemaTypes } },
  schemas: { GET: { read: listSchemas } },
  subjects: { GET: { read: listSubjects } },
  'subjects/{subject}': { POST: { right: 'read', read: lookUp }, DELETE: { right: 'alter', write: deleteSubject } },
  'subjects/{subject}/metadata': { GET: { right: 'read', read: getByMetadata } },
  'subjects/{subject}/versions': {
    GET: { right: 'read', read: listVersions },
    POST: { right: 'register', read: findRegistered, write: register },
  },
  'subjects/{subject}/versions/{version}': {
    GET: { right: 'read', servesReferences: true, read: getVersion },
    DELETE: { right: 'alter', write: deleteVersion },
  },
  'subjects/{subject}/versions/{version}/schema': { GET: { right: 'read', servesReferences: true, read: getVersionText } },
  'subjects/{subject}/versions/{version}/referencedby': { GET: { right: 'read', read: listReferrers } },
  'subjects/{subject}/versions/{version}/tags': { POST: { right: 'register', write: retag } },
  'compatibility/subjects/{subject}/versions': { POST: { right: 'read', freshness: 'fresh', read: checkAgainstSubject } },
  'compatibility/subjects/{subject}/versions/{version}': { POST: { right: 'read', freshness: 'fresh', read: checkAgainstVersion } },
  config,
  'config/{scope}': config,
  mode,
  'mode/{scope}': mode,
  contexts: { GET: { read: listContexts } },
  'contexts/{context}': { GET: { fixed: () => ({}) }, DELETE: { right: 'alter', write: deleteContext } },
  'v1/metadata/id': {
    GET: { fixed: (id) => ({ scope: { path: [], clusters: { 'kafka-cluster': id, 'schema-registry-cluster': 'schema-registry' } } }) },
  },
  'v1/metadata/version': { GET: { fixed: () => ({ version: RELEASE, commitId: 'flotilla' }) } },
};

const patterns = Object.entries(paths).map(([path, methods]) => ({ parts: path === '' ? [] : path.split('/'), methods }));

export function matchRoute(method: string, url: string): Route {
  const queryAt = url.includes('?') ? url.indexOf('?') : url.length;
  const path = url.slice(0, queryAt);
  const all = splitPath(path);
  const hasPrefix = all[0] === 'contexts' && all.length > 2;
  const segments = hasPrefix ? all.slice(2) : all;
  const pattern = patterns.find(
    ({ parts }) => parts.length === segments.length && parts.every((part, at) => part === segments[at] || part.startsWith('{')),
  );
  if (pattern === undefined) throw new Refusal('NO_SUCH_PATH', `The registry has no path ${quoted(path)}. Write a / in a subject as %2F.`);
  const { parts, methods } = pattern;
  const endpoint = Object.hasOwn(methods, method) ? methods[method] : methods[method === 'HEAD' ? 'GET' : ''];
  if (endpoint === undefined) throw new Refusal('METHOD_NOT_ALLOWED', `${quoted(path)} takes only ${Object.keys(methods).join(', ')}.`);
  const segment = (...names: string[]) => segments[parts.findIndex((part) => names.includes(part))];
  const context = hasPrefix ? contextNamed(all[1] ?? '') : undefined;
  const wholeContext = segment('{context}');
  return {
    endpoint,
    context,
    subject: wholeContext === undefined ? qualified(segment('{subject}', '{scope}') ?? '', context) : inContext(contextNamed(wholeContext)),
    parameter: segment('{version}', '{id}', '{guid}') ?? '',
    query: new URLSearchParams(url.slice(queryAt + 1)),
    followsAlias: parts.includes('{subject}'),
  };
}

/**
 * Splits a path, and decodes each segment once. Only an empty last segment is dropped, because `/subjects//versions` must not name the
 * subject `versions`.
 */
function splitPath(path: string): string[] {
  const segments = path.replace(/^\/+/, '').split('/');
  if (segments.at(-1) === '') segments.pop();
  try {
    return path.includes('%') ? segments.map(decodeURIComponent) : segments;
  } catch {
    throw new Refusal('BAD_REQUEST', `The path ${quoted(path)} is not percent-encoded UTF-8. Write a % in a subject as %25.`);
  }
}

/** Normalizes a context's name: `eu`, `.eu` and `:.eu:` all become `.eu`. */
function contextNamed(text: string): string {
  const name = text.replace(/^:|:$/g, '');
  if (name.includes(':')) throw new Refusal('BAD_REQUEST', `The context ${quoted(text)} has a colon in its name.`);
  return name.startsWith('.') ? name : `.${name}`;
}

/** `POST …/versions/{version}/tags`: registers a copy of a version with other tags, metadata or rules. */
async function retag(call: Call): Promise<Change> {
  const { body, authorizer, subject } = call;
  authorizer.require('read', subject);
  const { content } = versionOf(call, 'live');
  const metadata = readMetadata(body.object('metadata')) ?? withoutVersion(content.metadata);
  const changes = { add: readTagged(body.objects('tagsToAdd')), remove: readTagged(body.objects('tagsToRemove')) };
  const posted = await withTags(call, await parsePosted(call, { ...content, metadata, ruleSet: ruleSetOf(call) }), changes);
  return decideRegistration(call, { posted, id: undefined, version: body.integer('newVersion') || LATEST });
}

/** Returns the rules that the request asks for, or undefined if the new version inherits those of the latest version. */
function ruleSetOf({ body, state, subject }: Call): RuleSet | undefined {
  const whole = readRuleSet(body.object('ruleSet'));
  const toMerge = readRuleSet(body.object('rulesToMerge'));
  const toRemove = new Set(body.textSet('rulesToRemove'));
  checkRuleSet(whole);
  checkRuleSet(toMerge);
  if (toMerge === undefined && toRemove.size === 0) return whole;
  if (whole !== undefined) throw new Refusal('INVALID_RULE_SET', 'Send either ruleSet, or rulesToMerge and rulesToRemove.');
  const merged = mergeRuleSets(state.version(subject, LATEST, 'live')?.content.ruleSet, toMerge);
  return merged && withoutRules(merged, toRemove);
}
