// The driver `rocksdb-native`: RocksDB through its C API.
//
// engines/drivers/rocksdb-module.ts prepares the settings. It passes `library` as an absolute path,
// and `defaults` and `options` as one checked assignment a line. It also declares and translates
// the settings that only become options (rocksdb-request.ts).

#define _GNU_SOURCE
#include <dlfcn.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "counters.h"
#include "session.h"

RB_DESCRIBE("{\"name\":\"rocksdb-native\",\"description\":\"RocksDB through its C API\","
            "\"version\":\"7.8 or later\",\"runtime\":\"RocksDB\","
            "\"supports\":{\"snapshot\":true,\"compact\":true,\"verifiesReads\":true,"
            "\"threads\":\"all\",\"maxValueBytes\":67108864},"
            "\"differences\": ["
            "  \"Without an options file, tables have LZ4 and Bloom filters, and four jobs run in "
            "the background.\","
            "  \"Memtables, tables and levels are sized from the cache, and memtables are charged "
            "to it.\","
            "  \"A manual compaction also rewrites the last level and all blob files.\"],"
            "\"settings\":{"
            "\"library\":{\"kind\":\"path\",\"default\":\"\","
            "\"defaultText\":\"the library of `drivers build`\","
            "\"meaning\":\"the shared library of RocksDB, or of a fork\"},"
            "\"optionsFile\":{\"kind\":\"path\",\"default\":\"\","
            "\"meaning\":\"an OPTIONS file of RocksDB, which replaces the driver's options\"},"
            "\"options\":{\"kind\":\"text\",\"default\":\"\","
            "\"meaning\":\"options to change, such as `num_levels=5;compression=kZSTD`\"},"
            "\"forceCompact\":{\"kind\":\"boolean\",\"default\":true,"
            "\"meaning\":\"`compact` also rewrites the last level and all blob files\"},"
            "\"statistics\":{\"kind\":\"boolean\",\"default\":false,"
            "\"meaning\":\"count bytes written, cache hits, filter checks and stall time\"}}}");

rocksdb_api rocksdb;

// Loading and opening.

static double resolve_api(void *library, const char *path, uint8_t *buffer) {
#define RESOLVE(result, name, types) *(void **)&rocksdb.name = dlsym(library, "rocksdb_" #name);
#define REQUIRE(result, name, parameters)                                                          \
  if (rocksdb.name == NULL) missing = missing ? missing : #name;
  const char *missing = NULL;
  ROCKSDB_REQUIRED(RESOLVE)
  ROCKSDB_OPTIONAL(RESOLVE)
  ROCKSDB_REQUIRED(REQUIRE)
  if (missing == NULL) return 0;
  return FAIL(buffer, RB_ERROR_SETTING,
              "library %s does not export rocksdb_%s; use RocksDB 7.8 or later with its C API",
              path, missing);
}

// The library stays loaded, because its background threads outlive every store.
static double load_library(const char *path, uint8_t *buffer) {
  static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  static void *loaded;
  pthread_mutex_lock(&mutex);
  double result = 0;
  void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL | (loaded ? RTLD_NOLOAD : 0));
  if (loaded != NULL) {
    // The adapter's check covers only the thread that it runs on.
    if (library != loaded) result = FAIL(buffer, RB_ERROR, "another RocksDB is already loaded");
  } else if (library == NULL) {
    result = FAIL(buffer, RB_ERROR_SETTING, "library cannot be loaded: %s", dlerror());
  } else if ((result = resolve_api(library, path, buffer)) == 0) {
    loaded = library;
  }
  pthread_mutex_unlock(&mutex);
  return result;
}

// Applies one line at a time, so that an error names its option, and later lines win.
static double apply_options(void **options, const char *lines, uint8_t *buffer) {
  while (*lines != '\0') {
    size_t length = strcspn(lines, "\n");
    char *line = strndup(lines, length), *error = NULL;
    if (line == NULL) return rb_fail(buffer, RB_ERROR, OUT_OF_MEMORY);
    void *changed = rocksdb.options_create();
    rocksdb.get_options_from_string(*options, line, changed, &error);
    rocksdb.options_destroy(*options);
    *options = changed;
    double result = 0;
    if (error) result = FAIL(buffer, RB_ERROR_SETTING, "RocksDB refuses %s (%s)", line, error);
    rocksdb.free(error);
    free(line);
    if (result < 0) return result;
    lines += length + (lines[length] == '\n');
  }
  return 0;
}

