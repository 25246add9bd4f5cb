// The loop of a client: it claims an operation, times its calls, and publishes the result.

#include "pool.h"
#include <errno.h>
#include <math.h>
#include <time.h>
#include <unistd.h>

// A sleep may end this late, so an open loop spins for the rest.
#define SPIN_NS 2e5
// A longer step of a spin was not spent on a core.
#define SPIN_STEP_NS_MAX 1e4
// A client that sleeps until a time notices a change of the load within this time.
#define SLEEP_NS_MAX 1e7
// A write that is not synced ends sooner than a sleeping thread would be woken.
#define ORDER_SPIN_NS 1e4

static void ring_bell(pool *p) {
  if (!LOAD(p->control->is_armed) || !atomic_exchange(&p->control->is_armed, 0)) return;
  while (write(p->bell, "", 1) < 0 && errno == EINTR) continue;
  if (p->control->mode == MODE_READERS) broadcast(p, &p->has_writer);
}

static int is_its_turn(const client *c) {
  return (int32_t)(atomic_load(&c->pool->control->completed[c->op.slot]) - c->op.ticket) >= 0;
}

// Returns the time that it has waited for the earlier operations on the key.
static double wait_for_earlier(client *c) {
  pool *p = c->pool;
  c->slept_start_ns = LOAD(p->control->start_ns);
  double began_ns = read_clock(p);
  while (!is_its_turn(c) && read_clock(p) - began_ns < ORDER_SPIN_NS) continue;
  pthread_mutex_lock(&p->mutex);
  c->next_ordered = p->first_ordered;
  p->first_ordered = c;
  p->ordered_counts[c->op.slot % ORDERED_COUNTS]++;
  while (!is_its_turn(c)) pthread_cond_wait(&c->signal, &p->mutex);
  p->ordered_counts[c->op.slot % ORDERED_COUNTS]--;
  client **link = &p->first_ordered;
  while (*link != c) link = &(*link)->next_ordered;
  *link = c->next_ordered;
  pthread_mutex_unlock(&p->mutex);
  double waited_ns = read_clock(p) - began_ns;
  STORE(c->lane->ordered_ns, LOAD(c->lane->ordered_ns) + waited_ns);
  return waited_ns;
}

// Wakes only the clients whose turn this operation has brought.
static void complete_in_order(pool *p, uint32_t slot) {
  uint32_t completed = ++p->control->completed[slot];
  if (p->ordered_counts[slot % ORDERED_COUNTS] == 0) return;
  pthread_mutex_lock(&p->mutex);
  for (client *c = p->first_ordered; c != NULL; c = c->next_ordered) {
    if (c->op.slot == slot && c->op.ticket == completed) pthread_cond_signal(&c->signal);
  }
  pthread_mutex_unlock(&p->mutex);
}

// Makes one ticket of an extended batch or get the operation's own. Returns 0 after the last.
static int select_ticket(client *c, uint32_t index) {
  size_t offset = (size_t)c->op.argument * sizeof(rb_write) + index * sizeof(key_ticket);
  if (offset >= c->op.key_bytes) return 0;
  const key_ticket *selected = (const void *)(c->request + offset);
  c->op.slot = selected->slot;
  c->op.ticket = selected->ticket;
  return 1;
}

static int has_tickets(const operation *op) { return op->tag & FLAG_EXTENDED && has_many_keys(op); }

// Returns the time that it has waited.
static double wait_for_turn(client *c) {
  if (!has_tickets(&c->op)) return is_its_turn(c) ? 0 : wait_for_earlier(c);
  double waited_ns = 0;
  for (uint32_t i = 0; select_ticket(c, i); i++) {
    if (!is_its_turn(c)) waited_ns += wait_for_earlier(c);
  }
  return waited_ns;
}

static void end_turn(client *c) {
  if (!has_tickets(&c->op)) complete_in_order(c->pool, c->op.slot);
  else for (uint32_t i = 0; select_ticket(c, i); i++) complete_in_order(c->pool, c->op.slot);
}

