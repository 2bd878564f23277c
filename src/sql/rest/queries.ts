/** The calls that run SELECT and PRINT, and those that close a query or give it a new owner. */

import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { BY_LINE_HEADER, DELIMITED_TYPE, KSQL_TYPE, PROTOBUF_TYPE, sqlFailure, WARNINGS_TRAILER } from '../../contracts/sql-http.ts';
import type { EngineCall, LookupResult, OpenQuery, QueryFacts } from '../cluster/engine.ts';
import { SqlError } from '../errors.ts';
import { decodeUrlPart, parseObject, parseScriptRequest, requireText, type ScriptRequest } from './bodies.ts';
import { callWithDeadline, jsonAnswer, preferredType, type RequestContext, type RestAnswer, withDeadline } from './call.ts';
import { streamBody } from './chunks.ts';
import { failureOf, invalid, refusal, statementFailure } from './failures.ts';
import { arrayFormat, printFormat, protobufFormat, type ResponseFormat, socketFormat, streamFormat } from './response-formats.ts';
import { parseDiscreetly } from './secrets.ts';
import { warningsText } from './warnings.ts';

/** The longest warnings trailer, because clients limit the size of trailers. */
const MAX_TRAILER_CHARS = 4_000;

/** The endpoint through which a query arrived: `/query`, `/query-stream` or a WebSocket. */
type QueryEndpoint = 'query' | 'query-stream' | 'socket';

export function query(context: RequestContext): Promise<RestAnswer> {
  const type = preferredType(context.request.accept, [KSQL_TYPE, 'application/json', DELIMITED_TYPE, PROTOBUF_TYPE]);
  return run(context, parseScriptRequest(parseObject(context.request.body), 'ksql'), 'query', type);
}

export function queryStream(context: RequestContext): Promise<RestAnswer> {
  const type = preferredType(context.request.accept, [DELIMITED_TYPE, 'application/json', KSQL_TYPE, PROTOBUF_TYPE]);
  return run(context, parseScriptRequest(parseObject(context.request.body), 'sql'), 'query-stream', type);
}

/** Runs the query of a WebSocket request. Each line of the response is a message, which the listener sends on the socket. */
export function socketQuery(context: RequestContext): Promise<RestAnswer> {
  const given = /(?:^|&)request=([^&]*)/.exec(context.request.search)?.[1];
  if (given === undefined) throw invalid('The URL needs the parameter request={"ksql": "…"}, percent-encoded.');
  return run(
    context,
    parseScriptRequest(parseObject(decodeUrlPart(given.replaceAll('+', ' ')), 'The request'), 'ksql'),
    'socket',
    DELIMITED_TYPE,
  );
}

export async function closeQuery(context: RequestContext): Promise<RestAnswer> {
  const id = requireText(parseObject(context.request.body), 'queryId');
  if (await callWithDeadline(context, (call) => closeAnywhere(context, id, call))) return { status: 200, headers: {}, body: '' };
  throw invalid(`No open query has the id ${quoted(id)}. It may have ended. TERMINATE ends a persistent query.`);
}

/** Gives a persistent query a new owner. `rest` is the end of the path, `ID/owner`. */
export async function setOwner(context: RequestContext, rest: string): Promise<RestAnswer> {
  const owner = requireText(parseObject(context.request.body), 'owner');
  const changed = await callWithDeadline(context, (call) => context.parts.engine.setOwner(rest.replace(/\/owner$/, ''), owner, call));
  return jsonAnswer(context.request, JSON.stringify(changed));
}

/** Closes an open query on this worker or another. Resolves with whether any worker had it. */
export async function closeAnywhere({ parts, request }: RequestContext, id: string, call: EngineCall): Promise<boolean> {
  return (await parts.engine.closeQuery(id, call)) || request.closeElsewhere(id, call.signal);
}

/** Runs the script's last statement, which must be a query or PRINT. Only SET and DEFINE may come before it. */
async function run(context: RequestContext, script: ScriptRequest, path: QueryEndpoint, type: string): Promise<RestAnswer> {
  const { engine, environment } = context.parts;
  const { text, session, statements, version } = script;
  let [place] = statements;
  let opened: OpenQuery | undefined;
  const call = { caller: context.request.caller, settings: session.settings, signal: context.request.signal, version };
  const isPlain = statements.length === 1 && path !== 'socket' && type !== PROTOBUF_TYPE;
  const isByLine = type === DELIMITED_TYPE && !script.hasDetails;
  const headers = isByLine ? { 'content-type': type, [BY_LINE_HEADER]: '1' } : { 'content-type': type };
  const jsonForm = (facts: QueryFacts, limit?: number) => {
    if (type === DELIMITED_TYPE) return streamFormat(facts, script, false);
    return path === 'query-stream' && type === 'application/json' ? streamFormat(facts, script, true) : arrayFormat(facts, limit);
  };
  try {
    const found = isPlain ? await engine.lookUp(text, call) : undefined;
    if (found !== undefined) return { status: 200, headers, body: textOf(found, jsonForm(found.query), context) };
    for (place of statements.slice(0, -1)) {
      const earlier = parseDiscreetly(session, text, place);
      if (!session.apply(earlier)) throw new SqlError('A request has one query, and only SET and DEFINE may come before it.', earlier);
    }
    place = statements.at(-1) ?? place;
    const statement = parseDiscreetly(session, text, place);
    if (statement.kind !== 'query' && statement.kind !== 'print')
      throw new SqlError('This path runs SELECT and PRINT. Send other statements to /ksql.', statement);
    if (statement.kind === 'print' && path === 'query-stream' && type !== DELIMITED_TYPE)
      return refusal(sqlFailure(new FlotillaError('INVALID_REQUEST', `PRINT answers only with ${DELIMITED_TYPE}.`), 406));
    const limit = statement.kind === 'query' ? statement.query.limit : undefined;
    const form = await withDeadline(context, async (signal): Promise<ResponseFormat> => {
      const own = { ...call, settings: session.settings, signal, script: isPlain ? text : undefined };
      opened = await engine.query(statement, own);
      if (path === 'socket') return socketFormat(opened);
      if (opened.kind === 'print') return printFormat(opened, path === 'query' || script.hasDetails);
      if (type === PROTOBUF_TYPE) return protobufFormat(opened, limit, (await engine.context(own)).topics.registry, own);
      return jsonForm(opened, limit);
    });
    const body = await streamBody(opened as OpenQuery, form, environment, (thrown) => failureOf(context, thrown));
    return { status: 200, headers, body, trailer: { name: WARNINGS_TRAILER, value: () => trailerOf(opened as OpenQuery) } };
  } catch (error) {
    opened?.close();
    return refusal(statementFailure(context, error, text, place));
  }
}

function textOf({ row, failure }: LookupResult, form: ResponseFormat, context: RequestContext): string {
  return form.head() + (row === undefined ? '' : form.row(row, false)) + form.end(failure && failureOf(context, failure.error));
}

function trailerOf(query: QueryFacts): string | undefined {
  const warnings = [...(query.warnings?.() ?? [])];
  // Drops warnings from the front if they are too long for a trailer. The last ones were not known when the header was sent.
  while (warningsText(warnings).length > MAX_TRAILER_CHARS) warnings.shift();
  return warnings.length === 0 ? undefined : warningsText(warnings);
}
