// LMDB with the flags that its driver exports. The clients queue in mdb_txn_begin.

#include "store.h"
#include <lmdb.h>
#include <stdlib.h>
#include <string.h>

struct session {
  MDB_txn *reader;
};

static MDB_env *env;
static MDB_dbi table;

static void check(int status) {
  if (status != 0) require(false, mdb_strerror(status));
}

void open_store(const char *dir, bool is_synced, int session_count) {
  check(mdb_env_create(&env));
  check(mdb_env_set_mapsize(env, (size_t)1 << 36));
  check(mdb_env_set_maxreaders(env, (unsigned)session_count));
  check(mdb_env_open(env, dir, MDB_NOTLS | (is_synced ? 0 : MDB_NOSYNC), 0644));
  MDB_txn *txn;
  check(mdb_txn_begin(env, NULL, 0, &txn));
  check(mdb_dbi_open(txn, NULL, 0, &table));
  check(mdb_txn_commit(txn));
}

void close_store(void) {
  check(mdb_env_sync(env, 1));
  mdb_env_close(env);
}

session *open_session(void) {
  session *s = malloc(sizeof *s);
  require(s != NULL, "out of memory");
  check(mdb_txn_begin(env, NULL, MDB_RDONLY, &s->reader));
  mdb_txn_reset(s->reader);
  return s;
}

void close_session(session *s) {
  mdb_txn_abort(s->reader);
  free(s);
}

void write_records(session *, const record *records, uint32_t count) {
  MDB_txn *txn;
  check(mdb_txn_begin(env, NULL, 0, &txn));
  for (const record *r = records; r < records + count; r++) {
    MDB_val key = {KEY_BYTES, (void *)r->key}, value = {VALUE_BYTES, (void *)r->value};
    check(mdb_put(txn, table, &key, &value, 0));
  }
  check(mdb_txn_commit(txn));
}

void read_record(session *s, const uint8_t *key, uint8_t *value) {
  MDB_val wanted = {KEY_BYTES, (void *)key}, found;
  check(mdb_txn_renew(s->reader));
  check(mdb_get(s->reader, table, &wanted, &found));
  require(found.mv_size == VALUE_BYTES, "a value has another length");
  memcpy(value, found.mv_data, VALUE_BYTES);
  mdb_txn_reset(s->reader);
}
