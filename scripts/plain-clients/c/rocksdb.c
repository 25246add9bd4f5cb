// RocksDB with the options and the cache that its driver exports. It groups the commits itself.

#include "store.h"
#include <rocksdb/c.h>
#include <stdlib.h>
#include <string.h>

static const char OPTIONS[] =
    "create_if_missing=true; max_background_jobs=4; compression=kLZ4Compression;"
    "write_buffer_size=8M; target_file_size_base=8M; max_bytes_for_level_base=32M;"
    "wal_recovery_mode=kTolerateCorruptedTailRecords";

struct session {
  rocksdb_readoptions_t *read_options;
};

static rocksdb_t *db;
static rocksdb_writeoptions_t *write_options;
static thread_local char *error;

static void check(void) { require(error == NULL, error); }

// The program ends soon after it has closed the store, so it does not free the options.
static rocksdb_options_t *create_options(void) {
  rocksdb_options_t *options = rocksdb_options_create();
  rocksdb_get_options_from_string(rocksdb_options_create(), OPTIONS, options, &error);
  check();
  rocksdb_cache_t *cache = rocksdb_cache_create_hyper_clock(CACHE_BYTES, 0);
  rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();
  rocksdb_block_based_options_set_block_cache(table, cache);
  rocksdb_block_based_options_set_filter_policy(table, rocksdb_filterpolicy_create_bloom_full(10));
  rocksdb_options_set_block_based_table_factory(options, table);
  rocksdb_options_set_write_buffer_manager(
      options, rocksdb_write_buffer_manager_create_with_cache(0, cache, false));
  return options;
}

void open_store(const char *dir, bool is_synced, int) {
  db = rocksdb_open(create_options(), dir, &error);
  check();
  rocksdb_wait_for_compact(db, rocksdb_wait_for_compact_options_create(), &error);
  check();
  write_options = rocksdb_writeoptions_create();
  rocksdb_writeoptions_set_sync(write_options, is_synced);
}

void close_store(void) {
  rocksdb_flush_wal(db, true, &error);
  check();
  rocksdb_close(db);
}

session *open_session(void) {
  session *s = malloc(sizeof *s);
  require(s != NULL, "out of memory");
  s->read_options = rocksdb_readoptions_create();
  return s;
}

void close_session(session *s) {
  rocksdb_readoptions_destroy(s->read_options);
  free(s);
}

void write_records(session *, const record *records, uint32_t count) {
  rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
  for (const record *r = records; r < records + count; r++) {
    const char *key = (const char *)r->key, *value = (const char *)r->value;
    rocksdb_writebatch_put(batch, key, KEY_BYTES, value, VALUE_BYTES);
  }
  rocksdb_write(db, write_options, batch, &error);
  check();
  rocksdb_writebatch_destroy(batch);
}

void read_record(session *s, const uint8_t *key, uint8_t *value) {
  rocksdb_pinnableslice_t *pinned =
      rocksdb_get_pinned(db, s->read_options, (const char *)key, KEY_BYTES, &error);
  check();
  require(pinned != NULL, "a record is missing");
  size_t length;
  const char *found = rocksdb_pinnableslice_value(pinned, &length);
  require(length == VALUE_BYTES, "a value has another length");
  memcpy(value, found, VALUE_BYTES);
  rocksdb_pinnableslice_destroy(pinned);
}