// The C API can add a cache only together with a new table factory, so the cache comes first.
static double create_options(void **options, void *cache, const char *settings, uint8_t *buffer) {
  *options = rocksdb.options_create();
  void *table = rocksdb.block_based_options_create();
  if (cache != NULL) rocksdb.block_based_options_set_block_cache(table, cache);
  rocksdb.options_set_block_based_table_factory(*options, table);
  rocksdb.block_based_options_destroy(table);
  double result = apply_options(options, rb_find_setting(settings, "defaults"), buffer);
  return result < 0 ? result : apply_options(options, rb_find_setting(settings, "options"), buffer);
}

// The cache gets what the memtables leave, and at least a quarter if a user's are larger. If the
// library can charge memtables to the cache (include/rocksdb/write_buffer_manager.h), blocks also
// use the memory that the memtables do not need at the moment, as in lsm.
static void *create_cache(store *store, size_t cache_bytes) {
  void *options = store->options;
  double memtables_bytes = (double)rocksdb.options_get_write_buffer_size(options) *
                           rocksdb.options_get_max_write_buffer_number(options);
  bool fits = memtables_bytes >= 0 && memtables_bytes <= 0.75 * cache_bytes;
  store->block_cache_bytes = fits ? cache_bytes - (size_t)memtables_bytes : cache_bytes / 4;
  bool is_shared = fits && rocksdb.write_buffer_manager_create_with_cache;
  size_t bytes = is_shared ? cache_bytes : store->block_cache_bytes;
  // include/rocksdb/cache.h recommends HyperClockCache, for blocks only. Without an estimated size
  // of its entries, it is ready for production since 10.7 (HISTORY.md). The C API has no version,
  // but livefile_create came in the same release.
  store->is_clock = rocksdb.cache_create_hyper_clock && rocksdb.livefile_create &&
                    !rocksdb.options_get_enable_blob_files(options);
  void *cache = store->is_clock ? rocksdb.cache_create_hyper_clock(bytes, 0)
                                : rocksdb.cache_create_lru(bytes);
  if (is_shared) {
    // RocksDB ignores this option once it has a manager (db/db_impl/db_impl_open.cc).
    size_t limit_bytes = rocksdb.options_get_db_write_buffer_size(options);
    store->manager = rocksdb.write_buffer_manager_create_with_cache(limit_bytes, cache, false);
  }
  return cache;
}

static double configure(store *store, const char *settings, size_t cache_bytes, int flags,
                        uint8_t *buffer) {
  // The first pass finds the size of the memtables.
  double result = create_options(&store->options, NULL, settings, buffer);
  if (result < 0) return result;
  void *cache = create_cache(store, cache_bytes);
  rocksdb.options_destroy(store->options);
  result = create_options(&store->options, cache, settings, buffer);
  void *options = store->options;
  if (rocksdb.options_get_enable_blob_files(options)) {
    rocksdb.options_set_blob_cache(options, cache);
  }
  if (store->manager != NULL) rocksdb.options_set_write_buffer_manager(options, store->manager);
  rocksdb.cache_destroy(cache);
  rocksdb.options_set_create_if_missing(options, 1);
  // The default mode ends the recovery at the first damage, and silently drops what follows.
  if ((flags & RB_OPEN_STRICT_RECOVERY) &&
      rocksdb.options_get_wal_recovery_mode(options) == POINT_IN_TIME_RECOVERY) {
    rocksdb.options_set_wal_recovery_mode(options, TOLERATE_CORRUPTED_TAIL_RECORDS);
  }
  // At their default level, statistics read the clock and fill a histogram for every get.
  if (strcmp(rb_find_setting(settings, "statistics"), "true") == 0 &&
      rocksdb.options_set_statistics_level) {
    rocksdb.options_enable_statistics(options);
    rocksdb.options_set_statistics_level(options, EXCEPT_HISTOGRAM_OR_TIMERS);
  }
  return result;
}