static void publish_result(client *c, double status) {
  pool *p = c->pool;
  control *k = p->control;
  result *r = c->result;
  const details *d = get_details(c);
  int has_failed = status < RB_ABSENT;
  if (has_failed) keep_response(c, c->buffer, strnlen((char *)c->buffer, MESSAGE_BYTES));
  uint32_t form = r->tag & (ACTION_MASK | FLAG_DETAILS | FLAG_EXTENDED);
  int is_value = form == (ACTION_GET | FLAG_DETAILS);
  if (is_value && status >= 0) keep_response(c, c->buffer, (size_t)status);
  r->status = status < 0 ? (int32_t)status : 0;
  r->size = sizeof *r;
  if (has_failed || r->tag & FLAG_DETAILS) {
    r->size += sizeof *d + align_to_8(d->key_bytes + d->value_bytes);
    r->size += align_to_8(d->response_bytes);
  }
  uint64_t progress = LOAD(c->lane->progress);
  uint32_t written = (uint32_t)progress + r->size;
  STORE(c->lane->progress, ((progress >> 32) + c->op.size) << 32 | written);
  uint32_t head = LOAD(k->head);
  int is_last = head & HEAD_CLOSED || (head & HEAD_POSITION) == LOAD(k->tail);
  int is_half_full = written - LOAD(c->lane->read) > k->lane_bytes / 2;
  if (!(is_last || is_half_full || has_failed || c->op.tag & FLAG_URGENT)) return;
  // The generator arms the bell before it reads the lanes, so it sees this result or gets a ring.
  atomic_thread_fence(memory_order_seq_cst);
  ring_bell(p);
}

// With more clients than cores, a thread mostly waits for its core within a call. After a pause it
// does so before its first call, perhaps for several time slices. Returns that wait.
static double measure_core_wait(client *c, double now_ns) {
  const control *k = c->pool->control;
  double start_ns = LOAD(k->start_ns), closed_ns = LOAD(k->closed_ns);
  int is_first = start_ns != c->last_start_ns;
  int is_resumed = (is_first || closed_ns != c->last_closed_ns) && c->slept_start_ns != start_ns;
  double wait_ns = now_ns - closed_ns - (is_first ? start_ns : *c->done_ns - c->last_closed_ns);
  c->last_start_ns = start_ns;
  c->last_closed_ns = closed_ns;
  c->slept_start_ns = NAN;
  return is_resumed && wait_ns > LOAD(k->wake_ns_max) ? wait_ns : 0;
}

static void execute(client *c) {
  pool *p = c->pool;
  control *k = p->control;
  const operation *op = &c->op;
  result *r = c->result;
  double ordered_ns = op->tag & FLAG_ORDERED ? wait_for_turn(c) : 0;
  *r = (result){.tag = op->tag, .read_bytes = -1, .written_bytes = -1};
  r->due_ns = LOAD(k->start_ns) + op->due_ns;
  c->unserved_ns = 0;
  tick(c, 0);
  // Clients that share a thread wait for each other's calls, as they would for the engine's lock.
  int is_shared = c->turn_count > 1 && !LOAD(k->is_open_loop);
  double sent_ns = is_shared ? c->done_ns[c->turn] + LOAD(k->think_ns) : read_clock(p);
  double status = call_driver(c);
  r->done_ns = read_clock(p);
  tick(c, 2);
  r->sent_ns = sent_ns + c->unserved_ns - measure_core_wait(c, sent_ns);
  r->middle_ns += c->unserved_ns;
  r->late_ns = sent_ns - ordered_ns + c->ideal_offset_ns - r->due_ns;
  c->done_ns[c->turn] = r->done_ns;
  if (++c->turn == c->turn_count) c->turn = 0;
  if (op->tag & FLAG_ORDERED) end_turn(c);
  publish_result(c, status);
}

typedef struct {
  enum { CLAIMED, RETRY, TOO_EARLY, NO_WORK, LANE_FULL } outcome;
  // The wait for TOO_EARLY, and otherwise the state that the generator must change.
  double wait_ns;
  uint32_t head, tail, read;
} attempt;

