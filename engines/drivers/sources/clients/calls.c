// The calls of a driver that make up one operation.

#include "pool.h"
#include <math.h>
#include <time.h>

#define CHUNK_RECORDS 1000

typedef struct writer {
  struct writer *next;
  pthread_cond_t is_first;
} writer;

// At durability `sync`, only the first of this queue writes. A mutex alone would let the client that
// has just unlocked it overtake those that sleep, and their waits would be the tail latency.
// Each load generator has its own pool, so the queue belongs to the process.
static struct {
  pthread_mutex_t mutex;
  writer *first, *last;
} serial = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static void wait_until_first(writer *w) {
  pthread_mutex_lock(&serial.mutex);
  if (serial.first == NULL) serial.first = w;
  else serial.last->next = w;
  serial.last = w;
  while (serial.first != w) pthread_cond_wait(&w->is_first, &serial.mutex);
  pthread_mutex_unlock(&serial.mutex);
}

static void admit_next(writer *w) {
  pthread_mutex_lock(&serial.mutex);
  serial.first = w->next;
  if (serial.first != NULL) pthread_cond_signal(&serial.first->is_first);
  pthread_mutex_unlock(&serial.mutex);
  pthread_cond_destroy(&w->is_first);
}

static double call_write(client *c, double session, double value_bytes) {
  const pool *p = c->pool;
  const operation *op = &c->op;
  double sync = p->control->is_synced;
  if ((op->tag & ACTION_MASK) != ACTION_BATCH) {
    return p->put(session, op->key_bytes, value_bytes, sync);
  }
  const rb_write *writes = (const void *)c->request;
  return p->batch(session, c->request + op->key_bytes, writes, op->argument, sync);
}

static double forward_write(client *c, double value_bytes) {
  pool *p = c->pool;
  c->value_bytes = value_bytes;
  c->queued_ns = read_clock(p);
  c->next_writer = NULL;
  pthread_mutex_lock(&p->mutex);
  c->is_queued = 1;
  *(p->first_writer == NULL ? &p->first_writer : &p->last_writer->next_writer) = c;
  p->last_writer = c;
  pthread_cond_signal(&p->has_writer);
  while (c->is_queued) pthread_cond_wait(&c->signal, &p->mutex);
  pthread_mutex_unlock(&p->mutex);
  return c->status;
}

// Writes the key and the value in the buffer, or the batch.
static double write_record(client *c, double value_bytes) {
  const control *k = c->pool->control;
  int is_batch = (c->op.tag & ACTION_MASK) == ACTION_BATCH;
  c->result->written_bytes = (int32_t)((is_batch ? 0 : c->op.key_bytes) + fmax(value_bytes, 0));
  if (k->mode == MODE_READERS) return forward_write(c, value_bytes);
  if (!k->is_serial) return call_write(c, c->session, value_bytes);
  writer w = {.is_first = PTHREAD_COND_INITIALIZER};
  wait_until_first(&w);
  double status = call_write(c, c->session, value_bytes);
  admit_next(&w);
  return status;
}

void keep_response(client *c, const uint8_t *bytes, size_t length) {
  details *d = get_details(c);
  size_t length_max = c->op.tag & FLAG_DETAILS ? c->pool->control->response_bytes : MESSAGE_BYTES;
  d->response_bytes = (uint32_t)(length < length_max ? length : length_max);
  memmove(get_response(c), bytes, d->response_bytes);
}

void tick(client *c, int index) {
  if (!(c->op.tag & FLAG_SAMPLED)) return;
  get_details(c)->ticks[index] = atomic_fetch_add(c->pool->control->ticks, 1);
}

static double get_record(client *c) {
  double length = c->pool->get(c->session, c->op.key_bytes, 0);
  if (length < 0) return length;
  c->result->read_bytes = (int32_t)(c->op.key_bytes + length);
  return length;
}

// Returns the result of the last `rb_next`.
static double read_records(client *c, double cursor, int is_first) {
  result *r = c->result;
  const uint32_t *offsets = (const void *)c->buffer;
  uint64_t bytes = 0;
  double count = 0;
  for (int32_t left = c->op.argument; left > 0; left -= (int32_t)count) {
    count = c->pool->next(c->session, cursor, left < CHUNK_RECORDS ? left : CHUNK_RECORDS);
    if (count <= 0) break;
    const uint32_t *last = offsets + 2 * ((size_t)count - 1);
    if (c->op.tag & FLAG_DETAILS && !is_first) {
      keep_response(c, c->buffer + last[0], last[1] - last[0]);
    } else if (c->op.tag & FLAG_DETAILS && r->rows == 0) {
      keep_response(c, c->buffer, last[2]);
      get_details(c)->chunk_rows = (uint32_t)count;
    }
    r->rows += (uint32_t)count;
    bytes += last[2] - offsets[0];
  }
  r->read_bytes = bytes < INT32_MAX ? (int32_t)bytes : INT32_MAX;
  return count;
}