static session *create_session(store *store, uint8_t *buffer, double buffer_bytes) {
  session *s = malloc(sizeof *s);
  if (s == NULL) return NULL;
  *s = (session){.store = store, .buffer = buffer, .buffer_bytes = (size_t)buffer_bytes};
  s->read_options = rocksdb.readoptions_create();
  init_list(&s->link);
  init_list(&s->cursors);
  init_list(&s->snapshots);
  return s;
}

static void destroy_session(session *s) {
  double handle = rb_to_handle(s);
  while (s->cursors.next != &s->cursors) rb_end(handle, rb_to_handle(s->cursors.next));
  while (s->snapshots.next != &s->snapshots) rb_release(handle, rb_to_handle(s->snapshots.next));
  rocksdb.readoptions_destroy(s->read_options);
  remove_link(&s->link);
  free(s);
}

static void destroy_store(store *store) {
  while (store->sessions.next != &store->sessions) destroy_session((session *)store->sessions.next);
  if (store->db != NULL) rocksdb.close(store->db);
  rocksdb.options_destroy(store->options);
  if (store->manager != NULL) rocksdb.write_buffer_manager_destroy(store->manager);
  for (int sync = 0; sync < 2; sync++) rocksdb.writeoptions_destroy(store->write_options[sync]);
  pthread_mutex_destroy(&store->mutex);
  free(store);
}

static bool starts_with(const char *text, const char *prefix) {
  return strncmp(text, prefix, strlen(prefix)) == 0;
}

static double open_store(store *store, const char *dir, const char *settings, uint8_t *buffer) {
  char *error = NULL;
  store->db = rocksdb.open(store->options, dir, &error);
  if (error == NULL) return 0;
  // These are the texts of Status::ToString for options that conflict, or that the build lacks.
  bool is_refused = starts_with(error, "Invalid argument") || starts_with(error, "Not implemented");
  bool has_options = *rb_find_setting(settings, "options") != '\0';
  if (!is_refused || !(has_options || strstr(error, "Compression"))) return check(buffer, error);
  double result = FAIL(buffer, RB_ERROR_SETTING, "RocksDB refuses its options (%s)", error);
  rocksdb.free(error);
  return result;
}

double rb_open(const char *dir, const char *settings, double cache_bytes, double flags,
               uint8_t *buffer, double buffer_bytes) {
  double result = load_library(rb_find_setting(settings, "library"), buffer);
  if (result < 0) return result;
  store *store = calloc(1, sizeof *store);
  if (store == NULL) return rb_fail(buffer, RB_ERROR, OUT_OF_MEMORY);
  pthread_mutex_init(&store->mutex, NULL);
  init_list(&store->sessions);
  store->forces_compact = strcmp(rb_find_setting(settings, "forceCompact"), "true") == 0;
  const char *adds = rb_find_setting(settings, "addsBlobCollection");
  store->adds_blob_collection = adds != NULL && strcmp(adds, "true") == 0;
  for (int sync = 0; sync < 2; sync++) {
    store->write_options[sync] = rocksdb.writeoptions_create();
    rocksdb.writeoptions_set_sync(store->write_options[sync], sync);
  }
  result = configure(store, settings, (size_t)cache_bytes, (int)flags, buffer);
  if (result == 0) result = open_store(store, dir, settings, buffer);
  session *first = result == 0 ? create_session(store, buffer, buffer_bytes) : NULL;
  if (first == NULL) {
    destroy_store(store);
    return result < 0 ? result : rb_fail(buffer, RB_ERROR, OUT_OF_MEMORY);
  }
  first->is_first = true;
  return rb_to_handle(first);
}

double rb_attach(double first_session, uint8_t *buffer, double buffer_bytes) {
  store *store = ((session *)rb_from_handle(first_session))->store;
  session *s = create_session(store, buffer, buffer_bytes);
  if (s == NULL) return rb_fail(buffer, RB_ERROR, OUT_OF_MEMORY);
  pthread_mutex_lock(&store->mutex);
  add_link(&store->sessions, &s->link);
  pthread_mutex_unlock(&store->mutex);
  return rb_to_handle(s);
}

