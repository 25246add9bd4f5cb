// The starter in C behind a mutex, with sessions for other threads. It counts the calls that break
// the rules of the header, and its settings plant faults. THREADS is its `supports.threads`.

#include "ringbench_driver.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#define INTEGER(name) "\"" name "\": {\"kind\": \"integer\", \"default\": 0, \"min\": 0, " \
                      "\"max\": 1000000, \"meaning\": \"a fault\"}"

// `writeUs` delays each write before it applies, and the first `gather` writes wait for each other.
// The write with the number `blockAt` never returns, and every `failEvery`-th one fails. With
// `stale`, attached sessions read the value before the last write. Scans end after `endAfter`
// records, and fail after `failAfter`. With `dropsLast` a batch loses its last write, and with
// `reverses` it applies backwards. Scans ignore their upper bound with `overruns`, and their
// direction with `forwards`. With `hides`, every so many reads find nothing.
//
// With GET_MANY it has rb_get_many, which refuses over `getManyMax` keys. With SNAPSHOTS it has
// snapshots, which are only counted.
#ifdef SNAPSHOTS
#define HAS_SNAPSHOTS "true"
#else
#define HAS_SNAPSHOTS "false"
#endif
RB_DESCRIBE("{\"name\": \"planted\", \"description\": \"a test\", \"version\": \"1\","
            "\"supports\": {\"scanIsolation\": false, \"maxKeyBytes\": 100, \"threads\": \"" THREADS
            "\", \"snapshot\": " HAS_SNAPSHOTS
            "}, \"settings\": {" INTEGER("writeUs") "," INTEGER("gather") "," INTEGER("blockAt")
            "," INTEGER("failEvery") "," INTEGER("stale") "," INTEGER("sessionsMax")
            "," INTEGER("endAfter") "," INTEGER("failAfter") "," INTEGER("dropsLast")
            "," INTEGER("reverses") "," INTEGER("overruns") "," INTEGER("forwards")
            "," INTEGER("hides") "," INTEGER("getManyMax") "}}");

#undef RB_DESCRIBE
#define RB_DESCRIBE(json) enum { UNUSED }
#define rb_open starter_open
#define rb_close starter_close
#define rb_get starter_get
#define rb_put starter_put
#define rb_batch starter_batch
#define rb_seek starter_seek
#define rb_next starter_next
#define rb_end starter_end
#define rb_sync starter_sync
#define rb_loop starter_loop
#include "starters/c/driver.c"
#undef rb_open
#undef rb_close
#undef rb_get
#undef rb_put
#undef rb_batch
#undef rb_seek
#undef rb_next
#undef rb_end
#undef rb_sync

enum { OLD_SLOTS = 65536 };

typedef struct {
  store *inner;
  pthread_mutex_t mutex;
  int write_us, gather, block_at, fail_every, stale, sessions_max, end_after, fail_after;
  int drops_last, reverses, overruns, forwards, hides, get_many_max;
  atomic_int cursors, scanned, reads, get_manys, snapshots, open_snapshots, snapshot_gets;
  atomic_int sessions, violations, puts, batches, writing, writing_max, attached_writes;
  // The session that made the last write, and how often the next write was its own too.
  const void *_Atomic last_writer;
  atomic_int repeats;
  record *old[OLD_SLOTS];
} shared;

typedef struct {
  shared *shared;
  uint8_t *buffer;
  pthread_t thread;
  int is_first;
} session;

static double add_session(shared *all, uint8_t *buffer, int is_first) {
  session *s = check_memory(malloc(sizeof *s));
  *s = (session){all, buffer, pthread_self(), is_first};
  all->sessions++;
  return rb_to_handle(s);
}

static session *find_session(double handle) {
  session *s = rb_from_handle(handle);
  s->shared->violations += !pthread_equal(s->thread, pthread_self());
  return s;
}

// Returns the starter's session, which now uses the buffer of this one.
static double enter(double handle) {
  session *s = find_session(handle);
  pthread_mutex_lock(&s->shared->mutex);
  s->shared->inner->buffer = s->buffer;
  return rb_to_handle(s->shared->inner);
}

static double leave(double handle, double result) {
  pthread_mutex_unlock(&((session *)rb_from_handle(handle))->shared->mutex);
  return result;
}