// Keeps the message of an error, which `rb_end` or `rb_release` may overwrite.
static void end_reader(client *c, __typeof__(rb_end) *end, double handle, double status) {
  char message[MESSAGE_BYTES];
  if (status < 0) memcpy(message, c->buffer, sizeof message);
  end(c->session, handle);
  if (status < 0) memcpy(c->buffer, message, sizeof message);
}

static void end_cursor(client *c, double cursor, double status) {
  end_reader(c, c->pool->end, cursor, status);
}

// Counts one key of a multi-get. Returns whether the response may take further values.
static int add_value(client *c, const rb_write *key, const uint8_t *value, int32_t length,
                     int is_returning) {
  result *r = c->result;
  uint32_t value_bytes = length < 0 ? 0 : (uint32_t)length;
  if (length >= 0) {
    int64_t total = (int64_t)r->read_bytes + key->value_start - key->key_start + length;
    r->read_bytes = total < INT32_MAX ? (int32_t)total : INT32_MAX;
    r->rows++;
  }
  if (!is_returning || key->value_end != KEY_RETURNED) return is_returning;
  details *d = get_details(c);
  if (sizeof length + value_bytes > c->pool->control->response_bytes - d->response_bytes) return 0;
  uint8_t *into = get_response(c) + d->response_bytes;
  memcpy(into, &length, sizeof length);
  memcpy(into + sizeof length, value, value_bytes);
  d->response_bytes += sizeof length + value_bytes;
  return 1;
}

static double get_together(client *c, const uint8_t *bytes, const rb_write *keys) {
  double status = c->pool->get_many(c->session, bytes, keys, c->op.argument, 0);
  if (status < 0) return status;
  const int32_t *lengths = (const void *)c->buffer;
  const uint8_t *value = (const void *)(lengths + c->op.argument);
  int is_returning = c->op.tag & FLAG_DETAILS;
  for (int32_t i = 0; i < c->op.argument; i++) {
    is_returning = add_value(c, &keys[i], value, lengths[i], is_returning);
    if (lengths[i] > 0) value += lengths[i];
  }
  return 0;
}

static double get_each(client *c, const uint8_t *bytes, const rb_write *keys) {
  const pool *p = c->pool;
  double snapshot = p->control->has_snapshots ? p->snapshot(c->session) : 0;
  if (snapshot < 0) return snapshot;
  double status = 0;
  int is_returning = c->op.tag & FLAG_DETAILS;
  for (const rb_write *key = keys; status == 0 && key < keys + c->op.argument; key++) {
    uint32_t key_bytes = key->value_start - key->key_start;
    memcpy(c->buffer, bytes + key->key_start, key_bytes);
    double length = p->get(c->session, key_bytes, snapshot);
    if (length < RB_ABSENT) status = length;
    else is_returning = add_value(c, key, c->buffer, (int32_t)length, is_returning);
  }
  if (snapshot > 0) end_reader(c, p->release, snapshot, status);
  return status;
}

static double get_records(client *c) {
  const rb_write *keys = (const void *)c->request;
  const uint8_t *bytes = c->request + c->op.key_bytes;
  c->result->read_bytes = 0;
  double status = c->pool->get_many != NULL ? get_together(c, bytes, keys) : RB_ERROR_LIMIT;
  if (status == RB_ERROR_LIMIT) status = get_each(c, bytes, keys);
  return status == 0 && c->result->rows == 0 ? RB_ABSENT : status;
}

static double scan_records(client *c) {
  const operation *op = &c->op;
  double upper_bytes = -1, flags = 0;
  if (op->tag & FLAG_EXTENDED) {
    if (op->value_bytes > 1) upper_bytes = op->value_bytes - 1;
    flags = c->buffer[op->key_bytes + op->value_bytes - 1];
  }
  double cursor = c->pool->seek(c->session, op->key_bytes, upper_bytes, flags, 0);
  if (cursor < 0) return cursor;
  double status = read_records(c, cursor, 1);
  end_cursor(c, cursor, status);
  return status;
}

static double continue_scan(client *c) {
  int is_first = c->scan_state == SCAN_UNOPENED;
  double status = 0;
  if (is_first) {
    status = c->scan_cursor = c->pool->seek(c->session, 0, -1, c->buffer[0], 0);
    c->scan_state = status < 0 ? SCAN_ENDED : SCAN_OPEN;
  }
  if (c->scan_state == SCAN_OPEN) {
    status = read_records(c, c->scan_cursor, is_first);
    if (status > 0) return status;
    end_cursor(c, c->scan_cursor, status);
    c->scan_state = SCAN_ENDED;
  }
  c->pool->control->head |= HEAD_CLOSED;
  return status;
}