double rb_close(double handle) {
  session *s = rb_from_handle(handle);
  store *store = s->store;
  bool is_first = s->is_first;
  pthread_mutex_lock(&store->mutex);
  destroy_session(s);
  pthread_mutex_unlock(&store->mutex);
  if (is_first) destroy_store(store);
  return 0;
}

// Reads and writes.

static double get(session *s, void *read_options, const uint8_t *key, size_t key_bytes) {
  char *error = NULL;
  void *pinned = rocksdb.get_pinned(s->store->db, read_options, key, key_bytes, &error);
  if (pinned == NULL) return error ? check(s->buffer, error) : RB_ABSENT;
  size_t length;
  const char *value = rocksdb.pinnableslice_value(pinned, &length);
  if (length <= s->buffer_bytes) memcpy(s->buffer, value, length);
  rocksdb.pinnableslice_destroy(pinned);
  return length <= s->buffer_bytes ? (double)length : rb_fail(s->buffer, RB_ERROR_LIMIT, TOO_LONG);
}

double rb_get(double handle, double key_bytes, double snapshot_handle) {
  session *s = rb_from_handle(handle);
  snapshot *state = rb_from_handle(snapshot_handle);
  return get(s, state ? state->read_options : s->read_options, s->buffer, (size_t)key_bytes);
}

// Unless manual_wal_flush is set, RocksDB passes each write to write(2) before it returns.
double rb_put(double handle, double key_bytes, double value_bytes, double sync) {
  session *s = rb_from_handle(handle);
  void *db = s->store->db, *options = s->store->write_options[sync != 0];
  const uint8_t *key = s->buffer, *value = key + (size_t)key_bytes;
  char *error = NULL;
  if (value_bytes < 0) rocksdb.delete(db, options, key, (size_t)key_bytes, &error);
  else rocksdb.put(db, options, key, (size_t)key_bytes, value, (size_t)value_bytes, &error);
  return check(s->buffer, error);
}

double rb_batch(double handle, const uint8_t *bytes, const rb_write *writes, double count,
                double sync) {
  session *s = rb_from_handle(handle);
  void *batch = rocksdb.writebatch_create();
  for (const rb_write *w = writes; w < writes + (size_t)count; w++) {
    const uint8_t *key = bytes + w->key_start, *value = bytes + w->value_start;
    if (w->value_end == RB_DELETE) rocksdb.writebatch_delete(batch, key, value - key);
    else rocksdb.writebatch_put(batch, key, value - key, value, w->value_end - w->value_start);
  }
  char *error = NULL;
  rocksdb.write(s->store->db, s->store->write_options[sync != 0], batch, &error);
  rocksdb.writebatch_destroy(batch);
  return check(s->buffer, error);
}

double rb_sync(double handle) {
  session *s = rb_from_handle(handle);
  char *error = NULL;
  rocksdb.flush_wal(s->store->db, 1, &error);
  return check(s->buffer, error);
}

// With a prefix_extractor, an iterator would otherwise be correct only within one prefix.
static void *create_scan_options(void) {
  void *options = rocksdb.readoptions_create();
  rocksdb.readoptions_set_total_order_seek(options, 1);
  return options;
}