double rb_open(const char *dir, const char *settings, double cache_bytes, double flags,
               uint8_t *buffer, double buffer_bytes) {
  double inner = starter_open(dir, settings, cache_bytes, flags, buffer, buffer_bytes);
  if (inner < 0) return inner;
  shared *all = check_memory(calloc(1, sizeof *all));
  all->inner = rb_from_handle(inner);
  pthread_mutex_init(&all->mutex, NULL);
  all->write_us = atoi(rb_find_setting(settings, "writeUs"));
  all->gather = atoi(rb_find_setting(settings, "gather"));
  all->block_at = atoi(rb_find_setting(settings, "blockAt"));
  all->fail_every = atoi(rb_find_setting(settings, "failEvery"));
  all->stale = atoi(rb_find_setting(settings, "stale"));
  all->sessions_max = atoi(rb_find_setting(settings, "sessionsMax"));
  all->end_after = atoi(rb_find_setting(settings, "endAfter"));
  all->fail_after = atoi(rb_find_setting(settings, "failAfter"));
  all->drops_last = atoi(rb_find_setting(settings, "dropsLast"));
  all->reverses = atoi(rb_find_setting(settings, "reverses"));
  all->overruns = atoi(rb_find_setting(settings, "overruns"));
  all->forwards = atoi(rb_find_setting(settings, "forwards"));
  all->hides = atoi(rb_find_setting(settings, "hides"));
  all->get_many_max = atoi(rb_find_setting(settings, "getManyMax"));
  return add_session(all, buffer, 1);
}

double rb_attach(double first, uint8_t *buffer, double buffer_bytes) {
  (void)buffer_bytes;
  shared *all = ((session *)rb_from_handle(first))->shared;
  all->violations += strcmp(THREADS, "none") == 0;
  int is_full = all->sessions_max > 0 && all->sessions >= all->sessions_max;
  return is_full ? rb_fail(buffer, RB_ERROR_LIMIT, "no free slot") : add_session(all, buffer, 0);
}

double rb_close(double handle) {
  session *s = find_session(handle);
  if (--s->shared->sessions > 0 && s->is_first) {
    return rb_fail(s->buffer, RB_ERROR, "other sessions are still open");
  }
  return s->is_first ? leave(handle, starter_close(enter(handle))) : 0;
}

static record **find_old(shared *all, const uint8_t *key, size_t key_bytes) {
  uint32_t hash = 0;
  for (size_t i = 0; i < key_bytes; i++) hash = 31 * hash + key[i];
  return &all->old[hash % OLD_SLOTS];
}

static int is_hidden(shared *all) { return all->hides > 0 && ++all->reads % all->hides == 0; }

double rb_get(double handle, double key_bytes, double snapshot) {
  double inner = enter(handle);
  const session *s = rb_from_handle(handle);
  s->shared->snapshot_gets += snapshot != 0;
  if (is_hidden(s->shared)) return leave(handle, RB_ABSENT);
  const record *old = *find_old(s->shared, s->buffer, (size_t)key_bytes);
  if (s->is_first || old == NULL || compare(old, s->buffer, (size_t)key_bytes) != 0) {
    return leave(handle, starter_get(inner, key_bytes, 0));
  }
  memcpy(s->buffer, old->data + old->key_bytes, old->value_bytes);
  return leave(handle, old->value_bytes);
}

#ifdef GET_MANY
double rb_get_many(double handle, const uint8_t *bytes, const rb_write *keys, double count,
                   double snapshot) {
  (void)snapshot;
  const session *s = find_session(handle);
  shared *all = s->shared;
  if (all->get_many_max > 0 && count > all->get_many_max) {
    return rb_fail(s->buffer, RB_ERROR_LIMIT, "planted");
  }
  all->get_manys++;
  enter(handle);
  int32_t *lengths = (int32_t *)(void *)s->buffer;
  size_t end = (size_t)count * sizeof *lengths;
  for (const rb_write *key = keys; key < keys + (size_t)count; key++) {
    int is_found;
    size_t key_bytes = key->value_start - key->key_start;
    size_t i = find(all->inner, bytes + key->key_start, key_bytes, &is_found);
    const record *r = is_found && !is_hidden(all) ? all->inner->records[i] : NULL;
    *lengths++ = r == NULL ? RB_ABSENT : (int32_t)r->value_bytes;
    if (r == NULL) continue;
    memcpy(s->buffer + end, r->data + r->key_bytes, r->value_bytes);
    end += r->value_bytes;
  }
  return leave(handle, (double)end);
}
#endif

