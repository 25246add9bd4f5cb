// The driver `lmdb-native`.
//
// A write is one transaction. Without `sync` it commits with MDB_NOSYNC, which survives `kill -9`,
// but after which a loss of power may destroy the file (lmdb.h, mdb_env_open). Hence the
// description has `osOnceFlushed`.
//
// Every session writes, and mdb_txn_begin queues them for LMDB's single writer. A write transaction
// begins and ends within one call, so it stays on its thread, as lmdb.h requires.
//
// Invariants:
//  I1. Between calls, only open cursors and snapshots have an active read transaction. So a read
//      sees every earlier commit, and an idle session keeps no old pages from being reused.
//  I2. Only the session that has the write transaction changes the `store`, or MDB_NOSYNC.

#define _GNU_SOURCE
#include "../ringbench_driver.h"
#include "write_map.h"
#include <errno.h>
#include <lmdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/statvfs.h>

#define QUOTE(number) #number
#define JOIN_VERSION(major, minor, patch) QUOTE(major) "." QUOTE(minor) "." QUOTE(patch)
#define VERSION JOIN_VERSION(MDB_VERSION_MAJOR, MDB_VERSION_MINOR, MDB_VERSION_PATCH)

RB_DESCRIBE("{\"name\": \"lmdb-native\", \"description\": \"LMDB through its C API\","
            "\"version\": \"LMDB " VERSION "\","
            "\"supports\": {\"snapshot\": true, \"threads\": \"all\", \"minKeyBytes\": 1,"
            "  \"maxKeyBytes\": 511, \"maxValueBytes\": 67108864, \"osOnceFlushed\": \"group\","
            "  \"weakSyncOn\": [\"darwin\"]},"
            "\"differences\": ["
            "  \"The map has its final size from the start, and there are 8,192 slots for "
            "readers.\","
            "  \"Benchmarks at durability os use MDB_WRITEMAP, with disk space that the driver "
            "reserves.\","
            "  \"Read transactions use MDB_NOTLS, and are reset and renewed instead of freed.\"],"
            "\"settings\": {\"readAhead\": {\"kind\": \"boolean\", \"default\": true,"
            "  \"meaning\": \"reads from the device also load the following pages\"},"
            "  \"writeMap\": {\"kind\": \"choice\", \"values\": [\"auto\", \"on\", \"off\"],"
            "  \"meaning\": \"whether writes go through the memory map (`MDB_WRITEMAP`); `auto` "
            "selects it for scratch stores at durability `os`\"}},"
            "\"profiles\": ["
            "  {\"name\": \"no-write-map\", \"settings\": {\"writeMap\": \"off\"},"
            "  \"why\": \"writes to data larger than memory need not load the pages that they "
            "replace, but each commit makes system calls\","
            "  \"source\": \"lmdb.h, mdb_env_open: MDB_WRITEMAP\"},"
            "  {\"name\": \"no-read-ahead\", \"settings\": {\"readAhead\": false},"
            "  \"why\": \"gets of data larger than memory load only their own pages, but scans "
            "wait for each page\","
            "  \"source\": \"lmdb.h, mdb_env_open: MDB_NORDAHEAD\"}],"
            "\"exportExtension\": \"c\"}");

// LMDB's default for MDB_MAXKEYSIZE, and the byte by which a bound may be longer.
#define BOUND_BYTES_MAX 512
// The map is only address space; the file grows as it is filled.
#define MAP_BYTES_MAX ((size_t)1 << 40)
#define MAP_BYTES_MIN ((size_t)1 << 24)
// A session takes one slot of this table for its gets, and one for each cursor and snapshot.
#define READERS_MAX 8192
#define EXPAND_AND_QUOTE(number) QUOTE(number)

// A read transaction, which a snapshot shares with its cursors.
typedef struct {
  MDB_txn *txn;
  int references;
} view;

typedef struct {
  view *view;
  MDB_cursor *cursor;
  // The result of the last move. If it is 0, `key` and `value` are the cursor's record.
  int status;
  MDB_val key, value;
  // Whether that record has been returned. The cursor moves only if another one is needed.
  int is_consumed;
  int flags;
  // The bound at which the scan ends; its data is NULL if there is none.
  MDB_val end;
  uint8_t end_bytes[BOUND_BYTES_MAX];
} cursor;