double rb_seek(double handle, double lower_bytes, double upper_bytes, double flags,
               double snapshot_handle) {
  session *s = rb_from_handle(handle);
  snapshot *state = rb_from_handle(snapshot_handle);
  size_t lower = (size_t)lower_bytes, upper = upper_bytes < 0 ? 0 : (size_t)upper_bytes;
  cursor *c = malloc(sizeof *c + lower + upper);
  if (c == NULL) return rb_fail(s->buffer, RB_ERROR, OUT_OF_MEMORY);
  *c = (cursor){.read_options = create_scan_options(),
                .is_reverse = (int)flags & RB_SEEK_REVERSE,
                .is_keys_only = (int)flags & RB_SEEK_KEYS_ONLY};
  memcpy(c->bounds, s->buffer, lower + upper);
  if (state != NULL) rocksdb.readoptions_set_snapshot(c->read_options, state->snapshot);
  // An iterator otherwise reads each blob as it moves (include/rocksdb/options.h).
  if (c->is_keys_only && rocksdb.readoptions_set_allow_unprepared_value) {
    rocksdb.readoptions_set_allow_unprepared_value(c->read_options, 1);
  }
  if (c->is_reverse) rocksdb.readoptions_set_iterate_lower_bound(c->read_options, c->bounds, lower);
  if (upper_bytes >= 0) {
    rocksdb.readoptions_set_iterate_upper_bound(c->read_options, c->bounds + lower, upper);
  }
  c->iterator = rocksdb.create_iterator(s->store->db, c->read_options);
  if (c->is_reverse) rocksdb.iter_seek_to_last(c->iterator);
  else rocksdb.iter_seek(c->iterator, c->bounds, lower);
  add_link(&s->cursors, &c->link);
  return rb_to_handle(c);
}

static double check_iterator(session *s, void *iterator, double count) {
  char *error = NULL;
  rocksdb.iter_get_error(iterator, &error);
  return error ? check(s->buffer, error) : count;
}

double rb_next(double handle, double cursor_handle, double limit) {
  session *s = rb_from_handle(handle);
  cursor *c = rb_from_handle(cursor_handle);
  void (*advance)(void *) = c->is_reverse ? rocksdb.iter_prev : rocksdb.iter_next;
  rb_chunk chunk = rb_chunk_begin(s->buffer, s->buffer_bytes, limit);
  do {
    if (c->is_consumed) advance(c->iterator);
    c->is_consumed = rocksdb.iter_valid(c->iterator);
    if (!c->is_consumed) return check_iterator(s, c->iterator, chunk.count);
    size_t key_bytes, value_bytes = 0;
    const char *key = rocksdb.iter_key(c->iterator, &key_bytes);
    const char *value = c->is_keys_only ? "" : rocksdb.iter_value(c->iterator, &value_bytes);
    if (!rb_chunk_append(&chunk, key, key_bytes, value, value_bytes)) {
      return rb_fail(s->buffer, RB_ERROR_LIMIT, TOO_LONG);
    }
  } while (!rb_chunk_is_full(&chunk));
  return chunk.count;
}

double rb_end(double handle, double cursor_handle) {
  (void)handle;
  cursor *c = rb_from_handle(cursor_handle);
  rocksdb.iter_destroy(c->iterator);
  rocksdb.readoptions_destroy(c->read_options);
  remove_link(&c->link);
  free(c);
  return 0;
}

double rb_snapshot(double handle) {
  session *s = rb_from_handle(handle);
  snapshot *state = malloc(sizeof *state);
  if (state == NULL) return rb_fail(s->buffer, RB_ERROR, OUT_OF_MEMORY);
  state->snapshot = rocksdb.create_snapshot(s->store->db);
  state->read_options = rocksdb.readoptions_create();
  rocksdb.readoptions_set_snapshot(state->read_options, state->snapshot);
  add_link(&s->snapshots, &state->link);
  return rb_to_handle(state);
}

// An iterator pins its own memtables and files, so it does not need the snapshot any more.
double rb_release(double handle, double snapshot_handle) {
  session *s = rb_from_handle(handle);
  snapshot *state = rb_from_handle(snapshot_handle);
  rocksdb.release_snapshot(s->store->db, state->snapshot);
  rocksdb.readoptions_destroy(state->read_options);
  remove_link(&state->link);
  free(state);
  return 0;
}

// Compaction and statistics.

static uint64_t read_property(store *store, const char *name) {
  uint64_t value = 0;
  rocksdb.property_int(store->db, name, &value);
  return value;
}

static double set_blob_cutoff(session *s, double fraction) {
  char text[32], *error = NULL;
  snprintf(text, sizeof text, "%f", fraction);
  const char *name = "blob_garbage_collection_age_cutoff", *value = text;
  rocksdb.set_options(s->store->db, 1, &name, &value, &error);
  return check(s->buffer, error);
}

