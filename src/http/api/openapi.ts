/** The OpenAPI 3.1 description. It is built from the endpoint declarations at the first request. */
import type { ConversionConfig, JsonSchema } from '@valibot/to-json-schema';
import * as v from 'valibot';
import { RELEASE } from '../../base/release.ts';
import { Content, type Endpoint, endpoint, type HttpEndpoint, type SocketEndpoint } from './endpoint.ts';

export type { JsonSchema };

export interface Parameter {
  readonly name: string;
  readonly in: 'path' | 'query';
  readonly required: boolean;
  readonly description?: string;
  readonly schema: JsonSchema;
}

/** The bodies of a request or a response, by media type. Only JSON has a schema. */
export type Contents = Readonly<Record<string, { readonly schema?: JsonSchema }>>;

export interface Operation {
  readonly operationId: string;
  readonly tags: readonly string[];
  readonly summary: string;
  readonly description?: string | undefined;
  readonly parameters: readonly Parameter[];
  readonly requestBody?: { readonly required: boolean; readonly content: Contents };
  /** The responses by status. `default` describes all errors. */
  readonly responses: Readonly<Record<string, { readonly description: string; readonly content?: Contents }>>;
  /** An extension that describes the messages of a WebSocket, for which OpenAPI has no field. */
  readonly 'x-websocket'?: { readonly receives?: JsonSchema | undefined; readonly sends?: JsonSchema | undefined };
}

/** The parts of the OpenAPI document that the console and the tests read. */
export interface OpenApiDocument {
  readonly info: { readonly title: string; readonly version: string; readonly description: string };
  /** By path, then by method in lower case. */
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, JsonSchema>> };
}

/** Converts a valibot schema to JSON Schema. */
type Convert = (shape: v.GenericSchema) => JsonSchema;

const JSON_TYPE = 'application/json';

const conversion: ConversionConfig = {
  target: 'draft-2020-12',
  typeMode: 'input',
  // A check that JSON Schema cannot express is left out.
  errorMode: 'ignore',
  overrideSchema: ({ valibotSchema, jsonSchema }) =>
    valibotSchema.type === 'loose_object' ? { ...jsonSchema, additionalProperties: true } : undefined,
};

const errorShapes = {
  Error: v.looseObject({
    code: v.pipe(v.string(), v.description('For programs, such as `UNKNOWN_TOPIC_OR_PARTITION`.')),
    message: v.string(),
    retriable: v.pipe(v.boolean(), v.description('The same request may succeed later.')),
  }),
  ConfluentError: v.object({ error_code: v.number(), message: v.string() }),
};

const securitySchemes = {
  password: { type: 'http', scheme: 'basic' },
  token: { type: 'http', scheme: 'bearer' },
  certificate: { type: 'mutualTLS' },
};

/** Returns the endpoint that serves the OpenAPI document. `all` is a function, because the list contains this endpoint too. */
export function openApiEndpoint(all: () => readonly Endpoint[]): Endpoint {
  let text: string | undefined;
  return endpoint({
    id: 'getOpenApi',
    method: 'GET',
    path: '/api/openapi.json',
    tag: 'Cluster',
    summary: 'Describe this API in OpenAPI 3.1',
    response: v.looseObject({ openapi: v.string() }),
    handle: async () => {
      text ??= JSON.stringify(await describe(all()));
      return new Content(JSON_TYPE, text);
    },
  });
}

async function describe(endpoints: readonly Endpoint[]) {
  const { toJsonSchema } = await import('@valibot/to-json-schema');
  const convert: Convert = (shape) => {
    const { $schema, ...schema } = toJsonSchema(shape, conversion);
    return schema;
  };
  const paths: Record<string, Record<string, Operation>> = {};
  for (const each of endpoints) {
    const method = each.method === 'WEBSOCKET' ? 'get' : each.method.toLowerCase();
    const operation = each.method === 'WEBSOCKET' ? socketOperation(each, convert) : httpOperation(each, convert);
    const other = paths[each.path]?.[method];
    paths[each.path] = { ...paths[each.path], [method]: other === undefined ? operation : mergeOperations(other, operation) };
  }
  const description = "Every broker serves this API on its port. The schema registry's paths are Confluent's and are not listed here.";
  return {
    openapi: '3.1.0',
    info: { title: 'Flotilla', version: RELEASE, description },
    // Relative to this document, so that it also works under a proxy's prefix.
    servers: [{ url: '..' }],
    security: [{}, ...Object.keys(securitySchemes).map((name) => ({ [name]: [] }))],
    paths,
    components: { securitySchemes, schemas: Object.fromEntries(Object.entries(errorShapes).map(([name, each]) => [name, convert(each)])) },
  };
}

/** Merges the operations of a path that serves both a GET and a WebSocket, because OpenAPI allows only one GET for each path. */
function mergeOperations(first: Operation, second: Operation): Operation {
  const [socket, plain] = first['x-websocket'] === undefined ? [second, first] : [first, second];
  const description = [plain.description, `As a WebSocket: ${socket.summary}.`, socket.description].filter(Boolean).join('\n\n');
  const parameters = [...new Map([...socket.parameters, ...plain.parameters].map((each) => [each.name, each])).values()];
  return { ...socket, ...plain, description, parameters, responses: { ...socket.responses, ...plain.responses } };
}

function operationOf({ id, tag, summary, description, path, input = {} }: Endpoint, convert: Convert): Operation {
  const parameters = Object.entries(input).map(([name, shape]): Parameter => {
    const { description, ...schema } = convert(shape);
    const place = path.includes(`{${name}}`) ? 'path' : 'query';
    return { name, in: place, required: !v.is(shape, undefined), ...(description !== undefined && { description }), schema };
  });
  const schema = { $ref: `#/components/schemas/${path.startsWith('/api') ? 'Error' : 'ConfluentError'}` };
  const responses = { default: { description: 'An error.', content: { [JSON_TYPE]: { schema } } } };
  return { operationId: id, tags: [tag], summary, description, parameters, responses };
}

function httpOperation(declared: HttpEndpoint, convert: Convert): Operation {
  const { body, consumes = [], response, produces = [], otherStatuses = {} } = declared;
  const contents = (shape: v.GenericSchema | undefined, others: readonly string[]): Contents => ({
    ...(shape && { [JSON_TYPE]: { schema: convert(shape) } }),
    ...Object.fromEntries(others.filter((type) => type !== JSON_TYPE || shape === undefined).map((type) => [type, {}])),
  });
  const operation = operationOf(declared, convert);
  const isEmpty = response === undefined && produces.length === 0;
  const success = isEmpty ? { description: 'Done.' } : { description: 'The answer.', content: contents(response, produces) };
  const others = Object.entries(otherStatuses).map(([status, description]) => [status, { ...success, description }]);
  const requestBody = { required: body === undefined || !v.is(body, {}), content: contents(body, consumes) };
  return {
    ...operation,
    ...((body !== undefined || consumes.length > 0) && { requestBody }),
    responses: { [declared.status ?? (isEmpty ? 204 : 200)]: success, ...Object.fromEntries(others), ...operation.responses },
  };
}

function socketOperation(declared: SocketEndpoint, convert: Convert): Operation {
  const { receives, sends } = declared;
  const operation = operationOf(declared, convert);
  const description = 'A WebSocket of JSON messages. `x-websocket` has the shapes that the broker receives and sends.';
  return {
    ...operation,
    responses: { 101: { description }, ...operation.responses },
    'x-websocket': { receives: receives && convert(receives), sends: sends && convert(sends) },
  };
}
