#!/usr/bin/env bash
# Succeeds if the worker at FLOTILLA_LISTENERS is ready. It starts Node only for TLS, which Bash cannot speak.
port=${FLOTILLA_LISTENERS##*:}
port=${port%/}
if [[ ${FLOTILLA_LISTENERS,,} == https:* ]]; then
  # The certificate need not name the loopback address, and the request holds no secret.
  exec node --eval "https.get('https://127.0.0.1:$port/readyz', { rejectUnauthorized: false }, ({ statusCode }) => process.exit(+(statusCode !== 200)))
    .on('error', ({ message }) => { console.error(message); process.exit(1); })"
fi
exec 3<>"/dev/tcp/127.0.0.1/$port" && printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3 && read -r _ status _ <&3 && [ "$status" = 200 ]