static double compact_all(session *s) {
  void *options = rocksdb.compactoptions_create();
  // By default, the last level is rewritten only for a compaction filter (options.h).
  if (s->store->forces_compact) {
    rocksdb.compactoptions_set_bottommost_level_compaction(options, FORCE_OPTIMIZED);
    s->store->has_forced_compact = true;
  }
  uint64_t errors = read_property(s->store, "rocksdb.background-errors");
  rocksdb.compact_range_opt(s->store->db, options, NULL, 0, NULL, 0);
  rocksdb.compactoptions_destroy(options);
  if (read_property(s->store, "rocksdb.background-errors") == errors) return 0;
  // The C API discards the status of a compaction, but the next write returns it.
  double result = rb_batch(rb_to_handle(s), NULL, NULL, 0, 0);
  return result < 0 ? result : rb_fail(s->buffer, RB_ERROR, "it failed; see RocksDB's file LOG");
}

// A compaction collects only the oldest blob files. CompactRangeOptions can lift this limit, but
// not through the C API of older libraries.
double rb_compact(double handle) {
  session *s = rb_from_handle(handle);
  void *options = s->store->options;
  bool collects_all = s->store->forces_compact && rocksdb.options_get_enable_blob_gc(options);
  if (!collects_all) return compact_all(s);
  double result = set_blob_cutoff(s, 1);
  if (result == 0) result = compact_all(s);
  if (result < 0) return result;
  return set_blob_cutoff(s, rocksdb.options_get_blob_gc_age_cutoff(options));
}

// Universal compaction can be "pending" for ever, although it picks nothing. A wait of 1 us times
// out only if a job is scheduled (DBImpl::WaitForCompact).
static bool may_have_jobs(store *store) {
  if (rocksdb.wait_for_compact_options_set_timeout == NULL) return true;
  char *error = NULL;
  void *options = rocksdb.wait_for_compact_options_create();
  rocksdb.wait_for_compact_options_set_timeout(options, 1);
  rocksdb.wait_for_compact(store->db, options, &error);
  rocksdb.wait_for_compact_options_destroy(options);
  bool has_jobs = error != NULL;
  rocksdb.free(error);
  return has_jobs;
}

// RocksDB's estimate omits flushes, and can be 0 during a compaction. The properties are read in
// the order in which work passes through them, so that none slips between two.
static uint64_t read_debt(store *store) {
  bool is_automatic = !rocksdb.options_get_disable_auto_compactions(store->options);
  bool is_busy = read_property(store, "rocksdb.mem-table-flush-pending") ||
                 read_property(store, "rocksdb.num-running-flushes") ||
                 (is_automatic && read_property(store, "rocksdb.compaction-pending")) ||
                 read_property(store, "rocksdb.num-running-compactions") ||
                 (is_automatic && read_property(store, "rocksdb.compaction-pending"));
  if (!is_busy || !may_have_jobs(store)) return 0;
  uint64_t bytes = read_property(store, "rocksdb.estimate-pending-compaction-bytes");
  return bytes > 0 ? bytes : 1;
}

// Memtables appear in the cache as entries without content, which must not count twice.
static uint64_t read_cache_usage(store *store) {
  uint64_t bytes = read_property(store, "rocksdb.block-cache-usage");
  if (store->manager == NULL) return bytes;
  uint64_t charged = rocksdb.write_buffer_manager_dummy_entries_in_cache_usage(store->manager);
  return bytes > charged ? bytes - charged : 0;
}

// Without statistics, `counters` is NULL, and the collection of blobs goes unnoticed.
static char *print_measures(char *out, store *store, const char *counters) {
  bool has_collected = store->adds_blob_collection && counters != NULL &&
                       find_number(counters, "rocksdb.blobdb.gc.num.keys.relocated COUNT : ") > 0;
  bool has_forced = store->has_forced_compact;
  if (!has_collected && !has_forced) return out;
  const char *forced = "\"forceCompact=false\":\"forced compact to rewrite the last level\"";
  const char *collected =
      "\"options=enable_blob_garbage_collection=false\":\"collected the garbage of blob files\"";
  return out + sprintf(out, ",\"measures\":{%s%s%s}", has_forced ? forced : "",
                       has_forced && has_collected ? "," : "", has_collected ? collected : "");
}

