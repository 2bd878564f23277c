import { expect, it } from 'vitest';
import { httpSink, httpSource } from '../../../connectors/http/index.ts';
import { mockServer, startConnect } from '../kit.ts';
import { describeSinkQuestions, describeSourceQuestions } from '../questions.ts';
import type { Row } from '../rows.ts';

/** Starts a mock of an API. POST appends rows, and GET /N returns those from N on. */
async function startApi() {
  const api = { rows: [] as Row[], secret: 'old-sesame', status: 200 };
  const { url } = await mockServer(({ method, url, headers, body }, response) => {
    if (url === '/token') {
      const isKnown = new URLSearchParams(body).get('client_secret') === api.secret;
      return response
        .writeHead(isKnown ? 200 : 400)
        .end(JSON.stringify(isKnown ? { access_token: api.secret } : { error: 'invalid_client' }));
    }
    const status = headers.authorization === `Bearer ${api.secret}` ? api.status : 401;
    if (status !== 200) return response.writeHead(status).end();
    if (method === 'GET') return response.end(JSON.stringify(api.rows.slice(Number(url.slice(1)))));
    api.rows.push(...JSON.parse(body));
    return response.end();
  });
  return {
    url,
    rows: api.rows,
    config: {
      'auth.type': 'BEARER',
      'bearer.token': api.secret,
      'retry.backoff.ms': 5,
      'max.retries': 1,
      'value.converter.schemas.enable': false,
    },
    refuse(status: number) {
      api.status = status;
      return () => {
        api.status = 200;
      };
    },
    change() {
      api.secret = 'new-sesame';
      return api.secret;
    },
  };
}

async function prepareSink() {
  const api = await startApi();
  const config = { ...api.config, 'http.api.url': api.url, 'request.body.format': 'json', 'batch.max.size': 10 };
  return { ...api, config, written: async () => api.rows };
}

async function prepareSource(topic = 'rows') {
  const api = await startApi();
  const config = { ...api.config, url: `${api.url}/\${offset}`, 'topic.name.pattern': topic, 'request.interval.ms': 50 };
  return { ...api, config, topic, add: async (rows: readonly Row[]) => api.rows.push(...rows) };
}

describeSinkQuestions({
  sink: httpSink,
  prepare: prepareSink,
  questions: {
    proof: { after: { 'batch.max.size': 3 }, sameKey: 'all' },
    refusal: { begin: ({ refuse }) => refuse(404), fails: /answered 404\. Check http\.api\.url/ },
    history: true,
    neighbour: prepareSink,
    values: {},
    login: ({ change }) => ({ key: 'bearer.token', change }),
  },
});

describeSourceQuestions({
  source: httpSource,
  prepare: prepareSource,
  questions: {
    proof: { after: { 'http.initial.offset': 1_000 } },
    refusal: { begin: ({ refuse }) => refuse(507) },
    history: 'HTTP has no sign of another history behind one URL. source.sim.test.ts tests a change of the URL.',
    neighbour: () => prepareSource('second'),
    values: {},
    login: ({ url, change, config }) => ({
      key: 'oauth2.client.secret',
      config: {
        'auth.type': 'OAUTH2',
        'oauth2.token.url': `${url}/token`,
        'oauth2.client.id': 'app',
        'oauth2.client.secret': config['bearer.token'],
        'oauth2.client.auth.mode': 'url',
      },
      change,
    }),
  },
});

it('the source warns until an answer has something at its pointer', async () => {
  const { config, add } = await prepareSource();
  const { connect, until, task } = await startConnect({ plugins: [httpSource] });
  await connect.create('c', { 'connector.class': 'http-source', ...config, 'http.response.data.json.pointer': '/0' });
  await until(async () => expect((await task())?.warnings).toEqual([expect.stringContaining('http.response.data.json.pointer')]));
  await add([{ id: 0 }]);
  await until(async () => (await task())?.warnings === undefined);
});
