# Adds a store for old records and backups to docker-compose.yaml. See deploy/README.md#backup-and-restore.
# The store is a folder in the volume flotilla-store, unless FLOTILLA_REMOTE_STORAGE_URL names a bucket.

x-store: &store
  environment:
    FLOTILLA_REMOTE_STORAGE_URL: ${FLOTILLA_REMOTE_STORAGE_URL:-file:///store}
    FLOTILLA_REMOTE_STORAGE_ENDPOINT: ${FLOTILLA_REMOTE_STORAGE_ENDPOINT:-}
    FLOTILLA_REMOTE_STORAGE_REGION: ${FLOTILLA_REMOTE_STORAGE_REGION:-}
    FLOTILLA_REMOTE_STORAGE_ACCESS_KEY_ID: ${FLOTILLA_REMOTE_STORAGE_ACCESS_KEY_ID:-}
    FLOTILLA_REMOTE_STORAGE_SECRET_KEY: ${FLOTILLA_REMOTE_STORAGE_SECRET_KEY:-}
    FLOTILLA_REMOTE_STORAGE_TOKEN: ${FLOTILLA_REMOTE_STORAGE_TOKEN:-}
    FLOTILLA_REMOTE_STORAGE_ENCRYPTION_KEYS: ${FLOTILLA_REMOTE_STORAGE_ENCRYPTION_KEYS:-}
    FLOTILLA_BACKUP_INTERVAL_MS: ${FLOTILLA_BACKUP_INTERVAL_MS:-5m}
  volumes: ["store:/store"]

services:
  flotilla-1: *store
  flotilla-2: *store
  flotilla-3: *store
  flotilla-4: *store
  flotilla-5: *store

volumes:
  # `down --volumes` leaves an external volume alone.
  store:
    external: true
    name: ${FLOTILLA_STORE_VOLUME:-flotilla-store}