typedef struct {
  MDB_env *env;
  MDB_dbi dbi;
  // RB_OPEN_SYNCED, RB_OPEN_SCRATCH, and whether the environment has MDB_WRITEMAP.
  int is_synced, is_scratch, is_mapped;
  // Whether every commit is synced, because it could otherwise destroy what an earlier sync has
  // saved. The caller knows only of the syncs of its own session.
  int is_guarded;
  // Whether the environment has MDB_NOSYNC.
  int skips_syncs;
  write_map map;
} store;

typedef struct {
  store *store;
  // These repeat the store's, so that reads use no memory that writers change.
  MDB_env *env;
  MDB_dbi dbi;
  uint8_t *buffer;
  size_t buffer_bytes;
  int is_first;
  // The transaction of gets, which is reset after each one (I1). Renewing it takes no lock, since
  // it keeps its slot in the table of readers (mdb.c, mdb_txn_renew0).
  MDB_txn *reader;
  // A closed cursor with its reset transaction, since allocating both takes as long as a seek.
  cursor *spare;
} session;

static const char READERS_FULL[] =
    "all " EXPAND_AND_QUOTE(READERS_MAX) " slots for readers of LMDB are taken, one by each "
    "client, cursor and snapshot; use fewer of them";

static const char MAP_FULL[] =
    "the store has filled the map of LMDB, which takes at most 1 TiB and a part of the free "
    "address space; use less data, raise `ulimit -v`, or use a kernel with 48-bit addresses";

static double to_error(uint8_t *buffer, int status) {
  if (status == MDB_READERS_FULL) return rb_fail(buffer, RB_ERROR_LIMIT, READERS_FULL);
  if (status == MDB_MAP_FULL) return rb_fail(buffer, RB_ERROR_NO_SPACE, MAP_FULL);
  int error = RB_ERROR;
  if (status == ENOSPC || status == EDQUOT || status == EFBIG) {
    error = RB_ERROR_NO_SPACE;
  } else if (status == MDB_CORRUPTED || status == MDB_PAGE_NOTFOUND || status == MDB_INVALID ||
             status == MDB_VERSION_MISMATCH) {
    error = RB_ERROR_CORRUPTION;
  } else if (status == MDB_TXN_FULL) {
    error = RB_ERROR_LIMIT;
  }
  return rb_fail(buffer, error, mdb_strerror(status));
}

// A file system may refuse to hand out its last few blocks.
static int is_disk_full(MDB_env *env) {
  mdb_filehandle_t fd;
  struct statvfs disk;
  if (mdb_env_get_fd(env, &fd) != 0 || fstatvfs(fd, &disk) != 0) return 0;
  return (uint64_t)disk.f_bavail * disk.f_frsize < 1 << 20;
}

static double open_session(store *store, int is_first, uint8_t *buffer, double buffer_bytes) {
  session *s = malloc(sizeof *s);
  if (s == NULL) return to_error(buffer, ENOMEM);
  *s = (session){.store = store, .env = store->env, .dbi = store->dbi, .is_first = is_first};
  s->buffer = buffer;
  s->buffer_bytes = (size_t)buffer_bytes;
  int status = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &s->reader);
  if (status != 0) {
    free(s);
    return to_error(buffer, status);
  }
  mdb_txn_reset(s->reader);
  return rb_to_handle(s);
}

static _Atomic size_t env_count;

static void close_env(store *store) {
  if (store->env != NULL) env_count--;
  if (store->is_mapped) close_write_map(&store->map);
  if (store->env != NULL) mdb_env_close(store->env);
  store->env = NULL;
  store->is_mapped = 0;
}

// The handle of the unnamed database outlives the transaction (mdb.c, mdb_dbi_open).
static int open_database(store *store) {
  MDB_txn *txn = NULL;
  int status = mdb_txn_begin(store->env, NULL, MDB_RDONLY, &txn);
  if (status != 0) return status;
  status = mdb_dbi_open(txn, NULL, 0, &store->dbi);
  mdb_txn_abort(txn);
  store->map.dbi = store->dbi;
  return status;
}