// Copies the operation's bytes to where its calls need them, unless the lane has no space for it.
static int copy_request(client *c, const uint8_t *bytes, uint32_t read) {
  const control *k = c->pool->control;
  const operation *op = &c->op;
  uint32_t action = op->tag & ACTION_MASK, length = op->key_bytes + op->value_bytes;
  int has_details = op->tag & FLAG_DETAILS, is_group = has_many_keys(op);
  int is_kept = has_details || action == ACTION_MERGE || is_group;
  uint32_t needed = sizeof(result) + sizeof(details) + (is_kept ? align_to_8(length) : 0) +
                    (has_details ? k->response_bytes : MESSAGE_BYTES);
  uint32_t written = (uint32_t)LOAD(c->lane->progress);
  if (written != read && written - read + needed > k->lane_bytes) return 0;
  c->result = (result *)(void *)((uint8_t *)(c->lane + 1) + (written & (k->lane_bytes - 1)));
  details *d = get_details(c);
  *d = (details){.argument = op->argument};
  c->request = (uint8_t *)(d + 1);
  if (has_details && action != ACTION_BATCH) {
    d->key_bytes = op->key_bytes;
    d->value_bytes = op->value_bytes;
  }
  if (is_kept) memcpy(c->request, bytes, length);
  if (!is_group) memcpy(c->buffer, bytes, length);
  return 1;
}

static attempt try_claim(client *c, int is_open_loop) {
  pool *p = c->pool;
  control *k = p->control;
  uint32_t head = LOAD(k->head), position = head & HEAD_POSITION;
  attempt a = {.outcome = NO_WORK, .head = head, .tail = LOAD(k->tail)};
  a.read = LOAD(c->lane->read);
  if (head & HEAD_CLOSED || position == a.tail) return a;
  const operation *next = (const void *)(p->queue + (position & (k->queue_bytes - 1)));
  c->op = *next;
  // The copy is intact if nobody has claimed it meanwhile (I1).
  atomic_thread_fence(memory_order_acquire);
  if (LOAD(k->head) != head || (int)LOAD(k->is_open_loop) != is_open_loop) {
    return (attempt){.outcome = RETRY};
  }
  if (c->op.client != 0 && c->op.client != c->index + 1) return a;
  double think_ns = LOAD(k->think_ns);
  if (is_open_loop) a.wait_ns = LOAD(k->start_ns) + c->op.due_ns - read_clock(p);
  else if (think_ns > 0 && c->last_start_ns == LOAD(k->start_ns)) {
    a.wait_ns = c->done_ns[c->turn] + think_ns - read_clock(p);
  }
  if (a.wait_ns > 0) a.outcome = TOO_EARLY;
  else if (!copy_request(c, (const uint8_t *)(next + 1), a.read)) a.outcome = LANE_FULL;
  else if (!atomic_compare_exchange_strong(&k->head, &head, head + c->op.size)) a.outcome = RETRY;
  else a.outcome = CLAIMED;
  if (a.outcome == CLAIMED && LOAD(k->refill_at) - position < c->op.size) ring_bell(p);
  return a;
}

static void wait_for_generator(client *c, attempt a) {
  pool *p = c->pool;
  control *k = p->control;
  int is_full = a.outcome == LANE_FULL;
  pthread_mutex_lock(&p->mutex);
  *(is_full ? &k->wants_space : &k->wants_work) = 1;
  int is_last_awake = ++p->sleeping_count == p->thread_count;
  int is_empty = !(a.head & HEAD_CLOSED) && (a.head & HEAD_POSITION) == a.tail;
  c->slept_start_ns = a.head & HEAD_CLOSED ? NAN : LOAD(k->start_ns);
  int is_unchanged = is_full ? c->lane->read == a.read : k->head == a.head && k->tail == a.tail;
  if (is_unchanged && !p->is_ending) {
    // While other clients can go on, a full lane only gives them the core.
    int is_starved = is_empty || (is_full && is_last_awake);
    if (is_starved && k->starved_since_ns == 0) k->starved_since_ns = read_clock(p);
    pthread_cond_wait(&p->has_work, &p->mutex);
    c->was_woken = 1;
  }
  if (--p->sleeping_count > 0) k->wants_work = 1;
  pthread_mutex_unlock(&p->mutex);
}

static void spin(client *c, double duration_ns) {
  double now_ns = rb_clients_now(), end_ns = now_ns + duration_ns, spun_ns = 0;
  while (now_ns < end_ns) {
    double step_ns = rb_clients_now() - now_ns;
    now_ns += step_ns;
    if (step_ns < SPIN_STEP_NS_MAX) spun_ns += step_ns;
  }
  STORE(c->lane->spun_ns, LOAD(c->lane->spun_ns) + spun_ns);
}