#ifdef SNAPSHOTS
double rb_snapshot(double handle) {
  shared *all = find_session(handle)->shared;
  all->open_snapshots++;
  return ++all->snapshots;
}

double rb_release(double handle, double snapshot) {
  (void)snapshot;
  find_session(handle)->shared->open_snapshots--;
  return 0;
}
#endif

static void keep_old(shared *all, const uint8_t *key, size_t key_bytes) {
  int is_found;
  size_t i = find(all->inner, key, key_bytes, &is_found);
  if (!is_found) return;
  const record *r = all->inner->records[i];
  free(*find_old(all, key, key_bytes));
  *find_old(all, key, key_bytes) = create_record(r->data, r->key_bytes, r->value_bytes);
}

// Returns whether the write fails.
static int delay_write(session *s, int number) {
  shared *all = s->shared;
  all->violations += !s->is_first && strcmp(THREADS, "all") != 0;
  all->attached_writes += !s->is_first;
  all->repeats += atomic_exchange(&all->last_writer, s) == s;
  int writing = ++all->writing;
  for (int max = all->writing_max; writing > max;) {
    atomic_compare_exchange_weak(&all->writing_max, &max, writing);
    if (all->writing_max >= writing) break;
  }
  while (all->puts + all->batches < all->gather || number == all->block_at) usleep(1000);
  if (all->write_us > 0) usleep((useconds_t)all->write_us);
  all->writing--;
  return all->fail_every > 0 && number % all->fail_every == 0;
}

double rb_put(double handle, double key_bytes, double value_bytes, double sync) {
  session *s = rb_from_handle(handle);
  if (delay_write(s, ++s->shared->puts)) return rb_fail(s->buffer, RB_ERROR_NO_SPACE, "planted");
  double inner = enter(handle);
  if (s->shared->stale) keep_old(s->shared, s->buffer, (size_t)key_bytes);
  return leave(handle, starter_put(inner, key_bytes, value_bytes, sync));
}

double rb_batch(double handle, const uint8_t *bytes, const rb_write *writes, double count,
                double sync) {
  session *s = rb_from_handle(handle);
  int has_failed = delay_write(s, -(++s->shared->batches));
  if (has_failed) return rb_fail(s->buffer, RB_ERROR_NO_SPACE, "planted");
  double inner = enter(handle);
  if (s->shared->drops_last && count > 1) count--;
  if (!s->shared->reverses) return leave(handle, starter_batch(inner, bytes, writes, count, sync));
  for (size_t i = (size_t)count; i-- > 0;) starter_batch(inner, bytes, &writes[i], 1, sync);
  return leave(handle, 0);
}

double rb_seek(double handle, double lower, double upper, double flags, double snapshot) {
  shared *all = find_session(handle)->shared;
  all->cursors++;
  if (all->overruns) upper = -1;
  if (all->forwards) flags = (int)flags & ~RB_SEEK_REVERSE;
  return leave(handle, starter_seek(enter(handle), lower, upper, flags, snapshot));
}

double rb_next(double handle, double cursor, double limit) {
  const session *s = find_session(handle);
  shared *all = s->shared;
  if (all->end_after > 0 && all->scanned >= all->end_after) return 0;
  if (all->fail_after > 0 && all->scanned >= all->fail_after) {
    return rb_fail(s->buffer, RB_ERROR, "planted");
  }
  double count = leave(handle, starter_next(enter(handle), cursor, limit));
  all->scanned += (int)count;
  return count;
}

double rb_end(double handle, double cursor) {
  find_session(handle)->shared->cursors--;
  return leave(handle, starter_end(enter(handle), cursor));
}

double rb_sync(double handle) { return leave(handle, starter_sync(enter(handle))); }

double rb_stats(double handle) {
  const session *s = find_session(handle);
  shared *all = s->shared;
  return sprintf((char *)s->buffer,
                 "{\"recovery\": {\"sessions\": %d, \"violations\": %d, \"puts\": %d, "
                 "\"batches\": %d, \"writersMax\": %d, \"attachedWrites\": %d, \"cursors\": %d, "
                 "\"getManys\": %d, \"snapshots\": %d, \"openSnapshots\": %d, "
                 "\"snapshotGets\": %d, \"repeats\": %d}}",
                 all->sessions, all->violations, all->puts, all->batches, all->writing_max,
                 all->attached_writes, all->cursors, all->get_manys, all->snapshots,
                 all->open_snapshots, all->snapshot_gets, all->repeats);
}