double rb_stats(double handle) {
  session *s = rb_from_handle(handle);
  store *store = s->store;
  char *out = (char *)s->buffer;
  PRINT_FIELD(out, "{\"compactionDebtBytes\":", read_debt(store));
  PRINT_FIELD(out, ",\"memoryBytes\":{\"memtables\":",
              read_property(store, "rocksdb.size-all-mem-tables"));
  PRINT_FIELD(out, ",\"cache\":", read_cache_usage(store));
  PRINT_FIELD(out, ",\"tableReaders\":",
              read_property(store, "rocksdb.estimate-table-readers-mem"));
  PRINT_FIELD(out, "},\"recovery\":{\"blockCacheBytes\":", store->block_cache_bytes);
  if (rocksdb.options_get_enable_blob_files(store->options) &&
      !rocksdb.readoptions_set_allow_unprepared_value) {
    out += sprintf(out, ",\"keyScansReadBlobs\":true");
  }
  out += sprintf(out, ",\"cacheKind\":\"%s\",\"chargesMemtables\":%s}",
                 store->is_clock ? "clock" : "lru", store->manager ? "true" : "false");
  char *counters = rocksdb.options_statistics_get_string(store->options);
  if (counters != NULL) out = print_counters(out, counters);
  out = print_measures(out, store, counters);
  rocksdb.free(counters);
  char *stalls = rocksdb.property_value(store->db, "rocksdb.cf-write-stall-stats");
  if (stalls != NULL) {
    PRINT_FIELD(out, ",\"stalls\":",
                find_number(stalls, "total-delays: ") + find_number(stalls, "total-stops: "));
  }
  rocksdb.free(stalls);
  *out++ = '}';
  return out - (char *)s->buffer;
}

// The native loop.

static double scan(session *s, void *options, const uint8_t *key, size_t key_bytes, double limit) {
  void *iterator = rocksdb.create_iterator(s->store->db, options);
  double count = 0;
  for (rocksdb.iter_seek(iterator, key, key_bytes); rocksdb.iter_valid(iterator);) {
    size_t length, value_bytes;
    const char *found = rocksdb.iter_key(iterator, &length);
    const char *value = rocksdb.iter_value(iterator, &value_bytes);
    if (length + value_bytes > s->buffer_bytes) break;
    memcpy(s->buffer, found, length);
    memcpy(s->buffer + length, value, value_bytes);
    if (++count == limit) break;
    rocksdb.iter_next(iterator);
  }
  count = check_iterator(s, iterator, count);
  rocksdb.iter_destroy(iterator);
  return count;
}

static double run_operation(session *s, int operation, const uint8_t *key, void *scan_options) {
  switch (operation) {
  case RB_LOOP_GET: {
    double length = get(s, s->read_options, key, RB_LOOP_KEY_BYTES);
    return length < RB_ABSENT ? length : length != RB_ABSENT;
  }
  case RB_LOOP_PUT: {
    char *error = NULL;
    rocksdb.put(s->store->db, s->store->write_options[0], key, RB_LOOP_KEY_BYTES, s->buffer,
                RB_LOOP_VALUE_BYTES, &error);
    return error ? check(s->buffer, error) : 1;
  }
  case RB_LOOP_SCAN:
    return scan(s, scan_options, key, RB_LOOP_KEY_BYTES, RB_LOOP_SCAN_RECORDS);
  default:
    return scan(s, scan_options, key, 0, -1);
  }
}

double rb_loop(double handle, double operation, double count, double records, double seed) {
  session *s = rb_from_handle(handle);
  void *scan_options = create_scan_options();
  uint32_t state = (uint32_t)seed;
  uint8_t key[RB_LOOP_KEY_BYTES];
  double total = 0;
  for (double i = 0; i < count && total >= 0; i++) {
    rb_draw_key(&state, (uint32_t)records, key);
    double result = run_operation(s, (int)operation, key, scan_options);
    total = result < 0 ? result : total + result;
  }
  rocksdb.readoptions_destroy(scan_options);
  return total;
}