// The generator wakes one client, and each wakes the next while there is work. Waking a thousand
// for a few operations would leave no core to the generator.
static void wake_next(client *c) {
  const control *k = c->pool->control;
  c->was_woken = 0;
  if ((k->head & HEAD_POSITION) != k->tail) rb_clients_wake(rb_to_handle(c->pool), 0);
}

static int claim_or_wait(client *c, int is_open_loop) {
  attempt a = try_claim(c, is_open_loop);
  if (c->was_woken && (a.outcome == CLAIMED || a.outcome == TOO_EARLY)) wake_next(c);
  if (a.outcome == LANE_FULL) ring_bell(c->pool);
  if (a.outcome == NO_WORK || a.outcome == LANE_FULL) wait_for_generator(c, a);
  if (a.outcome != TOO_EARLY) return a.outcome == CLAIMED;
  double sleep_ns = fmin(a.wait_ns - (is_open_loop ? SPIN_NS : 0), SLEEP_NS_MAX);
  if (sleep_ns > 0) nanosleep(&(struct timespec){.tv_nsec = (long)sleep_ns}, NULL);
  else spin(c, a.wait_ns);
  return 0;
}

// Only the time for which a free client has left a due operation in the queue is lateness. It also
// delays the operations that have become due meanwhile.
static void account_claim(client *c) {
  pool *p = c->pool;
  double start_ns = LOAD(p->control->start_ns), due_ns = start_ns + c->op.due_ns;
  double now_ns = read_clock(p);
  if (p->claim_start_ns != start_ns) p->claimed_ns = p->ideal_ns = p->free_since_ns = start_ns;
  double earliest_ns = fmax(due_ns, fmax(p->free_since_ns, p->claimed_ns));
  p->ideal_ns = fmax(due_ns, p->ideal_ns) + fmax(0, now_ns - earliest_ns);
  p->claim_start_ns = start_ns;
  p->claimed_ns = now_ns;
  c->ideal_offset_ns = p->ideal_ns - now_ns;
}

// In an open loop, one free client waits for the next due time, and the others wait for their turn
// to do so. If all of them spun, they would take the cores from the engine.
static int claim_as_leader(client *c) {
  pool *p = c->pool;
  int is_claimed = 0;
  if (p->free_count++ == 0) p->free_since_ns = read_clock(p);
  pthread_mutex_lock(&p->leader);
  while (!is_claimed && LOAD(p->control->is_open_loop) && !LOAD(p->is_ending)) {
    is_claimed = claim_or_wait(c, 1);
  }
  if (is_claimed) account_claim(c);
  p->free_count--;
  pthread_mutex_unlock(&p->leader);
  return is_claimed;
}

void run_operations(client *c) {
  pool *p = c->pool;
  while (!LOAD(p->is_ending)) {
    if (LOAD(p->control->is_open_loop) ? claim_as_leader(c) : claim_or_wait(c, 0)) execute(c);
  }
}

// No client is charged for the time that ringbench's thread has spent elsewhere.
double serve_clients(pool *p, double end_ns) {
  client *c = p->clients;
  double now_ns = read_clock(p), think_ns = LOAD(p->control->think_ns);
  for (uint32_t turn = 0; turn < c->turn_count; turn++) {
    double *done_ns = &c->done_ns[turn];
    double waited_ns = isinf(*done_ns) ? 0 : fmax(0, p->left_ns - think_ns - *done_ns);
    if (*done_ns + think_ns < now_ns) *done_ns = now_ns - think_ns - waited_ns;
  }
  int is_open_loop = (int)LOAD(p->control->is_open_loop);
  for (;;) {
    attempt a = try_claim(c, is_open_loop);
    if (a.outcome == NO_WORK || a.outcome == LANE_FULL) return a.outcome == NO_WORK ? -1 : 0;
    if (a.outcome == TOO_EARLY && a.wait_ns > SPIN_NS) return a.wait_ns;
    if (a.outcome == TOO_EARLY) spin(c, a.wait_ns);
    if (a.outcome != CLAIMED) continue;
    if (is_open_loop) account_claim(c);
    execute(c);
    STORE(p->free_since_ns, c->result->done_ns);
    if (c->result->done_ns >= end_ns) return 0;
  }
}