void end_scan(client *c) {
  if (c->scan_state == SCAN_OPEN) end_cursor(c, c->scan_cursor, 0);
}

// Moves the record in the buffer behind its key, with one field replaced. Returns its new length.
static double replace_field(client *c, size_t record_bytes) {
  const control *k = c->pool->control;
  const operation *op = &c->op;
  uint32_t field = (uint32_t)op->argument;
  size_t start = (size_t)field * k->field_bytes, length = k->field_bytes;
  size_t end = (size_t)k->field_count * k->field_bytes;
  if (k->length_bytes > 0) {
    end = (size_t)k->field_count * k->length_bytes;
    if (record_bytes < end) return STATUS_LAYOUT;
    for (uint32_t i = 0; i < k->field_count; i++) {
      // All supported processors are little-endian, like these lengths.
      uint32_t each = 0;
      memcpy(&each, c->buffer + (size_t)i * k->length_bytes, k->length_bytes);
      if (i == field) {
        start = end;
        length = each;
      }
      end += each;
    }
  }
  if (end != record_bytes) return STATUS_LAYOUT;
  uint8_t *record = c->buffer + op->key_bytes;
  memmove(record + start + op->value_bytes, c->buffer + start + length, end - start - length);
  memmove(record, c->buffer, start);
  memcpy(record + start, c->request + op->key_bytes, op->value_bytes);
  memcpy(record + (size_t)field * k->length_bytes, &op->value_bytes, k->length_bytes);
  memcpy(c->buffer, c->request, op->key_bytes);
  return (double)(end - length + op->value_bytes);
}

static double merge_record(client *c) {
  const operation *op = &c->op;
  double length = get_record(c);
  if (length >= 0 && op->tag & FLAG_DETAILS) keep_response(c, c->buffer, (size_t)length);
  tick(c, 1);
  c->result->middle_ns = read_clock(c->pool);
  if (length < RB_ABSENT) return length;
  if (op->argument < 0) {
    memcpy(c->buffer, c->request, op->key_bytes + op->value_bytes);
    return write_record(c, op->value_bytes);
  }
  if (length >= 0) length = replace_field(c, (size_t)length);
  return length < 0 ? length : write_record(c, length);
}

double call_driver(client *c) {
  const operation *op = &c->op;
  switch (op->tag & ACTION_MASK) {
  case ACTION_GET: return op->tag & FLAG_EXTENDED ? get_records(c) : get_record(c);
  case ACTION_PUT:
  case ACTION_BATCH: return write_record(c, op->value_bytes);
  case ACTION_DELETE: return write_record(c, -1);
  case ACTION_SCAN: return scan_records(c);
  case ACTION_CONTINUE_SCAN: return continue_scan(c);
  case ACTION_MERGE: return merge_record(c);
  default: c->buffer[op->value_bytes] = '\0'; return RB_ERROR_LIMIT;
  }
}

static void serve_write(pool *p, client *c) {
  int is_batch = (c->op.tag & ACTION_MASK) == ACTION_BATCH;
  if (!is_batch) memcpy(p->first_buffer, c->buffer, (size_t)c->result->written_bytes);
  c->status = call_write(c, p->first_session, c->value_bytes);
  if (c->status < 0) memcpy(c->buffer, p->first_buffer, MESSAGE_BYTES);
}

// No client is charged for the time that ringbench's thread has spent elsewhere.
double serve_writes(pool *p, double end_ns) {
  pthread_mutex_lock(&p->mutex);
  double now_ns = read_clock(p);
  for (client *c = p->first_writer; c != NULL; c = c->next_writer) {
    c->unserved_ns += now_ns - fmax(c->queued_ns, p->left_ns);
  }
  for (; now_ns < end_ns && LOAD(p->control->is_armed); now_ns = read_clock(p)) {
    client *c = p->first_writer;
    if (c == NULL) {
      struct timespec until;
      clock_gettime(CLOCK_REALTIME, &until);
      long ns = until.tv_nsec + (long)(end_ns - now_ns);
      until = (struct timespec){until.tv_sec + ns / 1000000000, ns % 1000000000};
      pthread_cond_timedwait(&p->has_writer, &p->mutex, &until);
      continue;
    }
    p->first_writer = c->next_writer;
    pthread_mutex_unlock(&p->mutex);
    serve_write(p, c);
    pthread_mutex_lock(&p->mutex);
    c->is_queued = 0;
    pthread_cond_signal(&c->signal);
  }
  pthread_mutex_unlock(&p->mutex);
  return 0;
}