static int has_free_addresses(size_t bytes) {
  void *start = mmap(NULL, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (start == MAP_FAILED) return 0;
  munmap(start, bytes);
  return 1;
}

// A map cannot grow while other threads read it (lmdb.h, mdb_env_set_mapsize), so it starts large.
// But an ARM kernel with 39-bit addresses gives a process only 512 GiB, and `ulimit -v` may give it
// less. The nth open store takes at most 1/4n of the free addresses, so that many stores still
// leave enough for the rest of the process. LMDB raises the size to that of existing data.
static size_t choose_map_bytes(size_t store_count) {
  size_t bytes = MAP_BYTES_MAX;
  while (bytes > MAP_BYTES_MIN && !has_free_addresses(4 * store_count * bytes)) bytes /= 2;
  return bytes;
}

static int open_env(store *store, const char *dir, unsigned env_flags, int is_mapped) {
  // The search of one thread would take the addresses that another has found.
  static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_mutex_lock(&mutex);
  int status = mdb_env_create(&store->env);
  if (status == 0) status = mdb_env_set_mapsize(store->env, choose_map_bytes(++env_count));
  if (status == 0) status = mdb_env_set_maxreaders(store->env, READERS_MAX);
  if (status == 0 && !is_mapped) status = mdb_env_open(store->env, dir, env_flags, 0644);
  if (status == 0 && is_mapped) {
    store->map.env = store->env;
    status = open_write_map(&store->map, dir, env_flags);
    store->is_mapped = status == 0;
  }
  pthread_mutex_unlock(&mutex);
  if (status == 0) status = open_database(store);
  if (status != 0) close_env(store);
  return status;
}

double rb_open(const char *dir, const char *settings, double cache_bytes, double flags,
               uint8_t *buffer, double buffer_bytes) {
  // LMDB has no cache of its own, and no log to recover.
  (void)cache_bytes;
  int is_synced = (int)flags & RB_OPEN_SYNCED, is_scratch = (int)flags & RB_OPEN_SCRATCH;
  const char *mapping = rb_find_setting(settings, "writeMap");
  int must_map = strcmp(mapping, "on") == 0;
  int wants_map = must_map || (strcmp(mapping, "auto") == 0 && is_scratch && !is_synced);
  int will_map = wants_map && can_map_writes(dir);
  if (must_map && !will_map) {
    return rb_fail(buffer, RB_ERROR_SETTING,
                   "writeMap=on requires ext4 or tmpfs on Linux, since a full disk could otherwise "
                   "crash the process; use a folder on one of these, or writeMap=auto");
  }
  store *store = calloc(1, sizeof *store);
  if (store == NULL) return to_error(buffer, ENOMEM);
  store->is_synced = is_synced;
  store->is_scratch = is_scratch;
  int has_read_ahead = strcmp(rb_find_setting(settings, "readAhead"), "true") == 0;
  // Without MDB_NOTLS a thread could have only one read transaction.
  unsigned env_flags = MDB_NOTLS | (has_read_ahead ? 0 : MDB_NORDAHEAD);
  int status = open_env(store, dir, env_flags, will_map);
  // `ulimit -f` may forbid a file as long as the map, and ext3 cannot reserve space.
  if (status != 0 && will_map && !must_map) status = open_env(store, dir, env_flags, 0);
  double result =
      status == 0 ? open_session(store, 1, buffer, buffer_bytes) : to_error(buffer, status);
  if (result > 0) return result;
  close_env(store);
  free(store);
  return result;
}

double rb_attach(double first_session, uint8_t *buffer, double buffer_bytes) {
  const session *first = rb_from_handle(first_session);
  return open_session(first->store, 0, buffer, buffer_bytes);
}

// A read transaction takes the number of the last commit, and then copies one of two meta pages
// without a lock (mdb.c, mdb_txn_renew0). If the thread is preempted in between, that page may by
// then belong to a commit which is not yet published, and the next read would go back in time.
// This check costs about 2 % of a get.
static int confirm_read(MDB_txn *txn, int status) {
  for (MDB_envinfo info; status == 0; status = mdb_txn_renew(txn)) {
    mdb_env_info(mdb_txn_env(txn), &info);
    if (info.me_last_txnid < mdb_txn_id(txn) + 2) break;
    mdb_txn_reset(txn);
  }
  return status;
}

static int renew_read(MDB_txn *txn) { return confirm_read(txn, mdb_txn_renew(txn)); }

static int open_view(session *s, view **opened) {
  view *v = malloc(sizeof *v);
  int status = v == NULL ? ENOMEM : mdb_txn_begin(s->env, NULL, MDB_RDONLY, &v->txn);
  if (status == 0 && (status = confirm_read(v->txn, 0)) != 0) mdb_txn_abort(v->txn);
  if (status != 0) {
    free(v);
    return status;
  }
  v->references = 1;
  *opened = v;
  return 0;
}

static void release_view(view *v) {
  if (v == NULL || --v->references > 0) return;
  mdb_txn_abort(v->txn);
  free(v);
}

static void free_cursor(cursor *c) {
  if (c == NULL) return;
  if (c->cursor != NULL) mdb_cursor_close(c->cursor);
  release_view(c->view);
  free(c);
}

double rb_close(double handle) {
  session *s = rb_from_handle(handle);
  free_cursor(s->spare);
  mdb_txn_abort(s->reader);
  if (s->is_first) {
    close_env(s->store);
    free(s->store);
  }
  free(s);
  return 0;
}

double rb_get(double handle, double key_bytes, double snapshot) {
  session *s = rb_from_handle(handle);
  const view *v = rb_from_handle(snapshot);
  MDB_val key = {(size_t)key_bytes, s->buffer}, value = {0, NULL};
  int status = v == NULL ? renew_read(s->reader) : 0;
  if (status == 0) status = mdb_get(v == NULL ? s->reader : v->txn, s->dbi, &key, &value);
  if (status == 0 && value.mv_size > s->buffer_bytes) status = MDB_CORRUPTED;
  if (status == 0) memcpy(s->buffer, value.mv_data, value.mv_size);
  if (v == NULL) mdb_txn_reset(s->reader);
  if (status == 0) return (double)value.mv_size;
  return status == MDB_NOTFOUND ? RB_ABSENT : to_error(s->buffer, status);
}

// The releases 0.9 take MDB_NOSYNC only as a flag of the environment, which a commit reads (I2).
// Every read also loads these flags, so they are written only if they change.
static int select_syncs(store *store, int is_synced) {
  if (is_synced && !store->is_scratch) store->is_guarded = 1;
  int skips_syncs = !is_synced && !store->is_guarded;
  if (skips_syncs == store->skips_syncs) return 0;
  store->skips_syncs = skips_syncs;
  return mdb_env_set_flags(store->env, MDB_NOSYNC, skips_syncs);
}

static int commit(store *store, const uint8_t *bytes, const rb_write *writes, size_t count,
                  int is_synced) {
  MDB_txn *txn = NULL;
  int status = mdb_txn_begin(store->env, NULL, 0, &txn);
  if (status != 0) return status;
  status = select_syncs(store, is_synced);
  write_map *map = store->is_mapped ? &store->map : NULL;
  if (map != NULL) begin_mapped_writes(map);
  for (const rb_write *w = writes; status == 0 && w < writes + count; w++) {
    MDB_val key = {w->value_start - w->key_start, (void *)(bytes + w->key_start)};
    MDB_val value = {w->value_end - w->value_start, (void *)(bytes + w->value_start)};
    int is_delete = w->value_end == RB_DELETE;
    size_t record_bytes = is_delete ? 0 : key.mv_size + value.mv_size;
    if (map != NULL && (status = reserve_mapped_write(map, txn, record_bytes)) != 0) break;
    if (is_delete) status = mdb_del(txn, store->dbi, &key, NULL);
    else status = mdb_put(txn, store->dbi, &key, &value, 0);
    if (status == MDB_NOTFOUND) status = 0;
  }
  if (status != 0) {
    mdb_txn_abort(txn);
    return status;
  }
  // After the commit, the map belongs to the next writer (I2).
  if (map != NULL) end_mapped_writes(map);
  status = mdb_txn_commit(txn);
  // LMDB reports a short write as EIO (mdb_page_flush), although its cause is a full disk.
  return status == EIO && is_disk_full(store->env) ? ENOSPC : status;
}

double rb_batch(double handle, const uint8_t *bytes, const rb_write *writes, double count,
                double sync) {
  session *s = rb_from_handle(handle);
  int status = commit(s->store, bytes, writes, (size_t)count, sync != 0);
  return status == 0 ? 0 : to_error(s->buffer, status);
}

double rb_put(double handle, double key_bytes, double value_bytes, double sync) {
  const session *s = rb_from_handle(handle);
  uint32_t value_end = value_bytes < 0 ? RB_DELETE : (uint32_t)(key_bytes + value_bytes);
  rb_write write = {0, (uint32_t)key_bytes, value_end};
  return rb_batch(handle, s->buffer, &write, 1, sync);
}

// The transaction waits for a commit without a sync that another session may have begun.
static int guard_flushed(store *store) {
  MDB_txn *txn = NULL;
  int status = mdb_txn_begin(store->env, NULL, 0, &txn);
  if (status != 0) return status;
  store->is_guarded = 1;
  mdb_txn_abort(txn);
  return 0;
}

double rb_sync(double handle) {
  session *s = rb_from_handle(handle);
  int status = s->store->is_scratch ? 0 : guard_flushed(s->store);
  if (status == 0) status = mdb_env_sync(s->env, 1);
  return status == 0 ? 0 : to_error(s->buffer, status);
}

double rb_snapshot(double handle) {
  session *s = rb_from_handle(handle);
  view *v = NULL;
  int status = open_view(s, &v);
  return status == 0 ? rb_to_handle(v) : to_error(s->buffer, status);
}

double rb_release(double handle, double snapshot) {
  (void)handle;
  release_view(rb_from_handle(snapshot));
  return 0;
}

// Leaves a cursor in `opened` even if it fails, for the caller to free.
static int open_cursor(session *s, view *snapshot, cursor **opened) {
  if (snapshot == NULL && s->spare != NULL) {
    cursor *c = *opened = s->spare;
    s->spare = NULL;
    int status = renew_read(c->view->txn);
    return status != 0 ? status : mdb_cursor_renew(c->view->txn, c->cursor);
  }
  cursor *c = *opened = calloc(1, sizeof *c);
  if (c == NULL) return ENOMEM;
  c->view = snapshot;
  if (snapshot != NULL) snapshot->references++;
  int status = snapshot == NULL ? open_view(s, &c->view) : 0;
  return status != 0 ? status : mdb_cursor_open(c->view->txn, s->dbi, &c->cursor);
}

static int move(cursor *c, MDB_cursor_op operation) {
  return c->status = mdb_cursor_get(c->cursor, &c->key, &c->value, operation);
}

double rb_seek(double handle, double lower_bytes, double upper_bytes, double flags,
               double snapshot) {
  session *s = rb_from_handle(handle);
  cursor *c = NULL;
  int status = open_cursor(s, rb_from_handle(snapshot), &c);
  if (status != 0) {
    free_cursor(c);
    return to_error(s->buffer, status);
  }
  MDB_val lower = {(size_t)lower_bytes, s->buffer}, upper = {0, NULL};
  if (upper_bytes >= 0) upper = (MDB_val){(size_t)upper_bytes, s->buffer + lower.mv_size};
  c->flags = (int)flags;
  c->is_consumed = 0;
  int is_reverse = c->flags & RB_SEEK_REVERSE;
  c->end = is_reverse ? lower : upper;
  if (c->end.mv_data != NULL) c->end.mv_data = memcpy(c->end_bytes, c->end.mv_data, c->end.mv_size);
  c->key = is_reverse ? upper : lower;
  if (c->key.mv_size == 0) move(c, is_reverse ? MDB_LAST : MDB_FIRST);
  else if (move(c, MDB_SET_RANGE) == 0 && is_reverse) move(c, MDB_PREV);
  else if (c->status == MDB_NOTFOUND && is_reverse) move(c, MDB_LAST);
  return rb_to_handle(c);
}

static int is_past_end(const session *s, const cursor *c) {
  if (c->end.mv_data == NULL) return 0;
  int is_below = mdb_cmp(c->view->txn, s->dbi, &c->key, &c->end) < 0;
  return c->flags & RB_SEEK_REVERSE ? is_below : !is_below;
}

double rb_next(double handle, double cursor_handle, double limit) {
  session *s = rb_from_handle(handle);
  cursor *c = rb_from_handle(cursor_handle);
  rb_chunk chunk = rb_chunk_begin(s->buffer, s->buffer_bytes, limit);
  const MDB_cursor_op step = c->flags & RB_SEEK_REVERSE ? MDB_PREV : MDB_NEXT;
  const int is_keys_only = c->flags & RB_SEEK_KEYS_ONLY;
  while (!rb_chunk_is_full(&chunk)) {
    if (c->is_consumed) move(c, step);
    c->is_consumed = c->status == 0 && !is_past_end(s, c);
    if (!c->is_consumed) break;
    size_t value_bytes = is_keys_only ? 0 : c->value.mv_size;
    if (!rb_chunk_append(&chunk, c->key.mv_data, c->key.mv_size, c->value.mv_data, value_bytes)) {
      return to_error(s->buffer, MDB_CORRUPTED);
    }
  }
  if (c->status != 0 && c->status != MDB_NOTFOUND) return to_error(s->buffer, c->status);
  return chunk.count;
}

double rb_end(double handle, double cursor_handle) {
  session *s = rb_from_handle(handle);
  cursor *c = rb_from_handle(cursor_handle);
  if (s->spare != NULL || c->view->references > 1) {
    free_cursor(c);
    return 0;
  }
  mdb_txn_reset(c->view->txn);
  s->spare = c;
  return 0;
}

// Names the flags that the environment has, which may be fewer than the settings asked for.
static void format_flags(const session *s, char *text, size_t text_bytes) {
  unsigned flags = 0;
  mdb_env_get_flags(s->env, &flags);
  snprintf(text, text_bytes, "MDB_NOTLS%s%s", flags & MDB_NORDAHEAD ? " | MDB_NORDAHEAD" : "",
           flags & MDB_WRITEMAP ? " | MDB_WRITEMAP" : "");
}

double rb_stats(double handle) {
  session *s = rb_from_handle(handle);
  MDB_stat stat;
  int status = mdb_env_stat(s->env, &stat);
  if (status != 0) return to_error(s->buffer, status);
  const char *cache = "the kernel's page cache; cacheBytes does not apply";
  char flags[64], disk[96] = "";
  format_flags(s, flags, sizeof flags);
  if (s->store->is_mapped) {
    const write_map *map = &s->store->map;
    size_t used = measure_used_bytes(map), all = map->reserved_pages * map->page_bytes;
    snprintf(disk, sizeof disk, "\"diskBytes\": %zu, \"reservedDiskBytes\": %zu,", used,
             all > used ? all - used : 0);
  }
  return snprintf((char *)s->buffer, s->buffer_bytes,
                  "{\"keys\": %zu, %s \"recovery\": {\"cache\": \"%s\", \"flags\": \"%s\"}}",
                  stat.ms_entries, disk, cache, flags);
}

static const char SYNCED_ADVICE[] = "// Each mdb_txn_commit survives a loss of power.\n";
static const char NO_SYNC_ADVICE[] =
    "// Each mdb_txn_commit survives `kill -9`. With MDB_NOSYNC, a loss of power can undo the\n"
    "// last commits, and can destroy the store unless the file system keeps writes in order.\n";
static const char MAPPED_NO_SYNC_ADVICE[] =
    "// Each mdb_txn_commit survives `kill -9`. With MDB_WRITEMAP and MDB_NOSYNC, a loss of power\n"
    "// or a crash of the kernel can destroy the whole store on any file system, including what\n"
    "// mdb_env_sync has written before. Use them only for data that you can load again.\n";
static const char WRITE_MAP_ADVICE[] =
    "// MDB_WRITEMAP lets a stray pointer damage the store, and makes data.mdb a sparse file of\n"
    "// `map_bytes`. A full disk then raises SIGBUS, unless you reserve the space: call\n"
    "// posix_fallocate on the descriptor from mdb_env_get_fd. All processes must use the flag.\n";

double rb_export(double handle) {
  const session *s = rb_from_handle(handle);
  char flags[64];
  format_flags(s, flags, sizeof flags);
  const int is_synced = s->store->is_synced, is_mapped = s->store->is_mapped;
  const char *unsynced_advice = is_mapped ? MAPPED_NO_SYNC_ADVICE : NO_SYNC_ADVICE;
  return snprintf((char *)s->buffer, s->buffer_bytes,
                  "#include <lmdb.h>\n\n"
                  "// `map_bytes` limits the size of the store. LMDB has no cache to configure.\n"
                  "%s%s"
                  "int open_store(const char *dir, size_t map_bytes, MDB_env **env) {\n"
                  "  unsigned flags = %s%s;\n"
                  "  int status = mdb_env_create(env);\n"
                  "  if (status != 0) return status;\n"
                  "  status = mdb_env_set_mapsize(*env, map_bytes);\n"
                  "  if (status == 0) status = mdb_env_set_maxreaders(*env, %d);\n"
                  "  if (status == 0) status = mdb_env_open(*env, dir, flags, 0644);\n"
                  "  if (status != 0) mdb_env_close(*env);\n"
                  "  return status;\n"
                  "}\n",
                  is_synced ? SYNCED_ADVICE : unsynced_advice, is_mapped ? WRITE_MAP_ADVICE : "",
                  flags, is_synced ? "" : " | MDB_NOSYNC", READERS_MAX);
}

// Returns the number of records that it read from the cursor's position on.
static size_t copy_records(MDB_cursor *c, MDB_val key, size_t limit, uint8_t *to) {
  MDB_val value;
  size_t count = 0;
  MDB_cursor_op operation = key.mv_size == 0 ? MDB_FIRST : MDB_SET_RANGE;
  for (; count < limit && mdb_cursor_get(c, &key, &value, operation) == 0; count++) {
    memcpy(to, key.mv_data, key.mv_size);
    memcpy(to + key.mv_size, value.mv_data, value.mv_size);
    operation = MDB_NEXT;
  }
  return count;
}

double rb_loop(double handle, double operation, double count, double records, double seed) {
  session *s = rb_from_handle(handle);
  uint8_t record[RB_LOOP_KEY_BYTES + RB_LOOP_VALUE_BYTES];
  memcpy(record + RB_LOOP_KEY_BYTES, s->buffer, RB_LOOP_VALUE_BYTES);
  const rb_write write = {0, RB_LOOP_KEY_BYTES, sizeof record};
  const MDB_val key = {RB_LOOP_KEY_BYTES, record}, none = {0, NULL};
  uint32_t state = (uint32_t)seed;
  size_t done = 0;
  MDB_cursor *c = NULL;
  int status = operation == RB_LOOP_PUT ? 0 : mdb_txn_renew(s->reader);
  if (status == 0 && operation >= RB_LOOP_SCAN) status = mdb_cursor_open(s->reader, s->dbi, &c);
  for (size_t i = 0; status == 0 && i < (size_t)count; i++) {
    rb_draw_key(&state, (uint32_t)records, record);
    if (operation == RB_LOOP_GET) {
      MDB_val wanted = key, value;
      if (mdb_get(s->reader, s->dbi, &wanted, &value) != 0) continue;
      memcpy(s->buffer, value.mv_data, value.mv_size);
      done++;
    } else if (operation == RB_LOOP_PUT) {
      status = commit(s->store, record, &write, 1, 0);
      done++;
    } else if (operation == RB_LOOP_SCAN) {
      done += copy_records(c, key, RB_LOOP_SCAN_RECORDS, s->buffer);
    } else {
      done += copy_records(c, none, SIZE_MAX, s->buffer);
    }
  }
  if (c != NULL) mdb_cursor_close(c);
  if (operation != RB_LOOP_PUT) mdb_txn_reset(s->reader);
  return status == 0 ? (double)done : to_error(s->buffer, status);
}
